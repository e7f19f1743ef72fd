#include "service/engine/lease_checkpoints.h"

#include <algorithm>
#include <utility>

#include "group/state_machine/lease_checkpoint.h"

namespace quorate::service {

void LeaseCheckpoints::start(std::span<const Expiring> leases) {
  stop();
  led_.term = context_.leadership.term();
  led_.inherited_end = context_.replica->status().last;
  // A single election after a long term needs no checkpoints.
  const auto calm = std::chrono::duration_cast<std::chrono::milliseconds>(context_.leadership.last_tenure() / 2);
  for (const Expiring& lease : leases) {
    if (lease.ttl >= calm || lease.idle_ms > 0) {
      led_.silent.emplace_hint(led_.silent.end(), lease.id, 0);
    }
  }
}

bool LeaseCheckpoints::on_created(std::int64_t id) {
  led_.silent.erase(id);
  return !led_.is_loaded && context_.replica->applied() < led_.inherited_end && led_.silent.emplace(id, 0).second;
}

void LeaseCheckpoints::load() {
  if (std::exchange(led_.is_loaded, true)) {
    return;
  }
  for (const Expiring& lease : context_.state.expiring()) {
    if (lease.idle_ms > 0) {
      led_.marked.insert(lease.id);
      if (const auto silent = led_.silent.find(lease.id); silent != led_.silent.end()) {
        silent->second = lease.idle_ms;
        times_.shorten(lease.id, std::chrono::milliseconds(lease.idle_ms));
      }
    }
  }
}

bool LeaseCheckpoints::admit_renewal(std::int64_t id) {
  led_.silent.erase(id);
  if (led_.marked.contains(id)) {
    led_.to_clear.insert(id);
  } else if (fenced_term_ == led_.term) {
    return true;
  }
  write();
  return false;
}

Duration LeaseCheckpoints::interval() const {
  const Duration usual = context_.config.expiry_check_interval;
  const Duration early = std::max(led_.time / 2, context_.config.election_timeout / 10);
  return led_.silent.empty() ? usual : std::min(usual, early);
}

/// A pass begins whenever the term has become a quarter longer, so a long term has few of them.
void LeaseCheckpoints::tick(Duration passed) {
  led_.time += passed;
  if (led_.silent.empty()) {
    return;
  }
  const bool is_in_pass = led_.is_confirming || led_.next_id;
  if (is_in_pass || led_.time < led_.pass_time + led_.pass_time / 4) {
    return;
  }
  if (Request* const round = context_.requests.add(RequestKind::barrier, Buffer(), context_.clock.now(), Instant::max(),
                                                   /*is_internal=*/true)) {
    led_.is_confirming = true;
    led_.pass_time = led_.time;
    round->to = ResponseCallback::to<&LeaseCheckpoints::on_confirmed>(this, led_.number);
    reads_.add(*round);
  }
}

void LeaseCheckpoints::on_confirmed(std::uint64_t number, const Response& response) {
  if (number == led_.number && response.outcome == Outcome::ok) {
    led_.is_confirming = false;
    load();
    led_.next_id = INT64_MIN;
    write();
  }
}

void LeaseCheckpoints::write() {
  constexpr std::size_t kBatchBytes = 8U << 10;
  if (context_.is_stopped || std::exchange(led_.is_writing, true)) {
    return;
  }
  codec::Writer request;
  for (auto id = led_.to_clear.begin(); id != led_.to_clear.end() && request.size() < kBatchBytes; ++id) {
    group::add_to_checkpoint(request, led_.clearing.emplace_back(*id), 0);
  }
  const auto passed_ms = static_cast<std::uint64_t>(led_.pass_time / std::chrono::milliseconds(1));
  auto at = led_.next_id ? led_.silent.lower_bound(*led_.next_id) : led_.silent.end();
  for (; at != led_.silent.end() && request.size() < kBatchBytes; ++at) {
    led_.marked.insert(at->first);
    group::add_to_checkpoint(request, at->first, at->second + passed_ms);
  }
  led_.next_id = at == led_.silent.end() ? std::nullopt : std::optional(at->first);
  writes_.submit_internal(context_.state.checkpoint_kind(), request.take_buffer(), Instant::max(), led_.term,
                          ResponseCallback::to<&LeaseCheckpoints::on_written>(this, led_.number));
}

void LeaseCheckpoints::on_written(std::uint64_t number, const Response& response) {
  if (number != led_.number) {
    return;
  }
  led_.is_writing = false;
  const std::vector<std::int64_t> cleared = std::exchange(led_.clearing, {});
  if (response.outcome != Outcome::ok) {
    led_.next_id.reset();
    if (response.may_be_appended) {
      led_.silent.clear();  // invariant 4
    }
    return;
  }
  fenced_term_ = led_.term;
  for (const std::int64_t id : cleared) {
    led_.marked.erase(id);
    led_.to_clear.erase(id);
  }
  if (led_.next_id || !led_.to_clear.empty()) {
    write();
  }
}

}  // namespace quorate::service
