#pragma once
// Queries the nodes at the given addresses for the members of their cluster. Used by a node that wants to join.
//
// Invariants:
// 1. Every address gets exactly one outcome: a response or an error.
// 2. A response has at most kMaxResponseBytes.
// Format: docs/internals/formats/peer.md. Owned by the caller, on its loop.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "env/transport.h"
#include "net/peer/connection.h"

namespace quorate::peer {

class MembersQuery final : private ConnectionOwner {
 public:
  static constexpr std::size_t kMaxResponseBytes = 1U << 20;

  struct Outcome {
    std::string address;
    Result<Buffer> response;  ///< the bytes of the other node's describe_members(), or an error
  };

  MembersQuery(env::Loop& loop, const env::Clock& clock, env::Transport& transport, std::function<void()> done);
  ~MembersQuery() override;

  /// Requests that this node be added with these peer URLs. Call it before send_query().
  void join_as(std::string urls) { joining_ = std::move(urls); }
  /// Queries all addresses; call it only once. The constructor's `done` is called when each has responded or failed.
  /// `timeout` excludes the DNS lookup and TLS handshake if the transport has its own timeouts for them.
  void send_query(std::vector<std::string> addresses, Duration timeout);
  [[nodiscard]] const std::vector<Outcome>& outcomes() const { return outcomes_; }

 private:
  struct Pending {
    std::string address;
    std::unique_ptr<Connection> connection;
    Instant deadline;
  };

  void on_connected(Connection& connection) override;
  void on_bytes_received(Connection& /*connection*/, std::size_t /*bytes*/) override {}
  void on_frame(Connection& connection, Frame& frame) override;
  void on_lost(Connection& connection, const Loss& loss) override;
  void end(const Connection& connection, Result<Buffer> response);
  void arm_timer();
  void on_timer(std::uint64_t);

  const env::Clock& clock_;
  env::Transport& transport_;
  std::function<void()> done_;
  std::string joining_;
  Duration timeout_{};
  std::vector<Pending> pending_;
  std::vector<std::unique_ptr<Connection>> ended_;
  std::vector<Outcome> outcomes_;
  env::Timer timer_;
};

}  // namespace quorate::peer
