#pragma once
// Network addresses as text: "host:port" and URLs. No other code splits or joins a host and a port.
//
// Invariants:
//   1. A host is a name or an IP address, without brackets. Next to a port, an IPv6 address is in brackets.
//   2. A host keeps its spelling, because member ids are derived from the text of URLs.
// A parser's error is only the broken rule. The caller adds the field and its value.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace quorate::env {

struct Address {
  std::string host;  ///< empty: every address of this machine
  std::uint16_t port = 0;

  /// Parses "host:port", "[IPv6]:port" or ":port".
  [[nodiscard]] static Result<Address> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

/// An address with a scheme: "http://host:port", "https://host:port", "unix://path" or "unixs://path" (with TLS).
struct Url {
  std::string scheme;
  std::string host;  ///< the host, or the path of a unix socket
  std::uint16_t port = 0;

  /// Also accepts a trailing slash, and "unix:path".
  [[nodiscard]] static Result<Url> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::string address() const;  ///< "host:port" or "unix:path"
  /// address(), prefixed with kTlsPrefix if the URL uses TLS.
  [[nodiscard]] std::string transport_address() const;
  [[nodiscard]] bool is_unix() const { return scheme == "unix" || scheme == "unixs"; }
  [[nodiscard]] bool is_secure() const { return scheme == "https" || scheme == "unixs"; }
  [[nodiscard]] bool is_loopback() const;  ///< reachable only from this machine
  [[nodiscard]] bool is_wildcard() const;
};

/// The 4 or 16 bytes of an IP address; empty for any other text. ZooKeeper's replicas validate ACLs with it, so a
/// change of what it accepts needs a cluster version.
[[nodiscard]] std::vector<std::uint8_t> ip_bytes(std::string_view host);
[[nodiscard]] inline bool is_ip(std::string_view host) { return !ip_bytes(host).empty(); }
/// True for 0.0.0.0 and ::, which are valid for listening but not for connecting.
[[nodiscard]] bool is_wildcard(std::string_view host);
/// True for localhost, 127.0.0.0/8 and ::1.
[[nodiscard]] bool is_loopback(std::string_view host);

// These return a part of their argument, and do not validate it.

/// The text before "://", or a unix socket's scheme. Empty if there is none.
[[nodiscard]] std::string_view scheme_of(std::string_view url);
[[nodiscard]] std::string_view without_scheme(std::string_view url);
[[nodiscard]] std::string_view without_tls_prefix(std::string_view address);
/// The host of "host:port" or "host".
[[nodiscard]] std::string_view host_of(std::string_view address);
/// The port of "host:port". Empty if there is none.
[[nodiscard]] std::string_view port_of(std::string_view address);
/// The "host:port" of "host:port:more", as in ZooKeeper's server lines.
[[nodiscard]] std::string_view leading_address(std::string_view text);
[[nodiscard]] std::string_view without_brackets(std::string_view host);

}  // namespace quorate::env
