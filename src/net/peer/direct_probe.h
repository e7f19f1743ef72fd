#pragma once
// Looks for a direct path to a peer while the link is down or uses a detour. It connects, and sends probes that the
// peer echoes. It tries the announced addresses in turn and, during a detour or a silence, also the configured one.
// Other nodes ignore the probes, so a wrong address has no effect.
//
// A link that is down may take the connection after the first echo. A detour is replaced only after the connection has
// worked for several silence limits. Otherwise a flapping path would interrupt the link again and again.
//
// Owned by a link, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "env/timer.h"
#include "net/peer/announced_addresses.h"
#include "net/peer/connection.h"

namespace quorate::peer {

class Link;
struct MeshContext;

class DirectProbe final : private ConnectionOwner {
 public:
  /// `usable` is called after each echo at which take_connection() may be called.
  DirectProbe(MeshContext& context, const Link& link, Callback<> usable);

  /// See AnnouncedAddresses::note().
  bool note_address(NodeId source, const AnnouncedAddress& address);
  /// Starts to probe after `delay`, unless it already does, or has no address to try.
  void start(Duration delay);
  void stop();
  /// Like stop(), and the next start() begins with the first address. Only a link that has come up justifies that: a
  /// hostile address may echo the probes, and then fail the handshake.
  void reset();
  /// Stops probing, and returns the open connection.
  [[nodiscard]] std::unique_ptr<Connection> take_connection();
  /// The process that must echo the probes; none: any process of the peer.
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }

 private:
  void on_connected(Connection& connection) override;
  void on_bytes_received(Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& /*connection*/, const Loss& /*loss*/) override { retry(); }
  /// An empty `ip` stands for the configured address.
  [[nodiscard]] std::vector<AnnouncedAddress> candidates() const;
  void connect();
  void retry();
  void on_timer(std::uint64_t);
  void send_probe();

  MeshContext& context_;
  const Link& link_;
  const Callback<> usable_;
  AnnouncedAddresses announced_;
  std::size_t attempts_ = 0;  ///< since the link last came up; selects the next address
  Incarnation incarnation_;
  std::unique_ptr<Connection> connection_;
  bool is_open_ = false;
  Instant deadline_;  ///< the connection is given up if it has not opened, or echoed a probe, by then
  std::optional<Instant> first_echo_;
  env::Timer timer_;
};

}  // namespace quorate::peer
