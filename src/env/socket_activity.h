#pragma once
// The kernel's view of the other end of a connection, which is available even while we do not read. A value type.

#include <cstdint>

namespace quorate::env {

struct SocketActivity {
  std::uint64_t arrived_bytes = 0;  ///< all bytes that have reached this socket, read or not
  std::uint64_t taken_bytes = 0;    ///< all bytes that have left it for the peer
  bool has_unread = false;
  bool is_window_closed = false;  ///< so much is unread that the peer may be unable to send
  bool has_backlog = false;       ///< output waits until the peer takes it

  friend bool operator==(const SocketActivity&, const SocketActivity&) = default;
};

}  // namespace quorate::env
