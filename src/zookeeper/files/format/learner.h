#pragma once
// Follows a running ZooKeeper ensemble as an observer: receives the leader's tree, then every transaction.
//
// The leader serves observers that are not in its configuration. They have no vote, and it never waits for them.
//
// Invariants:
//   1. Between on_synced() and on_ended(), state() is the tree after a committed transaction, with no earlier
//      transaction missing.
//   2. Every new connection starts with a full snapshot from the leader.
// docs/internals/formats/zookeeper_files.md describes the packets. Owned by one CLI command, on its loop.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "env/transport.h"
#include "zookeeper/files/format/server_state.h"
#include "zookeeper/files/format/snapshot.h"

namespace quorate::zookeeper::files {

class LearnerEvents {
 public:
  virtual ~LearnerEvents() = default;
  /// Called when state() contains everything that the leader had committed at the time this observer connected.
  virtual void on_synced() = 0;
  /// Called after `transaction` has been applied to state(). `transaction` is valid only during the call.
  virtual void on_transaction(const tree::Transaction& transaction) = 0;
  /// Called when the connection has closed, or could not be established. connect() may be called again, but not from
  /// inside this callback.
  virtual void on_ended(const std::string& reason) = 0;
};

class Learner final : private env::StreamEvents {
 public:
  /// `id`: the ZooKeeper server id that this learner presents. No server of the ensemble may use it.
  Learner(env::Transport& transport, std::int64_t id, LearnerEvents& events)
      : transport_(transport), id_(id), events_(events) {}

  /// Connects to the leader at its quorum address (the first port in its server.N line).
  void connect(std::string_view address);
  /// Closes the connection, without changing state() or calling on_ended(). Safe to call from any callback.
  void leave() { stream_.reset(); }
  [[nodiscard]] ServerState& state() { return *state_; }
  [[nodiscard]] bool is_connected() const { return stream_ != nullptr; }
  /// The number of bytes received from all leaders.
  [[nodiscard]] std::uint64_t received() const { return received_; }

 private:
  struct Packet {
    std::int32_t type = 0;
    std::int64_t zxid = 0;
    ByteView data;
  };
  enum class Reads : std::uint8_t { packets, snapshot, signature };

  // env::StreamEvents
  void on_opened() override;
  void on_bytes(Buffer bytes) override;
  void on_drained() override {}
  void on_closed(env::CloseReason reason, std::string_view detail) override;

  /// Consumes the next item in rest_. Returns false if it is incomplete, or the connection has ended.
  [[nodiscard]] bool read_next();
  [[nodiscard]] bool read_packet();
  void handle(const Packet& packet);
  void apply(ByteView transaction);
  void send(std::int32_t type, std::int64_t zxid, std::optional<ByteView> data);
  void end(const std::string& reason);

  env::Transport& transport_;
  const std::int64_t id_;
  LearnerEvents& events_;
  std::unique_ptr<env::Stream> stream_;
  std::unique_ptr<ServerState> state_;
  std::unique_ptr<SnapshotReader> snapshot_;
  Reads reads_ = Reads::packets;
  std::int64_t leader_zxid_ = 0;  ///< the zxid in the leader's NEWLEADER packet; sent back in acknowledgements
  std::string rest_;
  std::size_t used_ = 0;              ///< bytes of rest_ already consumed
  std::deque<std::string> proposed_;  ///< proposed transactions that are not committed yet
  bool is_synced_ = false;
  std::uint64_t received_ = 0;
};

}  // namespace quorate::zookeeper::files
