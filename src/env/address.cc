#include "env/address.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "env/transport.h"

namespace quorate::env {
namespace {

/// The position of the first colon that is not in the host's brackets, or the size of the text.
std::size_t end_of_host(std::string_view text) {
  return std::min(text.find(':', text.starts_with('[') ? text.find(']') : 0), text.size());
}

std::optional<unsigned> ip_field(std::string_view text, int base, std::size_t max_digits, unsigned max) {
  const std::optional<unsigned> value = parse_number<unsigned>(text, base);
  return text.size() <= max_digits && value <= max ? value : std::nullopt;
}

bool append_v4(std::string_view text, std::vector<std::uint8_t>& bytes) {
  for (int part = 0; part < 4; ++part) {
    const std::size_t dot = part == 3 ? text.size() : text.find('.');
    const std::optional<unsigned> value =
        dot == std::string_view::npos ? std::nullopt : ip_field(text.substr(0, dot), 10, 3, 255);
    if (!value) {
      return false;
    }
    bytes.push_back(static_cast<std::uint8_t>(*value));
    text.remove_prefix(std::min(dot + 1, text.size()));
  }
  return true;
}

/// Parses the colon-separated groups of an IPv6 address (without "::"), and appends their bytes.
bool append_groups(std::string_view text, std::vector<std::uint8_t>& bytes) {
  while (!text.empty()) {
    const std::size_t colon = text.find(':');
    const std::string_view group = text.substr(0, colon);
    if (colon == std::string_view::npos && group.contains('.')) {
      return append_v4(group, bytes);
    }
    const std::optional<unsigned> value = ip_field(group, 16, 4, 0xFFFF);
    if (!value || colon == text.size() - 1) {
      return false;
    }
    bytes.push_back(static_cast<std::uint8_t>(*value >> 8));
    bytes.push_back(static_cast<std::uint8_t>(*value & 0xFFU));
    text.remove_prefix(colon == std::string_view::npos ? text.size() : colon + 1);
  }
  return true;
}

}  // namespace

Result<Address> Address::parse(std::string_view text) {
  const std::string_view host = host_of(text);
  const bool has_stray_colon = host.contains(':') && !(text.starts_with('[') && is_ip(host));
  if (host.find_first_of("[]/") != std::string_view::npos || has_stray_colon) {
    return fail(ErrorCode::invalid, "the host must be a name, an IPv4 address, or an IPv6 address in brackets");
  }
  if (port_of(text).empty()) {
    return fail(ErrorCode::invalid, "the port is missing");
  }
  const std::optional<std::uint16_t> port = parse_number<std::uint16_t>(port_of(text));
  if (!port) {
    return fail(ErrorCode::invalid, "the port must be a number from 0 to 65535");
  }
  return Address{std::string(host), *port};
}

std::string Address::text() const {
  return (host.contains(':') ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<Url> Url::parse(std::string_view text) {
  std::string_view rest = without_scheme(text);
  const Url url{lower_case(scheme_of(text)), std::string(rest)};
  if (url.is_unix()) {
    return rest.empty() ? fail(ErrorCode::invalid, "a unix socket needs a path, as in unix:///run/quorate.sock")
                        : Result<Url>(url);
  }
  if (url.scheme != "http" && url.scheme != "https") {
    return fail(ErrorCode::invalid, url.scheme.empty() ? "a URL needs a scheme, as in http://127.0.0.1:2379"
                                                       : "the scheme must be http, https or unix");
  }
  rest.remove_suffix(rest.ends_with('/') ? 1 : 0);
  if (rest.find_first_of("/?#") != std::string_view::npos) {
    return fail(ErrorCode::invalid, "remove the path: only scheme, host and port are allowed");
  }
  if (!rest.contains(':') || host_of(rest).empty()) {
    return fail(ErrorCode::invalid, "a URL needs host and port, as in http://127.0.0.1:2379");
  }
  const Result<Address> parsed = Address::parse(rest);
  QUORATE_TRY(parsed);
  return Url{url.scheme, parsed->host, parsed->port};
}

std::string Url::text() const { return scheme + "://" + (is_unix() ? host : address()); }
std::string Url::address() const { return is_unix() ? "unix:" + host : Address{host, port}.text(); }
std::string Url::transport_address() const { return std::string(is_secure() ? kTlsPrefix : "") + address(); }
bool Url::is_loopback() const { return is_unix() || env::is_loopback(host); }
bool Url::is_wildcard() const { return env::is_wildcard(host); }

std::vector<std::uint8_t> ip_bytes(std::string_view host) {
  std::vector<std::uint8_t> bytes;
  if (!host.contains(':')) {
    return append_v4(host, bytes) ? bytes : std::vector<std::uint8_t>();
  }
  constexpr std::size_t kBytes = 16;
  host = host.substr(0, host.find('%'));  // strips the zone id of a link-local address
  const std::size_t gap = host.find("::");
  if (!append_groups(host.substr(0, gap), bytes)) {
    return {};
  }
  if (gap != std::string_view::npos) {
    std::vector<std::uint8_t> after;
    if (!append_groups(host.substr(gap + 2), after) || bytes.size() + after.size() >= kBytes) {
      return {};
    }
    bytes.resize(kBytes - after.size());
    bytes.insert(bytes.end(), after.begin(), after.end());
  }
  return bytes.size() == kBytes ? bytes : std::vector<std::uint8_t>();
}

bool is_wildcard(std::string_view host) { return is_ip(host) && std::ranges::max(ip_bytes(host)) == 0; }

bool is_loopback(std::string_view host) {
  const std::vector<std::uint8_t> bytes = ip_bytes(host);
  const bool is_ipv4_loopback = bytes.size() == 4 && host.starts_with("127.");
  return host == "localhost" || is_ipv4_loopback || bytes == ip_bytes("::1");
}

std::string_view scheme_of(std::string_view url) {
  const std::string_view scheme = url.substr(0, url.find(':'));
  const std::string_view separator = scheme == "unix" || scheme == "unixs" ? ":" : "://";
  return url.substr(scheme.size()).starts_with(separator) ? scheme : "";
}

std::string_view without_scheme(std::string_view url) {
  const std::size_t size = scheme_of(url).size();
  if (size == 0) {
    return url;
  }
  return url.substr(size + (url.substr(size).starts_with("://") ? 3 : 1));
}

std::string_view without_tls_prefix(std::string_view address) {
  return address.substr(address.starts_with(kTlsPrefix) ? kTlsPrefix.size() : 0);
}

std::string_view host_of(std::string_view address) {
  const bool is_bare_ipv6 = leading_address(address) != address;
  return is_bare_ipv6 ? address : without_brackets(address.substr(0, end_of_host(address)));
}

std::string_view port_of(std::string_view address) {
  const std::size_t colon = end_of_host(address);
  return colon == address.rfind(':') ? address.substr(colon + 1) : "";
}

std::string_view leading_address(std::string_view text) {
  return text.substr(0, text.find(':', end_of_host(text) + 1));
}

std::string_view without_brackets(std::string_view host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace quorate::env
