#pragma once
// The writes of this node's clients on their way through the log. The writes that one client sends in a loop iteration
// share a command, within limits: docs/internals/decisions/write-batches.md says why.
//
// Invariant: every write ends in complete(), which calls ClientConnection::on_write_done(). It has the store's reply,
// inside the write's execution, or no reply if the engine has given the command up. So a connection never gets the
// reply to a write while an earlier write was executed without one.
// Owned by the service, on the loop.

#include <cstdint>
#include <deque>
#include <optional>
#include <span>

#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/replicated_tree.h"
#include "zookeeper/tree/command.h"

namespace quorate::service {

class ClientWrites {
 public:
  static constexpr std::size_t kMostBatchWrites = 128;

  /// The connection whose writes are sent.
  struct Sender {
    std::uint64_t connection = 0;
    std::int64_t session = 0;
    std::uint64_t attachment = 0;
  };

  ClientWrites(ReplicatedTree& tree, const ConnectionTable& table) : tree_(tree), table_(table) {}

  [[nodiscard]] Ticket connect(std::uint64_t connection, const znode::ConnectCommand& command);
  /// Sends the writes in as few commands as possible, and sets their tickets.
  void send(const Sender& sender, std::span<ClientRequest* const> writes);
  /// The store has executed a write. False if no client of this node has sent it; else this takes `reply`.
  [[nodiscard]] bool take_reply(const state::RequestOrigin& origin, znode::Reply& reply);

  /// True if all members can execute znode::CommandKind::write_batch.
  [[nodiscard]] bool allows_batches() const;
  /// Adds `more`, which may be negative, to the number of writes on their way through the log.
  void count(std::int64_t more) { in_log_ += more; }
  /// True at half of the limits above which the engine refuses a write, and so ends its connection.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Sent {
    Ticket ticket = 0;
    std::uint64_t connection = 0;  ///< 0: all its writes are done
  };

  /// How many of `writes`, from the first one on, can share a command. At least one.
  [[nodiscard]] std::size_t batch_size(std::span<ClientRequest* const> writes) const;
  [[nodiscard]] Ticket send_batch(const Sender& sender, std::span<ClientRequest* const> writes);
  [[nodiscard]] Ticket submit(std::uint64_t connection, znode::CommandKind kind, Buffer command);
  void on_answer(std::uint64_t connection, const Answer& answer);
  void complete(std::uint64_t connection, std::optional<ClientConnection::Executed> applied) const;

  ReplicatedTree& tree_;
  const ConnectionTable& table_;
  std::deque<Sent> sent_;    ///< by ticket; it has at least all commands that the engine still has
  std::int64_t in_log_ = 0;  ///< a batch is one request of the engine, but each of its writes counts here
};

}  // namespace quorate::service
