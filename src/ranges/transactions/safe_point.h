#pragma once
// Moves the safe point. Any node takes the wishes and holds of clients to the directory. The directory's leader raises
// the fence, brings it to all ranges, and then raises the safe point to it.
//
// Invariant: nothing here is stored. A new leader sees a fence above the safe point, and begins that round again.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "ranges/transactions/fence_round.h"

namespace quorate::ranges {

class SafePoint {
 public:
  SafePoint(Shared& shared, Oracle& oracle, Resolver& resolver)
      : shared_(shared), context_(shared.context), oracle_(oracle), resolver_(resolver) {}

  // ---- see Transactions
  Ticket raise(mvcc::Timestamp safe_point, Instant deadline, TimestampTo to);
  Ticket hold(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline, TimestampTo to);
  [[nodiscard]] SafePointStatus status() const;
  /// See Extension.
  void on_directory_changed();

 private:
  struct Wish {
    mvcc::Timestamp at = 0;
    std::optional<std::string> hold{};  ///< its name; nothing: a safe point
    Duration ttl{};
    bool is_paused = false;
  };
  using Calls = service::PendingCalls<Wish, Result<mvcc::Timestamp>>;

  void begin(Calls::Call& call);
  void on_timestamp(std::uint64_t ticket, const Result<mvcc::Timestamp>& now);
  void on_wish_written(std::uint64_t ticket, const service::Answer& answer);
  [[nodiscard]] Result<mvcc::Timestamp> result_of(const Wish& wish) const;
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);

  void look(std::uint64_t);
  void look_soon(std::uint64_t) { timer_.arm_no_later_than(context_.now()); }
  void write(const TransactionCommand& command);
  void on_written(std::uint64_t, const service::Answer& answer);

  Shared& shared_;
  Context& context_;
  Oracle& oracle_;
  Resolver& resolver_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&SafePoint::on_sweep>(this)};
  std::unique_ptr<FenceRound> round_;
  bool is_writing_ = false;
  mvcc::Timestamp seen_fence_ = 0;
  Instant fence_seen_at_;
  env::Timer timer_{context_.loop, Callback<>::to<&SafePoint::look>(this)};
};

}  // namespace quorate::ranges
