#pragma once
// Parses "host:port", and converts to and from the system's socket addresses.
//
// Hosts are names, IPv4 or bracketed IPv6 addresses; an empty host means every address of this machine.
// Value types, usable on any thread.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/result.h"

namespace quorate::posix {

struct HostPort {
  std::string host;  ///< without brackets
  std::uint16_t port = 0;
};

/// Parses "host:port". The error message names the address and says why it is invalid.
[[nodiscard]] Result<HostPort> parse_host_port(std::string_view address);

/// Returns the host of "host:port" or "host", without brackets. Does not validate its input.
[[nodiscard]] std::string host_of(std::string_view address);

/// An IPv4 or IPv6 address with its port, or any client of a unix socket.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  [[nodiscard]] const sockaddr* get() const { return static_cast<const sockaddr*>(static_cast<const void*>(&storage)); }
  [[nodiscard]] sockaddr* get() { return static_cast<sockaddr*>(static_cast<void*>(&storage)); }
  [[nodiscard]] int family() const { return storage.ss_family; }
  [[nodiscard]] std::uint16_t port() const;
  [[nodiscard]] bool is_wildcard() const;
  /// Formats the address as "127.0.0.1:2380", "[::1]:2380" or "unix".
  [[nodiscard]] std::string text() const;
};

enum class Lookup : std::uint8_t {
  numeric_only,  ///< no DNS query
  full,          ///< may block for seconds: do not use on the loop
};

/// Returns at least one address of `to`, IPv4 first. Fails with ErrorCode::not_found if the name has no address, or if
/// `how` is numeric_only and the host is a name. The error text names the host and the reason.
[[nodiscard]] Result<std::vector<SocketAddress>> look_up(const HostPort& to, Lookup how);

}  // namespace quorate::posix
