#pragma once
// Tries the direct path to a peer while the link uses a detour. It connects, and sends probes that the peer echoes. The
// connection may replace the detour only after it has worked for several silence limits. Otherwise a flapping path
// would interrupt the link again and again.
//
// Owned by a link, on the loop.

#include <cstdint>
#include <memory>
#include <optional>

#include "env/timer.h"
#include "net/peer/connection.h"

namespace quorate::peer {

class Link;
struct MeshContext;

class DirectProbe final : private ConnectionOwner {
 public:
  /// `steady` is called when take_connection() may be called.
  DirectProbe(MeshContext& context, const Link& link, Callback<> steady);

  void start();
  void stop();
  /// Stops probing, and returns the open connection.
  [[nodiscard]] std::unique_ptr<Connection> take_connection();

 private:
  void on_connected(Connection& connection) override;
  void on_bytes_received(Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& /*connection*/, const Loss& /*loss*/) override { start(); }
  void on_timer(std::uint64_t);
  void send_probe();

  MeshContext& context_;
  const Link& link_;
  const Callback<> steady_;
  std::unique_ptr<Connection> connection_;
  bool is_open_ = false;
  Instant deadline_;  ///< the connection is given up if it has not opened, or echoed a probe, by then
  std::optional<Instant> first_echo_;
  env::Timer timer_;
};

}  // namespace quorate::peer
