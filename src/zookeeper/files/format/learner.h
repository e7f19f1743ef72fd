#pragma once
// Follows a running ensemble of ZooKeeper as one of its observers: gets the leader's tree, then every transaction.
//
// The leader serves observers that are not in its configuration. They have no vote, and it waits for none of them.
// Invariants: 1. between on_synced() and on_ended(), state() is the tree after a committed transaction, and no
//                transaction before it is missing. 2. a new connection begins with the leader's whole tree again.
// docs/internals/formats/zookeeper_files.md describes the packets. Owned by one command, on its loop.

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
  /// state() has everything that the leader had committed when this server connected.
  virtual void on_synced() = 0;
  /// state() now includes this transaction. `transaction` is valid only during the call.
  virtual void on_transaction(const tree::Transaction& transaction) = 0;
  /// The connection has ended, or there was none. connect() may be called again, but not inside this call.
  virtual void on_ended(const std::string& reason) = 0;
};

class Learner final : private env::StreamEvents {
 public:
  /// `id`: a number that no server of the ensemble has.
  Learner(env::Transport& transport, std::int64_t id, LearnerEvents& events)
      : transport_(transport), id_(id), events_(events) {}

  /// `address`: the leader's first port in its line server.N.
  void connect(std::string_view address);
  /// Ends the connection: state() stays as it is, and on_ended() is not called. It may be called from any callback.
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

  /// Uses the front of rest_. False if it is incomplete, or the connection has ended.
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
  std::int64_t leader_zxid_ = 0;  ///< the zxid of NEWLEADER, which acknowledgements repeat
  std::string rest_;
  std::size_t used_ = 0;              ///< bytes of rest_ that are used
  std::deque<std::string> proposed_;  ///< transactions whose commit did not come yet
  bool is_synced_ = false;
  std::uint64_t received_ = 0;
};

}  // namespace quorate::zookeeper::files
