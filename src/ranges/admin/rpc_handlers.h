#pragma once
// The server side of `quorate range`: serves the calls of messages.h and transaction_messages.h from one node's key
// space.
//
// Invariants:
//   1. A call that changes something, or reads values, needs root.
//   2. Each call ends within a few seconds. The command line tool retries calls, so the node keeps no state between
//      calls.
// Owned by the hosted service, on the loop. Destroy it before the key space is closed.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "ranges/admin/messages.h"
#include "ranges/transactions/transactions.h"
#include "service/operator_call.h"
#include "service/pending_calls.h"

namespace quorate::ranges {

class AdminRpcHandlers {
 public:
  /// The arguments must outlive this object. `transactions`: null for a raw key space.
  AdminRpcHandlers(KeySpace& space, Transactions* transactions, StatisticsCache& statistics, const env::Clock& clock,
                   env::Loop& loop, NodeId self)
      : space_(space),
        transactions_(transactions),
        statistics_(statistics),
        self_(self),
        waiting_({.clock = clock, .loop = loop, .timeout = kTimeout}, {}) {}
  ~AdminRpcHandlers();

  void add_to(service::OperatorCalls& calls);

 private:
  using Done = service::OperatorCall::Done;

  static constexpr Duration kTimeout = std::chrono::seconds(5);

  struct State {
    std::vector<Ticket> tickets{};
    Result<std::string> response{};
    Descriptor range{};               ///< for a transactional scan: the range being read, with user keys as bounds
    std::vector<mvcc::Lock> locks{};  ///< the locks that blocked the call
    mvcc::Scan scan{};
  };
  /// This table needs no timeout sweep: an admin call ends when its key space requests do, and they have the same
  /// deadline.
  using Table = service::PendingCalls<State, Result<std::string>, Done>;
  using Waiting = Table::Call;

  [[nodiscard]] static std::unexpected<Error> malformed();
  [[nodiscard]] static std::unexpected<Error> refusal_of(const Reply& reply);
  [[nodiscard]] KeySpaceKind kind() const { return space_.options().kind; }
  [[nodiscard]] std::size_t replicas() const { return space_.options().placement.replicas; }
  /// The range of the user's `key`. Valid until control returns to the loop.
  [[nodiscard]] Result<const Descriptor*> locate(ByteView key) const;
  [[nodiscard]] NodeList list_nodes();
  [[nodiscard]] Result<RangeList> list_ranges(const ListQuery& query) const;

  void serve_nodes(const Buffer& request, Done done);
  void serve_list(const Buffer& request, Done done);
  void serve_hot_keys(const Buffer& request, Done done);
  void serve_map(const Buffer& request, Done done);
  void serve_admin_command(const Buffer& request, Done done);
  void serve_plan(const Buffer& request, Done done);
  void serve_copies(const Buffer& request, Done done);
  void serve_dump(const Buffer& request, Done done);
  [[nodiscard]] Result<SetAsideQuery> own_set_aside_query(const Buffer& request) const;
  void serve_set_aside(const Buffer& request, Done done);
  void serve_read_set_aside(const Buffer& request, Done done);
  void serve_delete_set_aside(const Buffer& request, Done done);

  [[nodiscard]] Waiting& wait(Done done) {
    return waiting_.at(waiting_.add({}, Instant::max(), std::move(done)).ticket);
  }
  void on_command_done(std::uint64_t number, const Status& status);
  void on_planned(std::uint64_t number, const Result<RecoveryPlan>& plan);
  void on_dumped(std::uint64_t number, const Reply& reply);

  // transaction_rpc_handlers.cc
  void serve_report(const Buffer& request, Done done);
  void serve_timestamp(const Buffer& request, Done done);
  void serve_service_safe_point(const Buffer& request, Done done);
  void serve_gc(const Buffer& request, Done done);
  void serve_backup_page(const Buffer& request, Done done);
  void on_timestamp(std::uint64_t number, const Result<mvcc::Timestamp>& ts);
  void read_page(Waiting& call);
  void on_page(std::uint64_t number, const Reply& reply);
  /// Asks the transaction of the first lock to commit after the scan's timestamp. False if no request was sent.
  [[nodiscard]] bool push_transaction(Waiting& call);
  void on_pushed(std::uint64_t number, const Reply& reply);
  /// Adds the locks that the errors of `reply` report to `call.locks`. Any other error sets `call.response` to `busy`.
  static void take_errors(Waiting& call, const mvcc::Reply& reply);
  /// Tries to resolve the locks that the call ran into (Waiting::locks), and then ends it with Waiting::response.
  void resolve_and_finish(std::uint64_t number);
  void on_resolved(std::uint64_t number, const Result<bool>& are_gone);

  KeySpace& space_;
  Transactions* const transactions_;
  StatisticsCache& statistics_;
  const NodeId self_;
  Table waiting_;
};

}  // namespace quorate::ranges
