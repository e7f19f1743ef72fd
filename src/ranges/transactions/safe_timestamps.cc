#include "ranges/transactions/safe_timestamps.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr int kRoundsPerElectionTimeout = 2;

bool is_majority(const Descriptor& range, NodeId one, NodeId other) {
  return range.is_steady() && range.voters.size() <= 3 && range.has_voter(one) && range.has_voter(other);
}

bool follows(const LocalRange* range, NodeId leader, Term term) {
  return range != nullptr && range->leader == leader && range->replica->status().term == term;
}

}  // namespace

void SafeTimestamps::on_range_changed(const LocalRange& range) {
  if (range.is_leader && range.replica != nullptr) {
    led_.insert(range.id);
    changed_.insert(range.id);
  } else if (led_.erase(range.id) != 0) {
    changed_.erase(range.id);
    requesters_.clear();  // each gets a complete list, without this range
  }
  const auto promise = promises_.find(range.id);
  if (promise != promises_.end() && range.replica == nullptr) {
    promises_.erase(promise);
  } else if (promise != promises_.end()) {
    Promise& known = promise->second;
    known.reached = of(range);
    known.is_followed = follows(&range, known.leader, known.term);
  }
}

// ---- as a leader --------------------------------------------------------------------------------------------

PromiseCall::Response SafeTimestamps::promise_to(NodeId from, const PromiseCall::Request& request) {
  oracle_.observe(request.ts);
  Requester& requester = requesters_[from];
  for (auto& [node, one] : requesters_) {
    one.unsent.insert(changed_.begin(), changed_.end());
  }
  // A proposal may not be in the log yet, so its range is reported again until it is applied.
  std::erase_if(changed_, [this](RangeId id) { return !shared_.ranges.find(id)->replica->has_pending_proposals(); });

  const mvcc::Timestamp in_progress = commits_.lowest_commit_ts();
  PromiseCall::Response response{
      .ts = in_progress == 0 ? request.ts : std::min(request.ts, in_progress - 1),
      .id = {context_.incarnation, context_.new_ticket()},
      .is_complete = requester.last_response.ticket == 0 || requester.last_response != request.last_response};
  for (const RangeId id : response.is_complete ? led_ : requester.unsent) {
    if (const PromiseCall::Range report = report_on(id, from); !report.term.is_none() || !response.is_complete) {
      response.ranges.push_back(report);
    }
  }
  requester = {.last_response = response.id};
  return response;
}

PromiseCall::Range SafeTimestamps::report_on(RangeId id, NodeId requester) const {
  const LocalRange* range = shared_.led(id);
  if (range == nullptr || !range->descriptor().has_voter(requester)) {
    return {id};
  }
  return {id, range->term, range->replica->status().last};
}

// ---- as a follower ------------------------------------------------------------------------------------------

void SafeTimestamps::keep_advancing() {
  needed_until_ = context_.now() + shared_.options.safe_timestamps_last;
  if (!timer_.is_armed()) {
    timer_.arm(context_.now());
  }
}

void SafeTimestamps::tick(std::uint64_t) {
  if (context_.now() >= needed_until_ || shared_.is_ending()) {
    return;
  }
  timer_.arm(context_.now() + context_.election_timeout / kRoundsPerElectionTimeout);
  if (!std::exchange(is_taking_timestamp_, true)) {
    oracle_.request_timestamps(1, 0, Instant::max(), TimestampTo::to<&SafeTimestamps::on_timestamp>(this));
  }
}

void SafeTimestamps::on_timestamp(std::uint64_t, const Result<mvcc::Timestamp>& ts) {
  is_taking_timestamp_ = false;
  if (!ts) {
    return;
  }
  round_ts_ = *ts;
  round_ = {};
  for (const auto& [node, entry] : shared_.range_table.table().nodes) {
    if (node != context_.self && shared_.range_table.is_linked(node)) {
      shared_.member_calls.call<PromiseCall>(round_, node, {*ts, leaders_[node].last_response},
                                             context_.now() + context_.request_timeout,
                                             std::bind_front(&SafeTimestamps::on_response, this, node));
    }
  }
}

void SafeTimestamps::on_response(NodeId from, const std::optional<PromiseCall::Response>& response) {
  if (!response) {
    return;
  }
  if (response->is_complete) {
    for (auto one = promises_.begin(); one != promises_.end();) {
      if (const auto& [id, promise] = *one++; promise.leader == from) {
        end_promise(id);
      }
    }
  }
  for (const PromiseCall::Range& report : response->ranges) {
    if (const auto known = promises_.find(report.id); known != promises_.end()) {
      if (known->second.leader != from && known->second.term > report.term) {
        continue;  // a later leader has already reported
      }
      end_promise(report.id);
    }
    if (!report.term.is_none()) {
      Promise& promise = promises_[report.id];
      promise = {from, report.term, report.last, promise.reached,
                 follows(shared_.ranges.find(report.id), from, report.term)};
    }
  }
  leaders_[from] = {response->id, response->ts};
}

void SafeTimestamps::end_promise(RangeId id) {
  if (const LocalRange* range = shared_.ranges.find(id); range != nullptr) {
    promises_.at(id) = {.reached = of(*range)};
  } else {
    promises_.erase(id);
  }
}

mvcc::Timestamp SafeTimestamps::of(const LocalRange& range) const {
  const auto found = promises_.find(range.id);
  if (found == promises_.end()) {
    return 0;
  }
  const Promise& promise = found->second;
  const bool has_applied = range.state_machine.applied() >= promise.last;
  // There is no event if the same node leads again. After two elections, another leader may have replaced its entries.
  const bool is_current = promise.is_followed && range.replica->status().term <= promise.term.next();
  // A replica whose log is being repaired may have forgotten a term.
  const bool counts = has_applied && is_current && range.repaired_at &&
                      range.descriptor().members_index <= promise.last &&
                      is_majority(range.descriptor(), context_.self, promise.leader);
  return counts ? std::max(promise.reached, leaders_.at(promise.leader).ts) : promise.reached;
}

mvcc::Timestamp SafeTimestamps::lowest() const {
  mvcc::Timestamp lowest = round_ts_;
  for (const auto& [node, leader] : leaders_) {
    if (shared_.range_table.is_linked(node)) {
      lowest = std::min(lowest, leader.ts);
    }
  }
  return lowest;
}

}  // namespace quorate::ranges
