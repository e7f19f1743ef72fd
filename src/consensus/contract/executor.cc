#include "consensus/contract/executor.h"

#include <utility>

#include "base/assert.h"

namespace quorate::consensus {

void Executor::admit(std::vector<Effect>& effects, std::vector<Effect>& ready) {
  for (Effect& effect : effects) {
    if (const auto* persist = std::get_if<Persist>(&effect)) {
      QUORATE_ASSERT(persist->write_seq == issued_.next(), "the writes of an incarnation rise by one",
                     persist->write_seq, issued_);
      issued_ = persist->write_seq;
    } else if (auto* send = std::get_if<Send>(&effect); send != nullptr && send->after > durable_) {
      QUORATE_ASSERT(send->after <= issued_, "a message waits only for a write already handed out", send->after,
                     issued_);
      held_.push_back(std::move(*send));
      continue;
    }
    ready.push_back(std::move(effect));
  }
  effects.clear();
}

void Executor::confirm(WriteSeq write_seq, std::vector<Effect>& ready) {
  QUORATE_ASSERT(write_seq <= issued_, "only writes that were handed out become durable", write_seq, issued_);
  if (write_seq <= durable_) {
    return;  // an earlier call has already confirmed this write
  }
  durable_ = write_seq;
  std::size_t kept = 0;
  for (Send& send : held_) {
    if (send.after <= durable_) {
      ready.emplace_back(std::move(send));
    } else if (&held_[kept] != &send) {
      held_[kept++] = std::move(send);
    } else {
      ++kept;
    }
  }
  held_.truncate(kept);
}

}  // namespace quorate::consensus
