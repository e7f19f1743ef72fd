#pragma once
// Tracks the in-flight writes of this node's clients. The writes that one client sends in a loop iteration
// share a command, within limits: docs/internals/design/requests.md#batches-of-zookeeper-writes explains why.
//
// Invariant: every write ends in complete(), which calls ClientConnection::on_write_done(). That call receives the
// store's reply while the write is being applied, or no reply if the request engine has abandoned the command. A
// connection therefore never receives a reply after it has missed the reply to an earlier write.
// Owned by the service, on the loop.

#include <cstdint>
#include <deque>
#include <optional>
#include <span>

#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/replicated_tree.h"
#include "zookeeper/tree/command.h"

namespace quorate::zookeeper {

class ClientWrites {
 public:
  static constexpr std::size_t kMaxBatchWrites = 128;

  /// The connection whose writes are sent.
  struct Sender {
    std::uint64_t connection = 0;
    std::int64_t session = 0;
    std::uint64_t connect_index = 0;
  };

  ClientWrites(ReplicatedTree& tree, const ConnectionTable& table) : tree_(tree), table_(table) {}

  [[nodiscard]] Ticket connect(std::uint64_t connection, const tree::ConnectCommand& command);
  /// Sends the writes in as few commands as possible, and sets their tickets.
  void send(const Sender& sender, std::span<ClientRequest* const> writes);
  /// Call it when the store has applied a write. If a client of this node sent that write, moves from `reply` and
  /// returns true.
  [[nodiscard]] bool take_reply(const group::RequestOrigin& origin, tree::Reply& reply);

  /// Adds `more`, which may be negative, to the number of writes in flight.
  void count(std::int64_t more) { in_log_ += more; }
  /// True if the load exceeds half of any of the request engine's limits. Backpressure starts this early because, at
  /// the full limit, the engine refuses a write, which closes the client's connection.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Sent {
    Ticket ticket = 0;
    std::uint64_t connection = 0;  ///< the client connection; 0 once all writes of this command have completed
  };

  /// How many of `writes`, starting with the first, can share a command. At least one.
  [[nodiscard]] std::size_t batch_size(std::span<ClientRequest* const> writes) const;
  [[nodiscard]] Ticket send_batch(const Sender& sender, std::span<ClientRequest* const> writes);
  [[nodiscard]] Ticket submit(std::uint64_t connection, tree::CommandKind kind, Buffer command);
  void on_response(std::uint64_t connection, const service::Response& response);
  void complete(std::uint64_t connection, std::optional<ClientConnection::AppliedWrite> applied) const;

  ReplicatedTree& tree_;
  const ConnectionTable& table_;
  std::deque<Sent> sent_;    ///< sorted by ticket; includes every command still pending in the request engine
  std::int64_t in_log_ = 0;  ///< writes in flight; each write of a batch counts separately
};

}  // namespace quorate::zookeeper
