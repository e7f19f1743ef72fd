#include "group/replica/waiting_reads.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::group {

std::optional<RequestId> WaitingReads::begin_round() {
  if (next_.empty()) {
    return std::nullopt;
  }
  const RequestId request_id = next_.front();
  rounds_.push_back({request_id, std::nullopt, std::move(next_)});
  next_ = std::exchange(spare_, {});
  next_.clear();
  return request_id;
}

Fifo<WaitingReads::Round>::iterator WaitingReads::find_pending(RequestId round) {
  return std::find_if(rounds_.begin(), rounds_.end(), [round](const Round& candidate) {
    return candidate.request_id == round && !candidate.index.has_value();
  });
}

bool WaitingReads::on_serve(RequestId round, LogIndex index) {
  const auto found = find_pending(round);
  if (found == rounds_.end()) {
    return false;
  }
  found->index = index;
  return true;
}

bool WaitingReads::on_dropped(RequestId round, std::vector<RequestId>& out) {
  const auto found = find_pending(round);
  if (found == rounds_.end()) {
    return false;
  }
  out.insert(out.end(), found->reads.begin(), found->reads.end());
  erase(found);
  return true;
}

void WaitingReads::take_served(LogIndex applied, std::vector<RequestId>& out) {
  for (auto round = rounds_.begin(); round != rounds_.end();) {
    if (!round->index.has_value() || *round->index > applied) {
      ++round;
      continue;
    }
    out.insert(out.end(), round->reads.begin(), round->reads.end());
    const auto index = round - rounds_.begin();
    erase(round);
    round = rounds_.begin() + index;
  }
}

void WaitingReads::take_all(std::vector<RequestId>& out) {
  for (const Round& round : std::exchange(rounds_, {})) {
    out.insert(out.end(), round.reads.begin(), round.reads.end());
  }
  out.insert(out.end(), next_.begin(), next_.end());
  next_.clear();
}

void WaitingReads::erase(Fifo<Round>::iterator round) {
  if (spare_.capacity() < round->reads.capacity()) {
    spare_ = std::move(round->reads);
  }
  std::move_backward(rounds_.begin(), round, std::next(round));  // cheap: `round` is nearly always the first
  rounds_.pop_front();
}

std::size_t WaitingReads::size() const {
  std::size_t total = next_.size();
  for (const Round& round : rounds_) {
    total += round.reads.size();
  }
  return total;
}

}  // namespace quorate::group
