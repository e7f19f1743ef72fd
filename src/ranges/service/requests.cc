#include "ranges/service/requests.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/injected_bug.h"

namespace quorate::ranges {
namespace {

/// Deadlines are checked, and held requests tried again, so often in an election timeout.
constexpr int kSweepsPerElectionTimeout = 20;
/// A small request can have a reply of megabytes, and replies wait for the end of the loop iteration.
constexpr std::size_t kMostUndeliveredBytes = 32U << 20;

Reply too_many_replies() { return {.verdict = Verdict::busy, .why = "too many large replies wait on this node"}; }

}  // namespace

Requests::Requests(Context& context, const Directory& directory, const LocalRanges& ranges, const ClusterView& cluster,
                   RangeReader& reader)
    : context_(context),
      directory_(directory),
      ranges_(ranges),
      cluster_(cluster),
      reader_(reader),
      budget_(*context.node.options().service.request_budget),
      timer_(context.loop, Callback<>::to<&Requests::sweep>(this)) {
  ++budget_.groups;
}

Requests::~Requests() {
  --budget_.groups;
  budget_.bytes -= bytes_;
}

Ticket Requests::submit(Request request, Instant deadline, ReplyTo to, Term term) {
  const Ticket ticket = context_.new_ticket();
  const Instant now = context_.now();
  const std::size_t bytes = request.size_bytes() + sizeof(Waiting);
  Waiting& waiting =
      waiting_.emplace_hint(waiting_.end(), ticket, Waiting{.to = to, .began = now, .term = term})->second;
  if (const Status valid = validate(request); !valid) {
    finish(ticket, waiting, {.verdict = Verdict::invalid, .why = valid.error().text});
  } else if (is_stopped_) {
    end_early(ticket, waiting, "this node stops");
  } else if (waiting_.size() > context_.node.options().service.max_pending_requests || !budget_.admits(bytes_, bytes)) {
    finish(ticket, waiting, {.verdict = Verdict::busy, .why = "too many requests wait on this node"});
  } else {
    waiting.request = std::move(request);
    waiting.deadline = std::min(deadline, now + context_.request_timeout);
    waiting.bytes = bytes;
    bytes_ += bytes;
    budget_.bytes += bytes;
    timer_.arm_no_later_than(now + context_.election_timeout / kSweepsPerElectionTimeout);
    place(ticket, waiting);
  }
  return ticket;
}

Requests::Waiting* Requests::find(Ticket ticket, Stage stage) {
  const auto found = waiting_.find(ticket);
  return found != waiting_.end() && found->second.stage == stage ? &found->second : nullptr;
}

// ---- to a replica -------------------------------------------------------------------------------------------

void Requests::place(Ticket ticket, Waiting& waiting) {
  const Request& request = waiting.request;
  // The replicas of a replaced range stay for a while. No heir would get what they accept.
  LocalRange* range = directory_.replaced.contains(request.range) ? nullptr : ranges_.find(request.range);
  if (range == nullptr || !range->is_leader) {
    place_without_leading(ticket, waiting, range);
  } else if (request.version < range->descriptor().version && !QUORATE_INJECTED_BUG(version_checked_only_at_proposal)) {
    finish(ticket, waiting, {.verdict = Verdict::other_version, .ranges = {range->descriptor()}});
  } else if (!waiting.term.is_none() && waiting.term != range->term) {
    finish(ticket, waiting, {.verdict = Verdict::not_leader, .leader = context_.self});
  } else if (!request.is_read()) {
    propose(ticket, waiting, *range);
  } else {
    waiting.stage = Stage::reading;
    if (QUORATE_INJECTED_BUG(range_read_without_round)) {
      on_read_ready(*range, ticket);
    } else {
      range->replica->read(RequestId(ticket));
    }
  }
}

void Requests::place_without_leading(Ticket ticket, Waiting& waiting, LocalRange* range) {
  const RangeId id = waiting.request.range;
  if (range == nullptr) {
    const bool may_be_unborn = !directory_.gone.contains(id) && directory_.find(id) == nullptr &&
                               context_.now() - waiting.began < context_.election_timeout / kSweepsPerElectionTimeout;
    if (may_be_unborn) {
      unborn_.push_back(ticket);
    } else {
      finish(ticket, waiting, {.verdict = Verdict::no_replica, .leader = cluster_.leader_of(id)});
    }
    return;
  }
  if (range->replica->status().is_resting) {
    range->replica->read(RequestId(context_.new_ticket()));  // it wakes, and so checks that its leader is one
  }
  if (const NodeId leader = cluster_.leader_of(id); !leader.is_none() && leader != context_.self) {
    finish(ticket, waiting, {.verdict = Verdict::not_leader, .leader = leader});
  } else if (!std::exchange(waiting.is_in_range_list, true)) {
    if (range->held.size() == range->held.capacity()) {
      std::erase_if(range->held, [this](Ticket other) { return !waiting_.contains(other); });
    }
    range->held.push_back(ticket);
  }
}

void Requests::propose(Ticket ticket, Waiting& waiting, LocalRange& range) {
  const state::CommandHeader header{
      .kind = kRequestCommand, .request = {context_.self, context_.incarnation, ticket}, .time = context_.clock.wall()};
  const Buffer request = encode_request(waiting.request);
  if (range.replica->propose(RequestId(ticket), state::encode_command(header, request.view()), NodeId())) {
    waiting.stage = Stage::proposed;
  }
}

void Requests::on_leader_changed(LocalRange& range) {
  std::vector<Ticket> tickets = std::exchange(range.held, {});
  tickets.insert(tickets.end(), unborn_.begin(), unborn_.end());
  unborn_.clear();
  for (const Ticket ticket : tickets) {
    if (const auto found = waiting_.find(ticket); found != waiting_.end()) {
      found->second.is_in_range_list = false;
      if (found->second.stage == Stage::held) {
        place(ticket, found->second);
      }
    }
  }
}

// ---- from a replica -----------------------------------------------------------------------------------------

void Requests::on_executed(const state::RequestOrigin& origin, Reply reply) {
  if (origin.origin != context_.self || origin.incarnation != context_.incarnation) {
    return;
  }
  if (Waiting* waiting = find(origin.number, Stage::proposed); waiting != nullptr) {
    ++context_.counts.writes;
    finish(origin.number, *waiting, std::move(reply));
  }
}

/// The replica would drop it again at once, for example while it transfers its leadership. So it waits for a new
/// leader, or for the sweep.
void Requests::on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome) {
  const bool is_never =
      outcome == consensus::Dropped::Outcome::never || QUORATE_INJECTED_BUG(range_write_proposed_twice);
  Waiting* waiting = is_never ? find(ticket, Stage::proposed) : nullptr;
  waiting = waiting != nullptr ? waiting : find(ticket, Stage::reading);
  if (waiting == nullptr) {
    return;
  }
  waiting->stage = Stage::held;
  LocalRange* range = ranges_.find(waiting->request.range);
  if (range == nullptr || !range->is_leader) {
    place(ticket, *waiting);
  } else if (!std::exchange(waiting->is_in_range_list, true)) {
    range->held.push_back(ticket);
  }
}

