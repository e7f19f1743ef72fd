#include "library/service/leader_announcer.h"

namespace quorate::library {

/// Leaves the read to a timer, because it may be called from inside the consensus core.
void LeaderAnnouncer::on_changed() {
  const bool leads = context_.leadership.is_leader() && apply_queue_.is_running();
  const std::optional<Term> term = leads ? std::optional(context_.leadership.term()) : std::nullopt;
  if (term != std::exchange(led_term_, term)) {
    is_announced_ = false;
    leads ? timer_.arm(context_.clock.now()) : timer_.cancel();
  }
}

NodeId LeaderAnnouncer::leader() const {
  const NodeId leader = context_.leadership.leader();
  return leader != context_.self || is_announced_ ? leader : NodeId();
}

void LeaderAnnouncer::begin_read(std::uint64_t) {
  engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, Instant::max(),
                       service::ResponseCallback::to<&LeaderAnnouncer::on_read>(this, led_term_->value()));
}

void LeaderAnnouncer::on_read(std::uint64_t term, const service::Response& response) {
  if (led_term_ != Term(term)) {
    return;
  }
  if (response.outcome != service::Outcome::ok) {
    timer_.arm(context_.clock.now() + context_.config.election_timeout / 10);
    return;
  }
  apply_queue_.after_queued_jobs([this, term] {
    if (led_term_ == Term(term)) {
      is_announced_ = true;
      on_announced_();
    }
  });
}

}  // namespace quorate::library
