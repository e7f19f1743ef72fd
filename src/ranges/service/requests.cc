#include "ranges/service/requests.h"

#include <string>
#include <utility>

#include "base/injected_bug.h"

namespace quorate::ranges {
namespace {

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
      waiting_(context.client_call_options(SIZE_MAX, context.node.options().service.request_budget),
               Table::OnSweep::to<&Requests::on_sweep>(this)) {}

Ticket Requests::submit(Request request, Instant deadline, ReplyTo to, Term term) {
  if (const Status valid = validate(request); !valid) {
    return waiting_.refuse(to, {.verdict = Verdict::invalid, .why = valid.error().text});
  }
  const std::size_t bytes = request.size_bytes() + sizeof(Waiting);
  const auto [ticket, waiting] = waiting_.add({std::move(request), term}, deadline, to, bytes);
  if (waiting != nullptr) {
    place(*waiting);
  }
  return ticket;
}

Requests::Waiting* Requests::find(Ticket ticket, Stage stage) {
  Waiting* waiting = waiting_.find(ticket);
  return waiting != nullptr && waiting->stage == stage ? waiting : nullptr;
}

// ---- to a replica -------------------------------------------------------------------------------------------

void Requests::place(Waiting& waiting) {
  const Request& request = waiting.request;
  // The replicas of a replaced range stay for a while. No heir would get what they accept.
  LocalRange* range = directory_.replaced.contains(request.range) ? nullptr : ranges_.find(request.range);
  if (range == nullptr || !range->is_leader) {
    place_without_leading(waiting, range);
  } else if (request.version < range->descriptor().version && !QUORATE_INJECTED_BUG(version_checked_only_at_proposal)) {
    finish(waiting, {.verdict = Verdict::other_version, .ranges = {range->descriptor()}});
  } else if (!waiting.term.is_none() && waiting.term != range->term) {
    finish(waiting, {.verdict = Verdict::not_leader, .leader = context_.self});
  } else if (!request.is_read()) {
    propose(waiting, *range);
  } else {
    waiting.stage = Stage::reading;
    if (QUORATE_INJECTED_BUG(range_read_without_round)) {
      on_read_ready(*range, waiting.ticket);
    } else {
      range->replica->read(RequestId(waiting.ticket));
    }
  }
}

void Requests::place_without_leading(Waiting& waiting, LocalRange* range) {
  const RangeId id = waiting.request.range;
  if (range == nullptr) {
    const bool may_be_unborn = !directory_.gone.contains(id) && directory_.find(id) == nullptr &&
                               context_.now() - waiting.began < context_.sweep_interval();
    if (may_be_unborn) {
      hold(unborn_, waiting.ticket);
    } else {
      finish(waiting, {.verdict = Verdict::no_replica, .leader = cluster_.leader_of(id)});
    }
    return;
  }
  if (range->replica->status().is_resting) {
    range->replica->read(RequestId(context_.new_ticket()));  // it wakes, and so checks that its leader is one
  }
  if (const NodeId leader = cluster_.leader_of(id); !leader.is_none() && leader != context_.self) {
    finish(waiting, {.verdict = Verdict::not_leader, .leader = leader});
  } else if (!std::exchange(waiting.is_in_range_list, true)) {
    hold(range->held, waiting.ticket);
  }
}

/// Removes the requests that have ended before the list grows.
void Requests::hold(std::vector<Ticket>& list, Ticket ticket) {
  if (list.size() == list.capacity()) {
    std::erase_if(list, [this](Ticket other) { return waiting_.find(other) == nullptr; });
  }
  list.push_back(ticket);
}

void Requests::propose(Waiting& waiting, LocalRange& range) {
  const state::CommandHeader header{.kind = kRequestCommand,
                                    .request = {context_.self, context_.incarnation, waiting.ticket},
                                    .time = context_.clock.wall()};
  const Buffer request = encode_request(waiting.request);
  if (range.replica->propose(RequestId(waiting.ticket), state::encode_command(header, request.view()), NodeId())) {
    waiting.stage = Stage::proposed;
  }
}

void Requests::on_leader_changed(LocalRange& range) {
  std::vector<Ticket> tickets = std::exchange(range.held, {});
  tickets.insert(tickets.end(), unborn_.begin(), unborn_.end());
  unborn_.clear();
  for (const Ticket ticket : tickets) {
    if (Waiting* waiting = waiting_.find(ticket); waiting != nullptr) {
      waiting->is_in_range_list = false;
      if (waiting->stage == Stage::held) {
        place(*waiting);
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
    finish(*waiting, std::move(reply));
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
    place(*waiting);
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
    finish(*waiting, {.verdict = Verdict::no_replica});
    return;
  }
  if (undelivered_bytes() > kMostUndeliveredBytes) {
    finish(*waiting, too_many_replies());
    return;
  }
  waiting->stage = Stage::fetching;
  ++context_.counts.reads;
  Request request{waiting->request.range, waiting->request.version, std::move(waiting->request.operation)};
  reader_.read(range.machine, std::move(request), Callback<Reply&&>::to<&Requests::on_read>(this, ticket));
}

void Requests::on_read(std::uint64_t ticket, Reply&& reply) {
  if (Waiting* waiting = find(ticket, Stage::fetching); waiting != nullptr) {
    finish(*waiting, std::move(reply));
  }
}

// ---- answers ------------------------------------------------------------------------------------------------

void Requests::finish(Waiting& waiting, Reply reply) {
  if (reply.verdict == Verdict::other_version && reply.ranges.size() == 1 && !reply.ranges.front().end.empty()) {
    if (const std::optional<RangeView> right = cluster_.locate(reply.ranges.front().end);
        right && right->descriptor->start == reply.ranges.front().end) {
      reply.ranges.push_back(*right->descriptor);
    }
  }
  // A write that returns values has changed nothing, or has taken pessimistic locks, which it may take again.
  const bool has_values = (reply.verdict == Verdict::mismatch && !reply.pairs.empty()) ||
                          (waiting.stage == Stage::proposed && !reply.transactional().rows.empty());
  if (has_values && undelivered_bytes() > kMostUndeliveredBytes) {
    reply = too_many_replies();
  }
  reply_bytes_ = undelivered_bytes() + reply.size_bytes();
  waiting_.finish(waiting, std::move(reply));
}

void Requests::end_early(Waiting& waiting, std::string_view when) {
  const bool is_unknown = waiting.stage == Stage::proposed && !QUORATE_INJECTED_BUG(unknown_write_refused);
  const std::string range = "range " + std::to_string(waiting.request.range.value());
  finish(waiting, {.verdict = is_unknown ? Verdict::unknown : Verdict::unavailable,
                   .why = std::string(when) + (is_unknown ? ": the write to " + range + " may still take effect"
                                                          : ": " + range + " has not served the request")});
}

void Requests::on_sweep(std::uint64_t, Waiting& waiting, CallStatus status) {
  if (status == CallStatus::stopped) {
    end_early(waiting, "this node stops");
  } else if (status == CallStatus::rejected) {
    finish(waiting, {.verdict = Verdict::busy, .why = "too many requests wait on this node"});
  } else if (status == CallStatus::timed_out) {
    const LocalRange* range = ranges_.find(waiting.request.range);
    if (range == nullptr || !range->is_leader) {
      end_early(waiting, "time-out without a leader, a majority of replicas may be down");
    } else if (waiting.stage != Stage::proposed || waiting.term != range->term) {
      end_early(waiting, "time-out, the leader is overloaded or has no majority");
    }
  } else if (waiting.stage == Stage::held) {
    place(waiting);
  }
}

}  // namespace quorate::ranges
