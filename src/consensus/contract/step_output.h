#pragma once
// Collects the effects of a core's steps, and tracks which of its writes are durable.
//
// Invariants: 1. at most one Persist per step; write_seq increases by one.
//             2. a message waits for the last write of the hard state, so it reveals nothing that a crash can lose. The
//                exception is release_last_send().
//             3. one step writes the hard state at most once, with its last value.
// Owned by a core.

#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "consensus/contract/effect.h"

namespace quorate::consensus {

class StepOutput {
 public:
  void emit(Effect effect) { effects_.push_back(std::move(effect)); }
  void trace(std::string_view name, std::uint64_t a, std::uint64_t b) { emit(Trace{{.name = name, .a = a, .b = b}}); }
  void set_timer(TimerKind kind, Duration min, Duration max);
  /// Sends the message once the write `after` and the hard state are durable.
  void send(NodeId to, Buffer message, std::optional<Attach> attach = std::nullopt, WriteSeq after = {});
  /// Like send(), for a small message that may overtake those of send().
  void send_urgent(NodeId to, Buffer message, WriteSeq after = {});
  /// Returns the operation list of this step's Persist, for the caller to append to. The first call in a step creates
  /// the Persist.
  [[nodiscard]] std::vector<PersistOp>& write();
  void write_state(Buffer blob);
  /// Lets the last effect, a Send, go without waiting for any write. The message must promise nothing.
  void release_last_send() { std::get<Send>(effects_.back()).after = WriteSeq(); }

  /// Begins a new step. Its writes go into a new Persist.
  void begin_step() { open_write_.reset(); }
  /// Records that every write up to `write_seq` is durable.
  void confirm(WriteSeq write_seq);
  /// Reserves memory for `count` more effects.
  void reserve(std::size_t count) { effects_.reserve(effects_.size() + count); }
  /// Moves the collected effects to the end of `out`, in order.
  void take(std::vector<Effect>& out);

  [[nodiscard]] WriteSeq issued() const { return issued_; }                ///< the last write that was emitted
  [[nodiscard]] WriteSeq durable() const { return durable_; }              ///< the last write known to be durable
  [[nodiscard]] WriteSeq state_write() const { return state_write_seq_; }  ///< the last write of the hard state

 private:
  /// The write that a message must wait for; none if `after` and the hard state are durable.
  [[nodiscard]] WriteSeq awaited_write(WriteSeq after) const;

  std::vector<Effect> effects_;
  std::optional<std::size_t> open_write_;  ///< index of this step's Persist in effects_
  WriteSeq issued_;
  WriteSeq durable_;
  WriteSeq state_write_seq_;
};

}  // namespace quorate::consensus
