#include "group/replica/put_latency_stages.h"

#include <algorithm>

namespace quorate::group {

Duration PutLatencyStages::count(Stage stage, Instant& since) {
  const Instant now = clock_.now();
  const Duration took = now - since;
  Sum& sum = sums_[static_cast<std::size_t>(stage)];
  ++sum.count;
  sum.total += took;
  slow_stages_.add(static_cast<std::size_t>(stage), since, now);
  since = now;
  return took;
}

SlowStageHistory::Times PutLatencyStages::during(Instant from, Instant to) const {
  SlowStageHistory::Times times = slow_stages_.during(from, to);
  const auto add_running = [&](Stage stage, Instant since) {
    Duration& time = times[static_cast<std::size_t>(stage)];
    time = std::min(time + (to - std::max(since, from)), to - from);
  };
  if (phase_ == Phase::appended || phase_ == Phase::committed) {
    add_running(phase_ == Phase::appended ? Stage::replication : Stage::apply, since_);
  }
  if (!write_.is_none()) {
    add_running(Stage::sync, write_began_);
  }
  return times;
}

void PutLatencyStages::on_proposed() {
  if (phase_ == Phase::idle && is_on_) {
    phase_ = Phase::proposed;
    since_ = clock_.now();
  }
}

void PutLatencyStages::on_appended(LogIndex index) {
  if (phase_ == Phase::proposed) {
    count(Stage::receive, since_);
    phase_ = Phase::appended;
    index_ = index;
  }
}

void PutLatencyStages::on_iteration_end() {
  if (phase_ == Phase::proposed) {
    phase_ = Phase::idle;
  }
}

void PutLatencyStages::on_write(WriteSeq write_seq) {
  if (write_.is_none() && is_on_) {
    write_ = write_seq;
    write_began_ = clock_.now();
  }
}

void PutLatencyStages::on_durable(WriteSeq write_seq) {
  if (!write_.is_none() && write_seq >= write_) {
    count(Stage::sync, write_began_);
    write_ = WriteSeq();
  }
}

void PutLatencyStages::on_commit(LogIndex up_to) {
  if (phase_ == Phase::appended && up_to >= index_) {
    commit_times_.add(count(Stage::replication, since_));
    phase_ = Phase::committed;
  }
}

void PutLatencyStages::on_applied(LogIndex up_to) {
  if (phase_ == Phase::committed && up_to >= index_) {
    count(Stage::apply, since_);
    phase_ = Phase::idle;
  }
}

}  // namespace quorate::group
