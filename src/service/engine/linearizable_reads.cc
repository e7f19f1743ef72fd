#include "service/engine/linearizable_reads.h"

#include <algorithm>
#include <utility>

namespace quorate::service {

void Reads::add(Request& request) {
  request.stage = Stage::reading;
  if (request.is_local && context_.serving().has_caught_up()) {
    serve(request);
    return;
  }
  next_.push_back(request.number);
  if (!std::exchange(is_scheduled_, true)) {
    context_.loop.defer(Callback<>::to<&Reads::begin_round>(this));
  }
}

void Reads::begin_round(std::uint64_t) {
  is_scheduled_ = false;
  if (next_.empty() || context_.is_stopped) {
    return;
  }
  const RequestId request_id = context_.requests.new_request_id();
  context_.trace(TracePoint::round_began, next_.size());
  rounds_.push_back({request_id, context_.clock.now(), context_.replica->committed(), std::exchange(next_, {})});
  context_.replica->read(request_id);
}

bool Reads::take_round(std::deque<Round>& rounds, RequestId request_id, std::vector<Ticket>& requests) {
  const auto found = std::ranges::lower_bound(rounds, request_id, {}, &Round::request_id);
  if (found == rounds.end() || found->request_id != request_id) {
    return false;
  }
  requests = std::move(found->requests);
  rounds.erase(found);
  return true;
}

bool Reads::on_ready(RequestId request_id) {
  if (const auto round = std::ranges::lower_bound(rounds_, request_id, {}, &Round::request_id);
      backoff_ > Duration() && round != rounds_.end() && round->request_id == request_id) {
    backoff_ = context_.clock.now() - round->began < context_.config.election_timeout / 4 ? Duration() : backoff_;
  }
  std::vector<Ticket> requests;
  if (!take_round(rounds_, request_id, requests) && !take_round(overdue_, request_id, requests)) {
    return false;
  }
  for (const Ticket number : requests) {
    if (Request* request = context_.requests.find(number); request != nullptr && request->stage == Stage::reading) {
      serve(*request);
    }
  }
  if (next_.empty()) {
    requests.clear();
    next_ = std::move(requests);  // reuses the memory for the next round
  }
  return true;
}

bool Reads::on_dropped(RequestId request_id) {
  std::vector<Ticket> requests;
  if (!take_round(rounds_, request_id, requests)) {
    return take_round(overdue_, request_id, requests);
  }
  context_.trace(TracePoint::round_dropped, requests.size());
  dropped_.insert(dropped_.end(), requests.begin(), requests.end());
  return true;
}

void Reads::retry() {
  if (!context_.leadership.has_leader()) {
    std::erase_if(dropped_, [this](Ticket number) { return context_.requests.find(number) == nullptr; });
    return;
  }
  const Duration usual = context_.config.election_timeout / 2;
  // A round that waits for the state machine is not lost. A new one would wait for even more entries.
  const auto is_lost = [this, now = context_.clock.now(), timeout = usual + backoff_](const Round& round) {
    return now - round.began >=
           (context_.replica->applied() < round.committed ? context_.config.request_timeout : timeout);
  };
  if (!rounds_.empty() && is_lost(rounds_.front())) {
    backoff_ = std::min(backoff_ + usual, 3 * usual);
  }
  while (!rounds_.empty() && is_lost(rounds_.front())) {
    context_.trace(TracePoint::round_without_response, rounds_.front().requests.size());
    dropped_.insert(dropped_.end(), rounds_.front().requests.begin(), rounds_.front().requests.end());
    keep_overdue(std::move(rounds_.front()));
    rounds_.pop_front();
  }
  for (const Ticket number : std::exchange(dropped_, {})) {
    if (Request* request = context_.requests.find(number); request != nullptr && request->stage == Stage::reading) {
      add(*request);
    }
  }
}

/// The other kinds of requests may wait for several rounds in turn, and an old round must not stand in for a later one.
void Reads::keep_overdue(Round round) {
  std::erase_if(round.requests, [this](Ticket number) {
    const Request* const request = context_.requests.find(number);
    return request == nullptr || (request->kind != RequestKind::read && request->kind != RequestKind::barrier);
  });
  const Instant old = context_.clock.now() - context_.config.request_timeout;
  while (!overdue_.empty() && overdue_.front().began < old) {
    overdue_.pop_front();
  }
  if (!round.requests.empty()) {
    overdue_.push_back(std::move(round));
  }
}

std::vector<Ticket> Reads::waiting() const {
  std::vector<Ticket> all = next_;
  all.insert(all.end(), dropped_.begin(), dropped_.end());
  for (const Round& round : rounds_) {
    all.insert(all.end(), round.requests.begin(), round.requests.end());
  }
  return all;
}

void Reads::serve(Request& request) {
  switch (request.kind) {
    case RequestKind::read: context_.state.serve(request); return;
    case RequestKind::barrier: context_.finish(request, Response{.revision = context_.state.revision()}); return;
    case RequestKind::renew:
    case RequestKind::time_to_live:
    case RequestKind::member_change: confirmed_(request); return;
    case RequestKind::write:
    case RequestKind::transfer_leadership: QUORATE_UNREACHABLE("it reads nothing", request.number);
  }
}

}  // namespace quorate::service
