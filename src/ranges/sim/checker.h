#pragma once
// Checks the clients' requests and responses and the commands that replicas apply, in the order in which they happen.
//
// A command takes effect when the first replica applies it. That is between the request and its response, so this order
// is a linearization, and no search is needed. A read must show the keys as of one point in time between its request
// and its response. The rules:
//   RG-1 reads and compare-and-swap see the keys as they are. So no acknowledged write is lost.
//   RG-2 a write takes effect at most once, and its response is truthful. A refused write never takes effect.
//   RG-3 at most one range serves a key, and only in the version of the request. A sealed range serves nothing.
//   RG-4 replicas have equal states and keys at equal indexes, from their creation on.
// In a transactional key space this checks only the ranges (RG-3, RG-4), and that splits and merges preserve both safe
// points (TX-5). transactions/ has a checker for the keys.
// Each function returns the violation, or an empty text. Owned by the cluster.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "ranges/sim/key_history.h"
#include "ranges/sim/recovery_check.h"
#include "ranges/store/range_state_machine.h"
#include "ranges/store/request.h"

namespace quorate::ranges::simulated {

/// A command that a replica has applied.
struct AppliedCommand {
  LogIndex index;
  WallTime time;  ///< the timestamp in the command's header
  const Request& request;
  const Reply& reply;
  const RangeState& after;
};

class Checker {
 public:
  using Call = std::size_t;

  /// Lower and upper bounds on the nodes' wall clocks, given all offsets so far. The owner keeps them up to date.
  Clocks clocks;

  // ---- clients. No two writes may be equal.
  [[nodiscard]] Call on_request(const Request& request);
  /// Allows `call` to be applied more than once, as KeySpace::route() may do.
  void allow_repeats(Call call) { calls_[call].may_repeat = true; }
  /// Checks the reply to `call`; returns the violation, or "". For a Dump, `reply` must hold the pairs of all pages.
  [[nodiscard]] std::string on_reply(Call call, const Reply& reply);

  // ---- replicas
  /// True if no replica has applied this entry before.
  [[nodiscard]] bool is_new(RangeId range, LogIndex index) const;
  [[nodiscard]] std::string on_command_applied(const AppliedCommand& applied);
  /// A replica has applied a membership change.
  [[nodiscard]] std::string on_configured(LogIndex index, const RangeState& after);
  /// Checks a replica's state and keys (including expired ones) at `index` against the history.
  [[nodiscard]] std::string on_seen(LogIndex index, const RangeState& state, std::optional<std::span<const Pair>> keys);
  /// Records that a range is bootstrapped with these keys, without a split. It is the first range, or replaces ranges
  /// that have lost their majority. In the latter case, recent writes of its keys may be lost.
  [[nodiscard]] std::string on_bootstrapped(const RangeState& state, std::span<const Pair> keys);
  /// Records a replica that has survived the loss of a majority. `unapplied` has the commands in its log after
  /// `applied`.
  void on_survivor(LogIndex applied, const RangeState& state, std::span<const Logged> unapplied);

  [[nodiscard]] bool knows(RangeId range) const { return ranges_.contains(range); }
  /// The latest states of the ranges that are neither merged away nor replaced, sorted by start key.
  [[nodiscard]] std::vector<const RangeState*> present() const;

 private:
  static constexpr Moment kNever = SIZE_MAX;

  struct Invocation {
    Request request;
    Moment at = 0;
    WallTime earliest{};
    std::optional<ReplyCode> applied{};  ///< set once the request was applied with the result `done` or `mismatch`
    std::vector<Pair> former{};          ///< the keys' previous values, from the reply to the applied request
    bool is_refused = false;
    bool may_repeat = false;
  };
  /// The result of applying one log entry, which all replicas must reproduce.
  struct Point {
    std::optional<std::uint64_t> state;  ///< state hash; unset for a new range until a replica reports it
    ReplyCode code = ReplyCode::done;
    Moment keys = 0;  ///< the point in the KeyHistory that the range's keys must match after this entry
    /// Only for a transactional range: a hash of the reply, and a hash of the range's records. The first replica that
    /// reports a value sets it, and the others must match.
    std::uint64_t reply = 0;
    std::optional<std::uint64_t> records{};
    std::int64_t time_ms = 0;  ///< the command's timestamp
  };
  /// The period during which one version of a range served requests.
  struct Service {
    Descriptor descriptor;
    Moment from = 0;
    Moment until = kNever;  ///< exclusive
  };
  struct Range {
    RangeState state;  ///< the state after the last entry in `points`
    std::map<LogIndex, Point> points;
    std::map<std::uint64_t, Service> versions;
    mvcc::GcState inherited{};  ///< the parent's GC state at the split
    bool is_merged = false;
    bool is_replaced = false;  ///< replaced by unsafe recovery, so its commands no longer affect the key space
  };

  [[nodiscard]] std::string compare(const Range& range, LogIndex index, const RangeState& state,
                                    const Reply& reply) const;
  [[nodiscard]] std::string take_write(const AppliedCommand& applied, const Range& range);
  [[nodiscard]] std::string take_swap(const AppliedCommand& applied, const CompareAndSwap& swap);
  [[nodiscard]] std::string take_change(const AppliedCommand& applied, Range& range);
  void add_range(const Descriptor& descriptor, bool is_replaced);
  void end_service(Range& range);
  [[nodiscard]] std::string check_cover() const;
  [[nodiscard]] std::string check_read(const Invocation& invocation, const Reply& reply) const;
  [[nodiscard]] bool read_fits(Moment at, const Invocation& invocation, const Descriptor& range,
                               const Reply& reply) const;

  KeyHistory keys_;
  RecoveryCheck recovery_check_;
  std::vector<Invocation> calls_;
  std::unordered_map<std::string, Call> writes_;  ///< the clients' writes, keyed by their encoding
  std::map<RangeId, Range> ranges_;
};

}  // namespace quorate::ranges::simulated
