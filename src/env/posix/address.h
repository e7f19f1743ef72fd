#pragma once
// Resolves addresses to the system's socket addresses.
//
// Value types, usable on any thread.

#include <cstdint>
#include <string>
#include <vector>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/result.h"
#include "env/address.h"

namespace quorate::posix {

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
  system_order,  ///< like `full`, but in the order that the system prefers (RFC 6724)
};

/// Returns at least one address of `to`, IPv4 first. Fails with ErrorCode::not_found if the name has no address, or if
/// `how` is numeric_only and the host is a name. The error text names the host and the reason.
[[nodiscard]] Result<std::vector<SocketAddress>> look_up(const env::Address& to, Lookup how);

/// Returns the errno that listening at `address` would give, or 0. May block, to resolve a name.
[[nodiscard]] int bind_error_of(const env::Address& address);

/// The port on 127.0.0.1, or on ::1 if this machine has only that. Then look_up() also resolves localhost to ::1.
[[nodiscard]] env::Address loopback(std::uint16_t port);

}  // namespace quorate::posix
