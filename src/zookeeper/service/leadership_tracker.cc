#include "zookeeper/service/leadership_tracker.h"

#include <utility>

namespace quorate::zookeeper {

void LeadershipTracker::update(const service::LeaderTracker& leadership, LogIndex last, LogIndex committed,
                               Instant now) {
  const NodeId before = std::exchange(leader_, leadership.leader());
  const Term term_before = std::exchange(term_, leadership.term());
  if (leader_ == before && (leader_.is_none() || term_ == term_before)) {
    return;
  }
  end_own_term(committed);
  if (leader_.is_none()) {
    ++stats_.losses;
    lost_ = now;
    return;
  }
  leads_ = leadership.is_leader();
  leads_since_ = now;
  led_from_ = last;
  const Duration took = before.is_none() ? now - lost_ : Duration();
  stats_.elections.add(took);
  if (std::exchange(had_leader_, true)) {
    stats_.outages.add(took);
    if (leads_) {
      stats_.own_outages.add(took);
    }
  }
}

void LeadershipTracker::end_own_term(LogIndex committed) {
  if (std::exchange(leads_, false) && committed > led_from_) {
    stats_.commits += committed.value() - led_from_.value();
  }
}

LeadershipStats LeadershipTracker::stats(LogIndex committed, Instant now) const {
  LeadershipTracker until_now = *this;
  until_now.end_own_term(committed);
  until_now.stats_.leads_for = leads_ ? now - leads_since_ : Duration();
  return until_now.stats_;
}

}  // namespace quorate::zookeeper
