#include "zookeeper/tree/ip_address.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <system_error>
#include <vector>

#include "base/text.h"

namespace quorate::zookeeper::tree {
namespace {

std::optional<unsigned> number(ByteView text, int base, std::size_t max_digits, unsigned max) {
  const std::optional<unsigned> value = parse_number<unsigned>(text, base);
  return text.size() <= max_digits && value <= max ? value : std::nullopt;
}

bool append_v4(ByteView text, std::vector<std::uint8_t>& bytes) {
  for (int part = 0; part < 4; ++part) {
    const std::size_t dot = part == 3 ? text.size() : text.find('.');
    const std::optional<unsigned> value =
        dot == ByteView::npos ? std::nullopt : number(text.substr(0, dot), 10, 3, 255);
    if (!value) {
      return false;
    }
    bytes.push_back(static_cast<std::uint8_t>(*value));
    text.remove_prefix(std::min(dot + 1, text.size()));
  }
  return true;
}

/// Parses the colon-separated groups of an IPv6 address (without "::"), and appends their bytes.
bool append_groups(ByteView text, std::vector<std::uint8_t>& bytes) {
  while (!text.empty()) {
    const std::size_t colon = text.find(':');
    const ByteView group = text.substr(0, colon);
    if (colon == ByteView::npos && group.contains('.')) {
      return append_v4(group, bytes);
    }
    const std::optional<unsigned> value = number(group, 16, 4, 0xFFFF);
    if (!value || colon == text.size() - 1) {
      return false;
    }
    bytes.push_back(static_cast<std::uint8_t>(*value >> 8));
    bytes.push_back(static_cast<std::uint8_t>(*value & 0xFFU));
    text.remove_prefix(colon == ByteView::npos ? text.size() : colon + 1);
  }
  return true;
}

/// Parses an IPv4 or IPv6 address into 4 or 16 bytes. Returns an empty vector if it is malformed.
std::vector<std::uint8_t> parse(ByteView text) {
  std::vector<std::uint8_t> bytes;
  if (!text.contains(':')) {
    return append_v4(text, bytes) ? bytes : std::vector<std::uint8_t>();
  }
  constexpr std::size_t kBytes = 16;
  text = text.substr(0, text.find('%'));  // strips the zone id of a link-local address
  const std::size_t gap = text.find("::");
  if (!append_groups(text.substr(0, gap), bytes)) {
    return {};
  }
  if (gap != ByteView::npos) {
    std::vector<std::uint8_t> after;
    if (!append_groups(text.substr(gap + 2), after) || bytes.size() + after.size() >= kBytes) {
      return {};
    }
    bytes.resize(kBytes - after.size());
    bytes.insert(bytes.end(), after.begin(), after.end());
  }
  return bytes.size() == kBytes ? bytes : std::vector<std::uint8_t>();
}

struct Range {
  std::vector<std::uint8_t> address;
  unsigned bits = 0;
};

std::optional<Range> parse_range(ByteView text) {
  const std::size_t slash = text.find('/');
  Range range{parse(text.substr(0, slash)), 0};
  const auto all = static_cast<unsigned>(range.address.size() * 8);
  const std::optional<unsigned> bits =
      slash == ByteView::npos ? std::optional(all) : number(text.substr(slash + 1), 10, 3, all);
  if (all == 0 || !bits) {
    return std::nullopt;
  }
  range.bits = *bits;
  return range;
}

}  // namespace

bool is_ip_range(ByteView text) { return parse_range(text).has_value(); }

bool is_in_ip_range(ByteView address, ByteView range) {
  const std::optional<Range> wanted = parse_range(range);
  const std::vector<std::uint8_t> bytes = parse(address);
  if (!wanted || bytes.size() != wanted->address.size()) {
    return false;
  }
  const std::size_t whole = wanted->bits / 8;
  const unsigned rest = wanted->bits % 8;
  return std::equal(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(whole), wanted->address.begin()) &&
         (rest == 0 || (bytes[whole] ^ wanted->address[whole]) >> (8 - rest) == 0);
}

}  // namespace quorate::zookeeper::tree
