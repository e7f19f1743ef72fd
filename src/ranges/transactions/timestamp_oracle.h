#pragma once
// The timestamp oracle (Peng and Dabek, "Large-scale Incremental Processing", 2.3). Other nodes request timestamps from
// the range table's leader. The leader reserves a timestamp window through the log, and extends it ahead of time while
// it is in use.
//
// Invariants:
//   1. A call is served only after a ReadIndex round of the range table that began after the call arrived.
//   2. The call is served only from a window that this incarnation holds according to the range table, as of that
//      ReadIndex or later.
// So no other node has issued a higher timestamp before the call arrived, regardless of clock skew.
// Owned by Transactions, on the loop.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "ranges/transactions/cluster_clock.h"
#include "ranges/transactions/transaction_context.h"

namespace quorate::ranges {

class TimestampOracle {
 public:
  explicit TimestampOracle(TransactionContext& shared) : shared_(shared), context_(shared.context) {}

  /// Requests `count` consecutive timestamps above `floor`. Implements Transactions::timestamps() and
  /// timestamp_above().
  Ticket request_timestamps(std::uint32_t count, mvcc::Timestamp floor, Instant deadline, TimestampTo to);

  /// The cluster's time, estimated locally without asking another node.
  [[nodiscard]] std::uint64_t time_ms() const;
  /// False until this node knows the wall clocks of a majority. Until then time_ms() may be far off.
  [[nodiscard]] bool knows_other_clocks() const;
  /// How far the cluster's timestamps run ahead of most nodes' wall clocks.
  [[nodiscard]] Duration lead() const;
  /// The highest timestamp that this node has issued or received. Any timestamp requested from now on is higher.
  [[nodiscard]] mvcc::Timestamp highest() const { return highest_; }
  /// Raises highest() to a timestamp that another node has received.
  void observe(mvcc::Timestamp issued) { highest_ = std::max(highest_, issued); }

  void on_request(const service::Caller<OracleCall>& caller, const OracleCall::Request& request);
  // ---- see KeySpaceExtension
  void on_registered() { is_registered_ = true; }
  void on_range_table_changed();

 private:
  struct PendingRequest {
    std::uint32_t count = 0;
    mvcc::Timestamp floor = 0;
    std::optional<service::Caller<OracleCall>> caller{};  ///< unset for a local call
    bool is_served_here = false;  ///< this node serves the call; it awaits a ReadIndex round or reserved timestamps
    NodeId sent_to{};
    Instant sent_at{};
  };
  using Calls = service::PendingCalls<PendingRequest, Result<mvcc::Timestamp>>;

  void place(Calls::Call& requested);
  void on_response(Ticket ticket, std::optional<mvcc::Timestamp> last);
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);
  void begin_round(std::uint64_t);
  void on_round(std::uint64_t round, const service::Response& response);
  void give_back(Ticket ticket);
  void serve(bool has_waited_for_window);
  [[nodiscard]] std::optional<mvcc::Timestamp> take(const PendingRequest& requested, bool has_waited_for_window);
  void on_timer(std::uint64_t);
  void keep_window();
  void on_window(std::uint64_t, const service::Response& response);
  [[nodiscard]] bool holds_window() const;
  [[nodiscard]] Duration time() const { return clock_.time(context_.now(), wall()); }
  [[nodiscard]] WallTime wall() const;
  void set_time(Duration time);

  TransactionContext& shared_;
  Context& context_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&TimestampOracle::on_sweep>(this)};
  service::CallScope attempts_;
  std::vector<Ticket> next_round_;
  std::map<std::uint64_t, std::vector<Ticket>> rounds_;
  std::deque<Ticket> confirmed_;  ///< calls whose ReadIndex round is done; may include calls that have since ended
  ClusterClock clock_;
  TimestampWindow seen_;  ///< the reserved timestamp window as last read from the range table, to detect changes
  NodeId leader_;         ///< the range table's leader when the calls were last dispatched
  mvcc::Timestamp highest_ = 0;
  Instant needed_until_;  ///< the leader keeps extending the window until this time
  bool is_reserving_window_ = false;
  bool is_registered_ = false;
  env::Timer timer_{context_.loop, Callback<>::to<&TimestampOracle::on_timer>(this)};
};

}  // namespace quorate::ranges
