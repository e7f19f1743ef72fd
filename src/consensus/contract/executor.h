#pragma once
// Decides when a core's effects may be processed. One pure class, shared by `group`, `sim` and the model checker.
//
// Rules: 1. effects are released in the order in which they were emitted, except for Sends that wait.
//        2. a Send is held until its write `after` is durable. Held Sends keep their order; a Send that waits for
//           nothing may overtake them (links guarantee no order either).
//        3. Persists are released at once, in order; `write_seq` must increase by one.
//        4. a crash keeps a prefix of the Persists, at least up to the last confirmed one. Held Sends are lost.
// Owned by a replica's runtime, on its loop.

#include <vector>

#include "base/fifo.h"
#include "consensus/contract/effect.h"

namespace quorate::consensus {

class Executor {
 public:
  /// Consumes `effects`, leaving the vector empty. Appends to `ready`, in order, the effects that may be processed now.
  void admit(std::vector<Effect>& effects, std::vector<Effect>& ready);

  /// The write `write_seq` and all before it are durable. Appends to `ready` the Sends that waited for it.
  void confirm(WriteSeq write_seq, std::vector<Effect>& ready);

  /// The sequence number of the last Persist effect passed on for execution, and of the last one confirmed as durable.
  [[nodiscard]] WriteSeq issued() const { return issued_; }
  [[nodiscard]] WriteSeq durable() const { return durable_; }
  [[nodiscard]] std::size_t held() const { return held_.size(); }
  /// The Sends that wait for a write, in order. For the model checker: they are part of a replica's state.
  [[nodiscard]] const Fifo<Send>& held_sends() const { return held_; }

 private:
  WriteSeq issued_;
  WriteSeq durable_;
  Fifo<Send> held_;  ///< Sends that wait for a write (`after` > durable_), in the order of emission
};

}  // namespace quorate::consensus