void Requests::on_read_ready(LocalRange& range, Ticket ticket) {
  Waiting* waiting = find(ticket, Stage::reading);
  if (waiting == nullptr) {
    return;
  }
  if (range.replica == nullptr) {
    finish(ticket, *waiting, {.verdict = Verdict::no_replica});
    return;
  }
  if (undelivered_bytes_ > kMostUndeliveredBytes) {
    finish(ticket, *waiting, too_many_replies());
    return;
  }
  waiting->stage = Stage::fetching;
  ++context_.counts.reads;
  Request request{waiting->request.range, waiting->request.version, std::move(waiting->request.operation)};
  reader_.read(range.machine, std::move(request), Callback<Reply&&>::to<&Requests::on_read>(this, ticket));
}

void Requests::on_read(std::uint64_t ticket, Reply&& reply) {
  if (Waiting* waiting = find(ticket, Stage::fetching); waiting != nullptr) {
    finish(ticket, *waiting, std::move(reply));
  }
}

// ---- answers ------------------------------------------------------------------------------------------------

void Requests::finish(Ticket ticket, Waiting& waiting, Reply reply) {
  if (reply.verdict == Verdict::other_version && reply.ranges.size() == 1 && !reply.ranges.front().end.empty()) {
    if (const std::optional<RangeView> right = cluster_.locate(reply.ranges.front().end);
        right && right->descriptor->start == reply.ranges.front().end) {
      reply.ranges.push_back(*right->descriptor);
    }
  }
  // A write that returns values has changed nothing, or has taken pessimistic locks, which it may take again.
  const bool has_values = (reply.verdict == Verdict::mismatch && !reply.pairs.empty()) ||
                          (waiting.stage == Stage::proposed && !reply.transactional().rows.empty());
  if (has_values && undelivered_bytes_ > kMostUndeliveredBytes) {
    reply = too_many_replies();
  }
  undelivered_bytes_ += reply.size_bytes();
  waiting.stage = Stage::answered;
  if (answers_.empty()) {
    context_.loop.defer(Callback<>::to<&Requests::deliver>(this));
  }
  answers_.push_back({ticket, std::move(reply)});
}

