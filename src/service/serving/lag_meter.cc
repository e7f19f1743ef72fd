#include "service/serving/lag_meter.h"

#include <algorithm>

namespace quorate::service {

void LagMeter::observe(std::optional<GroupProgress> progress, Duration elapsed) {
  // A pause of this process is no lag: the missing entries may already be in its sockets.
  elapsed = std::min(elapsed, max_lag_ / 3);
  if (!progress) {
    alone_for_ += elapsed;
    if (alone_for_ >= max_lag_) {
      marks_.clear();
    }
    return;
  }
  alone_for_ = {};
  for (Mark& mark : marks_) {
    mark.age += elapsed;
    // Clients gain nothing from an entry that no serving member has.
    mark.index = std::min(mark.index, progress->newest_served);
  }
  const LogIndex index = std::min(progress->median, progress->newest_served);
  if (marks_.empty() || index > marks_.back().index) {
    marks_.push_back({index});
  }
  while (marks_.size() > 1 && marks_[1].age >= max_lag_) {
    marks_.erase(marks_.begin());
  }
}

Duration LagMeter::lag_at(LogIndex applied) const {
  const auto missing = std::ranges::upper_bound(marks_, applied, {}, &Mark::index);
  return missing == marks_.end() ? Duration() : missing->age;
}

}  // namespace quorate::service
