#include "ranges/service/request_handler.h"

#include <string>
#include <utility>

#include "ranges/service/key_space_extension.h"
#include "ranges/service/policy/key_expiry.h"
#include "ranges/service/policy/write_budget.h"

namespace quorate::ranges {
namespace {

/// Bounds the memory of buffered replies: a small request can have a reply of megabytes, and replies are not delivered
/// until the end of the loop iteration.
constexpr std::size_t kMaxUndeliveredBytes = 32U << 20;

Reply too_many_replies() {
  return {.code = ReplyCode::busy, .reason = "too many large replies are pending on this node"};
}

Reply no_space_for(RangeId range, group::Resource resource) {
  return {.code = ReplyCode::no_space,
          .reason = "the members of range " + std::to_string(range.value()) + " have no space: the " +
                    std::string(group::shortage_text(resource))};
}

bool may_serve_as_follower(const Request& request, const LocalRange& range) {
  const ReadFrom from = request.read.from;
  if (from == ReadFrom::leader || !request.is_read()) {
    return false;
  }
  if (range.state().is_uninitialized() || range.is_outdated) {
    return false;
  }
  return from == ReadFrom::applied_state || !range.leader.is_none();
}

}  // namespace

RequestHandler::RequestHandler(Context& context, const RangeTable& range_table, const LocalRanges& ranges,
                               const ClusterView& cluster, RangeReader& reader)
    : context_(context),
      range_table_(range_table),
      ranges_(ranges),
      cluster_(cluster),
      reader_(reader),
      waiting_(context.client_call_options(SIZE_MAX, context.node.options().service.request_budget),
               Table::OnSweep::to<&RequestHandler::on_sweep>(this)) {}

Ticket RequestHandler::submit(Request request, Instant deadline, ReplyCallback to, Term term) {
  if (const Status valid = validate(request); !valid) {
    reply_bytes_ = undelivered_bytes();
    return waiting_.refuse(to, {.code = ReplyCode::invalid, .reason = valid.error().text});
  }
  const std::size_t bytes = request.size_bytes() + sizeof(Waiting);
  const auto [ticket, waiting] = waiting_.add({std::move(request), term}, deadline, to, bytes);
  if (waiting != nullptr) {
    place(*waiting);
  }
  return ticket;
}

Ticket RequestHandler::read_slice(std::uint64_t view, Instant deadline, ReplyCallback to) {
  const auto [ticket, waiting] = waiting_.add({.stage = Stage::fetching}, deadline, to, sizeof(Waiting));
  if (waiting != nullptr) {
    reader_.read_slice(view, Callback<Reply&&>::to<&RequestHandler::on_read>(this, ticket));
  }
  return ticket;
}

RequestHandler::Waiting* RequestHandler::find(Ticket ticket, Stage stage) {
  Waiting* waiting = waiting_.find(ticket);
  return waiting != nullptr && waiting->stage == stage ? waiting : nullptr;
}

// ---- to a replica -------------------------------------------------------------------------------------------

void RequestHandler::place(Waiting& waiting) {
  const Request& request = waiting.request;
  LocalRange* range = ranges_.find(request.range);
  if (range != nullptr && may_serve_as_follower(request, *range)) {
    begin_read(waiting, *range);
  } else if (range == nullptr || !range->is_leader) {
    place_without_leading(waiting, range);
  } else if (request.version < range->descriptor().version) {
    finish(waiting, {.code = ReplyCode::version_mismatch, .ranges = {range->descriptor()}});
  } else if (!waiting.term.is_none() && waiting.term != range->term) {
    finish(waiting, {.code = ReplyCode::not_leader, .leader = context_.self});
  } else if (!request.is_read()) {
    propose(waiting, *range);
  } else {
    begin_read(waiting, *range);
  }
}

void RequestHandler::begin_read(Waiting& waiting, LocalRange& range) {
  waiting.stage = Stage::reading;
  if (waiting.request.read.from == ReadFrom::applied_state) {
    on_read_ready(range, waiting.ticket);
  } else {
    range.replica->read(RequestId(waiting.ticket));
  }
}

void RequestHandler::place_without_leading(Waiting& waiting, LocalRange* range) {
  const RangeId id = waiting.request.range;
  if (range == nullptr || range_table_.gone.contains(id)) {
    const bool may_await_split = !range_table_.gone.contains(id) && range_table_.find(id) == nullptr &&
                                 context_.now() - waiting.began < context_.sweep_interval();
    if (may_await_split) {
      hold(awaiting_split_, waiting.ticket);
    } else {
      finish(waiting, {.code = ReplyCode::no_replica, .leader = cluster_.leader_of(id)});
    }
    return;
  }
  if (range->replica->status().is_quiesced) {
    range->replica->read(RequestId(context_.new_ticket()));  // wakes the replica, which then verifies its leader
  }
  if (const NodeId leader = cluster_.leader_of(id); !leader.is_none() && leader != context_.self) {
    finish(waiting, {.code = ReplyCode::not_leader, .leader = leader});
  } else if (!std::exchange(waiting.is_in_range_list, true)) {
    hold(range->held, waiting.ticket);
  }
}

/// Appends `ticket` to `list`. If the list would have to reallocate, first drops its completed requests.
void RequestHandler::hold(std::vector<Ticket>& list, Ticket ticket) {
  if (list.size() == list.capacity()) {
    std::erase_if(list, [this](Ticket other) { return waiting_.find(other) == nullptr; });
  }
  list.push_back(ticket);
}

bool RequestHandler::admit(Waiting& waiting, group::Replica& replica) {
  const Request& write = waiting.request;
  const std::uint64_t limit =
      budget_limits(write, context_.options.max_command_bytes, replica.min_free_disk_bytes()).bytes();
  waiting.budget_bytes = std::min(waiting.budget_bytes != 0 ? waiting.budget_bytes : first_budget_bytes(write), limit);
  while (!reservations_.empty() && reservations_.begin()->second.expires < context_.now()) {
    release(reservations_.begin()->first);
  }
  constexpr std::uint64_t kMaxOvertakingBytes = 256U << 10;
  const bool must_queue = reserved_bytes_ > 0 && waiting.budget_bytes > kMaxOvertakingBytes && !unreserved_.empty() &&
                          *unreserved_.begin() < waiting.ticket;
  if (must_queue || !may_reserve(waiting.budget_bytes, reserved_bytes_, limit)) {
    unreserved_.insert(waiting.ticket);
    return false;
  }
  if (!replica.has_pressure()) {
    return true;
  }
  constexpr std::uint64_t kSmallWriteBytes = 2 * kMaxKeyBytes + 2;  // any EraseRange, but no write with a budget
  const std::uint64_t bytes = write.size_bytes() + waiting.budget_bytes;
  group::WriteKind kind = group::WriteKind::growth;
  if (!write.adds_data()) {
    if (bytes <= kSmallWriteBytes) {
      return true;
    }
    kind = is_essential(write) ? group::WriteKind::essential_rewrite : group::WriteKind::rewrite;
  }
  const group::Admitted admitted = replica.admit_write(kind, bytes);
  if (!admitted && kind != group::WriteKind::essential_rewrite) {
    finish(waiting, no_space_for(write.range, admitted.error().resource));
  }
  return admitted.has_value();
}

void RequestHandler::release(Ticket ticket) {
  if (const auto released = reservations_.extract(ticket)) {
    reserved_bytes_ -= released.mapped().bytes;
  }
}

void RequestHandler::place_unreserved() {
  while (!unreserved_.empty()) {
    const Ticket ticket = unreserved_.extract(unreserved_.begin()).value();
    if (Waiting* const waiting = find(ticket, Stage::held)) {
      place(*waiting);
    }
    if (unreserved_.contains(ticket)) {
      return;
    }
  }
}

void RequestHandler::propose(Waiting& waiting, LocalRange& range) {
  const std::optional<WallTime> time = command_time(waiting.request.operation, context_.clock.majority_time());
  if (!time || !admit(waiting, *range.replica)) {
    return;  // the next sweep tries again, unless the write was refused
  }
  const Cost budget{.work = UINT64_MAX, .bytes = waiting.budget_bytes};
  const group::CommandHeader header{.kind = kRequestCommand,
                                    .request = {context_.self, context_.incarnation, waiting.ticket},
                                    .time = *time,
                                    .decided = budget.bytes == 0 ? 0 : PackedBudget::pack(budget)};
  const Buffer request = encode_request(waiting.request);
  if (range.replica->propose(RequestId(waiting.ticket), group::encode_command(header, request.view()), NodeId())) {
    waiting.stage = Stage::proposed;
    if (budget.bytes != 0) {
      reservations_[waiting.ticket] = {budget.bytes, context_.now() + context_.request_timeout};
      reserved_bytes_ += budget.bytes;
    }
    if (context_.extension != nullptr) {
      context_.extension->on_proposed(range);
    }
  }
}

void RequestHandler::on_leader_changed(LocalRange& range) {
  std::vector<Ticket> tickets = std::exchange(range.held, {});
  tickets.insert(tickets.end(), awaiting_split_.begin(), awaiting_split_.end());
  awaiting_split_.clear();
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

void RequestHandler::on_command_applied(const group::RequestOrigin& origin, Reply reply) {
  if (origin.origin != context_.self || origin.incarnation != context_.incarnation) {
    return;
  }
  release(origin.number);
  place_unreserved();
  Waiting* const waiting = find(origin.number, Stage::proposed);
  if (waiting == nullptr) {
    return;
  }
  const LocalRange* range =
      reply.exceeds_budget && waiting->budget_bytes != 0 ? ranges_.find(waiting->request.range) : nullptr;
  if (range != nullptr) {
    const BudgetLimits limits =
        budget_limits(waiting->request, context_.options.max_command_bytes, range->replica->min_free_disk_bytes());
    if (waiting->budget_bytes < limits.bytes()) {
      waiting->budget_bytes *= kBudgetGrowthFactor;
      waiting->stage = Stage::held;
      place(*waiting);
      return;
    }
    reply = waiting->budget_bytes < limits.memory_bytes ? no_space_for(range->id, group::Resource::disk) : reply;
  }
  ++context_.counts.writes;
  finish(*waiting, std::move(reply));
}

/// Holds a request that the consensus core has dropped until there is a new leader, or until the next periodic sweep.
/// An immediate retry would be dropped again, for example during a leadership transfer.
void RequestHandler::on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome) {
  release(ticket);
  const bool is_never = outcome == consensus::Dropped::Outcome::never;
  Waiting* waiting = is_never ? find(ticket, Stage::proposed) : nullptr;
  waiting = waiting != nullptr ? waiting : find(ticket, Stage::reading);
  if (waiting == nullptr) {
    return;
  }
  waiting->stage = Stage::held;
  waiting->request.read.from = ReadFrom::leader;
  LocalRange* range = ranges_.find(waiting->request.range);
  if (range == nullptr || !range->is_leader) {
    place(*waiting);
  } else if (!std::exchange(waiting->is_in_range_list, true)) {
    range->held.push_back(ticket);
  }
}

void RequestHandler::on_read_ready(LocalRange& range, Ticket ticket) {
  Waiting* waiting = find(ticket, Stage::reading);
  if (waiting == nullptr) {
    return;
  }
  if (range.replica == nullptr) {
    finish(*waiting, {.code = ReplyCode::no_replica});
    return;
  }
  // LocalRange::term is not enough: a follower gets no event if its leader is elected again.
  if (!waiting->term.is_none() && waiting->term != range.replica->status().term) {
    finish(*waiting, {.code = ReplyCode::not_leader, .leader = range.leader});
    return;
  }
  if (undelivered_bytes() > kMaxUndeliveredBytes) {
    finish(*waiting, too_many_replies());
    return;
  }
  waiting->stage = Stage::fetching;
  ++context_.counts.reads;
  Request request{waiting->request.range, waiting->request.version, std::move(waiting->request.operation),
                  waiting->request.read};
  reader_.read(range.state_machine, std::move(request), Callback<Reply&&>::to<&RequestHandler::on_read>(this, ticket));
}

void RequestHandler::on_read(std::uint64_t ticket, Reply&& reply) {
  if (Waiting* waiting = find(ticket, Stage::fetching); waiting != nullptr) {
    finish(*waiting, std::move(reply));
  } else {
    reader_.end_view(reply.view);
  }
}

// ---- responses----------------------------------------------------------------------------------------------

void RequestHandler::finish(Waiting& waiting, Reply reply) {
  if (reply.code == ReplyCode::version_mismatch && reply.ranges.size() == 1 && !reply.ranges.front().end.empty()) {
    if (const std::optional<RangeView> right = cluster_.locate(reply.ranges.front().end);
        right && right->descriptor->start == reply.ranges.front().end) {
      reply.ranges.push_back(*right->descriptor);
    }
  }
  // If too many reply bytes are undelivered, a write's reply that carries values is replaced with `busy`. The client
  // can safely retry: such a write has either changed nothing, or has taken pessimistic locks, which a retry may take
  // again.
  const bool has_values = (reply.code == ReplyCode::mismatch && !reply.pairs.empty()) ||
                          (waiting.stage == Stage::proposed && !reply.transactional().rows.empty());
  if (has_values && undelivered_bytes() > kMaxUndeliveredBytes) {
    reply = too_many_replies();
  }
  reply_bytes_ = undelivered_bytes() + reply.size_bytes();
  waiting_.finish(waiting, std::move(reply));
}

void RequestHandler::end_early(Waiting& waiting, std::string_view when) {
  const bool is_unknown = waiting.stage == Stage::proposed;
  const std::string range = "range " + std::to_string(waiting.request.range.value());
  finish(waiting, {.code = is_unknown ? ReplyCode::unknown : ReplyCode::unavailable,
                   .reason = std::string(when) + (is_unknown ? ": the write to " + range + " may still take effect"
                                                             : ": " + range + " has not served the request")});
}

void RequestHandler::on_sweep(std::uint64_t, Waiting& waiting, CallStatus status) {
  if (status == CallStatus::stopped) {
    end_early(waiting, "this node is stopping");
  } else if (status == CallStatus::rejected) {
    finish(waiting, {.code = ReplyCode::busy, .reason = "too many requests are pending on this node"});
  } else if (status == CallStatus::timed_out) {
    const LocalRange* range = ranges_.find(waiting.request.range);
    if (range == nullptr || !range->is_leader) {
      end_early(waiting, "timed out without a leader; a majority of replicas may be down");
    } else if (waiting.stage != Stage::proposed || waiting.term != range->term) {
      end_early(waiting, "timed out; the leader is overloaded or has no majority");
    }
  } else if (waiting.stage == Stage::held) {
    place(waiting);
  }
}

}  // namespace quorate::ranges
