#include "testing/world/data_center.h"

#include <utility>

namespace quorate::sim {
namespace {

constexpr std::uint64_t kMaxEventsAtOnce = 100'000;

}  // namespace

DataCenter::DataCenter(Duration election_timeout, Print print, Random random, RunResult& result, std::uint32_t hosts)
    : random_(random),
      result_(result),
      network_(queue_, random_.split("network")),
      election_timeout_(election_timeout),
      print_(std::move(print)),
      paused_until_(hosts + 1) {}

bool DataCenter::run_until(Duration time, const std::function<bool()>& done) {
  const Instant until = now() + time;
  while (!has_failed() && !done()) {
    if (queue_.empty() || queue_.next_at() > until) {
      queue_.advance_to(until);
      return false;
    }
    events_at_once_ = queue_.next_at() == now() ? events_at_once_ + 1 : 0;
    if (events_at_once_ > kMaxEventsAtOnce) {
      fail("V-11: a hundred thousand events and no time has passed: a timer fires again and again without delay");
    }
    handle_event(queue_.pop());
  }
  return !has_failed();
}

void DataCenter::handle_event(const Event& event) {
  if (const std::uint32_t index = event.owner.node; index != 0 && index < paused_until_.size()) {
    if (event.owner.incarnation != kAnyIncarnation && !runs(event.owner)) {
      return;
    }
    if (is_paused(index)) {
      queue_.schedule(paused_until_[index], event.owner, event.action);
      return;
    }
  }
  hasher_.add(static_cast<std::uint64_t>(event.at.time_since_epoch().count()));
  hasher_.add(event.owner.node);
  event.action();
}

void DataCenter::record_event_totals() {
  result_.events = queue_.happened();
  result_.trace_hash = hasher_.value();
}

void DataCenter::log_event(const std::string& what) const {
  if (is_verbose()) {
    print_(std::to_string(now().time_since_epoch() / std::chrono::milliseconds(1)) + " ms  " + what);
  }
}

void DataCenter::fail(const std::string& violation) {
  if (!has_failed()) {
    result_.checker = violation.substr(0, violation.find(':'));
    result_.violation = violation;
  }
}

}  // namespace quorate::sim
