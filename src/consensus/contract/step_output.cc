#include "consensus/contract/step_output.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace quorate::consensus {

void StepOutput::set_timer(TimerKind kind, Duration min, Duration max) {
  emit(SetTimer{.kind = kind, .min = min, .max = max});
}

void StepOutput::send(NodeId to, Buffer message, std::optional<Attach> attach, WriteSeq after) {
  emit(Send{.to = to, .message = std::move(message), .attach = attach, .after = awaited_write(after)});
}

void StepOutput::send_urgent(NodeId to, Buffer message, WriteSeq after) {
  emit(Send{.to = to, .message = std::move(message), .attach = {}, .after = awaited_write(after), .is_urgent = true});
}

WriteSeq StepOutput::awaited_write(WriteSeq after) const {
  after = std::max(after, state_write_seq_);
  return after > durable_ ? after : WriteSeq();
}

std::vector<PersistOp>& StepOutput::write() {
  if (!open_write_) {
    issued_ = issued_.next();
    open_write_ = effects_.size();
    emit(Persist{.write_seq = issued_});
  }
  return std::get<Persist>(effects_[*open_write_]).ops;
}

void StepOutput::write_state(Buffer blob) {
  std::vector<PersistOp>& ops = write();
  const auto earlier =
      std::ranges::find_if(ops, [](const PersistOp& op) { return std::holds_alternative<SetState>(op); });
  if (earlier != ops.end()) {
    *earlier = SetState{std::move(blob)};
  } else {
    ops.emplace_back(SetState{std::move(blob)});
  }
  state_write_seq_ = issued_;
  for (std::size_t i = *open_write_; i < effects_.size(); ++i) {
    if (auto* said = std::get_if<Send>(&effects_[i]); said != nullptr) {
      said->after = issued_;  // Sends emitted after this step's Persist may depend on the new hard state
    }
  }
}

void StepOutput::confirm(WriteSeq write_seq) {
  QUORATE_ASSERT(write_seq <= issued_, "only what was written becomes durable", write_seq, issued_);
  durable_ = std::max(durable_, write_seq);
}

void StepOutput::take(std::vector<Effect>& out) {
  open_write_.reset();
  if (out.empty()) {
    out.swap(effects_);
    return;
  }
  out.insert(out.end(), std::make_move_iterator(effects_.begin()), std::make_move_iterator(effects_.end()));
  effects_.clear();
}

}  // namespace quorate::consensus