void Requests::end_early(Ticket ticket, Waiting& waiting, std::string_view when) {
  const bool is_unknown = waiting.stage == Stage::proposed && !QUORATE_INJECTED_BUG(unknown_write_refused);
  const std::string range = "range " + std::to_string(waiting.request.range.value());
  finish(ticket, waiting,
         {.verdict = is_unknown ? Verdict::unknown : Verdict::unavailable,
          .why = std::string(when) + (is_unknown ? ": the write to " + range + " may still take effect"
                                                 : ": " + range + " has not served the request")});
}

void Requests::deliver(std::uint64_t) {
  std::vector<Answer> answers = std::exchange(answers_, {});
  undelivered_bytes_ = 0;
  for (const Answer& answer : answers) {
    if (const auto found = waiting_.find(answer.ticket); found != waiting_.end()) {
      const ReplyTo to = found->second.to;
      release(found);
      to(answer.reply);
    }
  }
  if (answers_.empty()) {
    answers.clear();
    answers_ = std::move(answers);  // for its memory
  }
}

void Requests::release(std::map<Ticket, Waiting>::iterator waiting) {
  bytes_ -= waiting->second.bytes;
  budget_.bytes -= waiting->second.bytes;
  waiting_.erase(waiting);
}

void Requests::abandon(Ticket ticket) {
  if (const auto found = waiting_.find(ticket); found != waiting_.end()) {
    release(found);
  }
}

void Requests::sweep(std::uint64_t) {
  const Duration interval = context_.election_timeout / kSweepsPerElectionTimeout;
  const Instant next = context_.now() + interval;
  unborn_.clear();
  for (auto& [ticket, waiting] : waiting_) {
    if (waiting.stage != Stage::answered && waiting.deadline < next) {
      const LocalRange* range = ranges_.find(waiting.request.range);
      const bool is_leader = range != nullptr && range->is_leader;
      if (is_leader && waiting.stage == Stage::proposed && waiting.term == range->term) {
        continue;
      }
      end_early(ticket, waiting,
                is_leader ? "time-out, the leader is overloaded or has no majority"
                          : "time-out without a leader, a majority of replicas may be down");
    } else if (waiting.stage == Stage::held) {
      place(ticket, waiting);
    }
  }
  if (!waiting_.empty()) {
    timer_.arm_no_later_than(next);
  }
}

void Requests::shut_down() {
  is_stopped_ = true;
  for (auto& [ticket, waiting] : waiting_) {
    if (waiting.stage != Stage::answered) {
      end_early(ticket, waiting, "this node stops");
    }
  }
  deliver(0);
}

}  // namespace quorate::ranges
