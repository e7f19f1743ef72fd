#include "zookeeper/tree/ip_address.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/text.h"
#include "env/address.h"

namespace quorate::zookeeper::tree {
namespace {

struct Range {
  std::vector<std::uint8_t> address;
  unsigned bits = 0;
};

std::optional<Range> parse_range(ByteView text) {
  const std::size_t slash = text.find('/');
  Range range{env::ip_bytes(text.substr(0, slash)), 0};
  const auto all = static_cast<unsigned>(range.address.size() * 8);
  const ByteView digits = slash == ByteView::npos ? ByteView() : text.substr(slash + 1);
  const std::optional<unsigned> bits = slash == ByteView::npos ? std::optional(all) : parse_number<unsigned>(digits);
  const bool has_bad_prefix = !bits || *bits > all || digits.size() > 3;
  if (all == 0 || has_bad_prefix) {
    return std::nullopt;
  }
  range.bits = *bits;
  return range;
}

}  // namespace

bool is_ip_range(ByteView text) { return parse_range(text).has_value(); }

bool is_in_ip_range(ByteView address, ByteView range) {
  const std::optional<Range> wanted = parse_range(range);
  const std::vector<std::uint8_t> bytes = env::ip_bytes(address);
  if (!wanted || bytes.size() != wanted->address.size()) {
    return false;
  }
  const std::size_t whole = wanted->bits / 8;
  const unsigned rest = wanted->bits % 8;
  return std::equal(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(whole), wanted->address.begin()) &&
         (rest == 0 || (bytes[whole] ^ wanted->address[whole]) >> (8 - rest) == 0);
}

}  // namespace quorate::zookeeper::tree
