#include "server/config/url_comparison.h"

#include <algorithm>

#include "env/posix/address.h"

namespace quorate::server {

Result<bool> is_same_address(const Url& a, const Url& b) {
  if (a.text() == b.text()) {
    return true;
  }
  if (a.scheme != b.scheme || a.port != b.port || a.is_unix()) {
    return false;
  }
  using posix::Lookup;
  const auto of_a = posix::look_up({a.host, a.port}, Lookup::full);
  const auto of_b = posix::look_up({b.host, b.port}, Lookup::full);
  if (!of_a || !of_b) {
    return std::unexpected((of_a ? of_b : of_a).error());
  }
  return std::ranges::any_of(*of_a, [&](const posix::SocketAddress& address) {
    return std::ranges::find(*of_b, address.text(), &posix::SocketAddress::text) != of_b->end();
  });
}

Result<bool> are_same_addresses(std::vector<Url> a, std::vector<Url> b) {
  if (a.size() != b.size()) {
    return false;
  }
  // Remove identical URLs first, to avoid unnecessary DNS lookups.
  std::erase_if(a, [&](const Url& url) {
    const auto same = std::ranges::find(b, url.text(), &Url::text);
    const bool found = same != b.end();
    if (found) {
      b.erase(same);
    }
    return found;
  });
  for (const Url& url : a) {
    auto other = b.begin();
    for (; other != b.end(); ++other) {
      const Result<bool> same = is_same_address(url, *other);
      if (!same || *same) {
        QUORATE_TRY(same);
        break;
      }
    }
    if (other == b.end()) {
      return false;
    }
    b.erase(other);
  }
  return true;
}

}  // namespace quorate::server
