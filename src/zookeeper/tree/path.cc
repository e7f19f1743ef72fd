#include "zookeeper/tree/path.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace quorate::zookeeper::tree {
namespace {

/// Removes one code point from the front of `text`, and returns it. For invalid UTF-8, returns a code point that is
/// forbidden in paths.
inline std::uint32_t take_code_point(ByteView& text) {
  const auto first = static_cast<unsigned char>(text.front());
  text.remove_prefix(1);
  if (first < 0x80) {
    return first;
  }
  const bool is_two = (first & 0xE0U) == 0xC0;
  const bool is_three = (first & 0xF0U) == 0xE0;
  const std::size_t more = is_two ? 1 : 2;
  if ((!is_two && !is_three) || text.size() < more) {
    return 0;
  }
  std::uint32_t point = first & (is_two ? 0x1FU : 0x0FU);
  for (const char byte : text.substr(0, more)) {
    if ((static_cast<unsigned char>(byte) & 0xC0U) != 0x80) {
      return 0;
    }
    point = point << 6 | (static_cast<unsigned char>(byte) & 0x3FU);
  }
  text.remove_prefix(more);
  // UTF-8 allows only the shortest encoding of a code point.
  const std::uint32_t min_point = is_two ? 0x80U : 0x800U;
  return point < min_point ? 0 : point;
}

bool is_allowed(std::uint32_t point) {
  const bool is_control = point <= 0x1F || (point >= 0x7F && point <= 0x9F);
  const bool is_surrogate_or_private = point >= 0xD800 && point <= 0xF8FF;
  return !is_control && !is_surrogate_or_private && point < 0xFFF0;
}

/// True if the first path component of `text` is "", "." or "..".
bool begins_with_forbidden_name(ByteView text) {
  std::size_t dots = 0;
  if (text.starts_with("..")) {
    dots = 2;
  } else if (text.starts_with('.')) {
    dots = 1;
  }
  return text.size() == dots || text[dots] == '/';
}

}  // namespace

ByteView parent_of(ByteView path) {
  const std::size_t slash = path.rfind('/');
  return slash == ByteView::npos ? ByteView() : path.substr(0, slash);
}

ByteView name_of(ByteView path) { return path.substr(path.rfind('/') + 1); }

bool is_valid_path(ByteView path) {
  if (path == "/") {
    return true;
  }
  if (path.empty() || path.front() != '/') {
    return false;
  }
  for (ByteView rest = path; !rest.empty();) {
    const std::uint32_t point = take_code_point(rest);
    if (!is_allowed(point) || (point == '/' && begins_with_forbidden_name(rest))) {
      return false;
    }
  }
  return true;
}

bool is_well_formed_path(ByteView path) {
  return path == "/" || (path.starts_with('/') && !path.ends_with('/') && !path.contains("//") && !path.contains('\0'));
}

bool has_parent(ByteView path) { return path.contains('/') && !path.contains('\0'); }

bool is_permanent(ByteView path) {
  constexpr std::array<std::string_view, 4> kPermanent{"/", "/zookeeper", kQuotaRoot, kConfigPath};
  return std::ranges::find(kPermanent, path) != kPermanent.end();
}

}  // namespace quorate::zookeeper::tree
