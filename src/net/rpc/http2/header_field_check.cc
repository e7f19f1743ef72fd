#include "net/rpc/http2/header_field_check.h"

#include <algorithm>

#include <nghttp2/nghttp2.h>

#include "base/text.h"

namespace quorate::rpc {
namespace {

constexpr std::uint8_t kHasMethod = 1;
constexpr std::uint8_t kHasPath = 2;
constexpr std::uint8_t kHasScheme = 4;
constexpr std::uint8_t kHasAuthority = 8;

/// Returns the bit for a pseudo-header field, or 0 if the field is unknown.
std::uint8_t bit_of_pseudo_field(std::string_view name) {
  if (name == ":method") {
    return kHasMethod;
  }
  if (name == ":path") {
    return kHasPath;
  }
  if (name == ":scheme") {
    return kHasScheme;
  }
  if (name == ":authority") {
    return kHasAuthority;
  }
  return 0;
}

bool passes(int (*check)(const std::uint8_t*, std::size_t), std::string_view text) {
  return check(reinterpret_cast<const std::uint8_t*>(text.data()), text.size()) != 0;
}

bool is_valid_in_request(std::string_view name, std::string_view value) {
  if (name == "host") {
    return !value.empty() && passes(nghttp2_check_authority, value);
  }
  const bool is_of_http1 = name == "keep-alive" || name == "proxy-connection" || name == "transfer-encoding" ||
                           name == "upgrade" || (name == "te" && value != "trailers");
  return !is_of_http1 && passes(nghttp2_check_header_value_rfc9113, value);
}

}  // namespace

void FieldCheck::add(std::string_view name, std::string_view value) {
  if (name.starts_with(':')) {
    const std::uint8_t bit = bit_of_pseudo_field(name);
    is_malformed_ |= bit == 0 || (pseudo_ & bit) != 0 || has_regular_;
    pseudo_ |= bit;
  } else {
    has_regular_ = true;
    is_malformed_ |= !passes(nghttp2_check_header_name, name) || name == "connection";
  }
  is_malformed_ |= !passes(nghttp2_check_header_value, value);
}

bool FieldCheck::is_valid_call() const {
  return !is_malformed_ && (pseudo_ & kHasMethod) != 0 && (pseudo_ & kHasPath) != 0;
}

bool FieldCheck::is_valid_request(const HttpRequest& request) const {
  std::size_t hosts = 0;
  for (const auto& [name, value] : request.headers) {
    if (!is_valid_in_request(name, value)) {
      return false;
    }
    hosts += name == "host" ? 1 : 0;
  }
  const bool has_path = request.target.starts_with('/') || (request.target == "*" && request.method == "OPTIONS");
  if (!is_valid_call() || (pseudo_ & kHasScheme) == 0 || !passes(nghttp2_check_method, request.method)) {
    return false;
  }
  if (!has_path || !passes(nghttp2_check_path, request.target)) {
    return false;
  }
  return hosts >= 1 && hosts <= ((pseudo_ & kHasAuthority) != 0 ? 2U : 1U);
}

bool has_announced_length(const HttpRequest& request) {
  return std::ranges::all_of(request.headers, [&request](const auto& field) {
    return field.first != "content-length" || parse_number<std::size_t>(field.second) == request.body.size();
  });
}

}  // namespace quorate::rpc
