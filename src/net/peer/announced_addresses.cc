#include "net/peer/announced_addresses.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "env/address.h"

namespace quorate::peer {

bool AnnouncedAddresses::note(NodeId source, const AnnouncedAddress& address, Instant now) {
  if (!by_source_.contains(source)) {
    std::erase_if(by_source_, [now](const auto& one) { return one.second.expires_at <= now; });
  }
  return std::exchange(by_source_[source], {address, now + kLifetime}).address != address;
}

std::vector<AnnouncedAddress> AnnouncedAddresses::current(Instant now) const {
  std::vector<AnnouncedAddress> found;
  for (const auto& [source, entry] : by_source_) {
    if (entry.expires_at > now && std::ranges::find(found, entry.address) == found.end()) {
      found.push_back(entry.address);
    }
  }
  std::ranges::stable_sort(found, std::greater(), &AnnouncedAddress::incarnation);
  return found;
}

std::string ip_to_announce(std::string_view local_ip, std::span<const std::string> listen_addresses) {
  std::string_view chosen;
  for (const std::string& address : listen_addresses) {
    const std::string_view host = env::host_of(env::without_tls_prefix(address));
    if (!env::is_ip(host) || env::is_wildcard(host) || host == local_ip) {
      return std::string(local_ip);
    }
    if (chosen.empty() || env::is_loopback(chosen)) {
      chosen = host;
    }
  }
  return std::string(chosen);
}

}  // namespace quorate::peer
