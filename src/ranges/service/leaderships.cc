#include "ranges/service/leaderships.h"

#include <algorithm>
#include <vector>

#include "base/match.h"
#include "ranges/mvcc/keys.h"
#include "ranges/service/move.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kLooksPerSlice = 256;
constexpr std::size_t kMostMeasuring = 2;
constexpr int kLooksAtMovePerElectionTimeout = 100;
constexpr int kLooksAtVotersPerElectionTimeout = 4;
constexpr int kElectionTimeoutsOfAStep = 5;
/// A learner that lacks at most so many committed entries has caught up.
constexpr std::uint64_t kEntriesOfCaughtUp = 256;

ByteView first_key_of_transaction(const mvcc::Operation& operation) {
  if (const auto* scan = std::get_if<mvcc::Scan>(&operation)) {
    return scan->is_backward ? scan->to.view() : scan->from.view();
  }
  const std::vector<ByteView> keys = mvcc::keys_of(operation);
  return keys.empty() ? ByteView() : keys.front();
}

/// The user's key, not encoded.
ByteView first_key_of(const Operation& operation) {
  return std::visit(Match{[](const Get& one) { return one.keys.empty() ? ByteView() : one.keys.front().view(); },
                          [](const Put& one) { return one.pairs.empty() ? ByteView() : one.pairs.front().key.view(); },
                          [](const Erase& one) { return one.keys.empty() ? ByteView() : one.keys.front().view(); },
                          [](const CompareAndSwap& one) { return one.pair.key.view(); },
                          [](const Scan& one) { return one.is_backward ? one.to.view() : one.from.view(); },
                          [](const mvcc::Operation& one) { return first_key_of_transaction(one); },
                          [](const auto&) { return ByteView(); }},
                    operation);
}

}  // namespace

Leaderships::Leaderships(Context& context, Helpers helpers)
    : context_(context),
      helpers_(helpers),
      timer_(context, Callback<>::to<&Leaderships::look_at_due>(this)),
      node_timer_(context, Callback<>::to<&Leaderships::look_for_returned_nodes>(this)) {}

Leaderships::Led* Leaderships::find(RangeId range) {
  const auto found = led_.find(range);
  return found == led_.end() ? nullptr : &found->second;
}

// ---- events -------------------------------------------------------------------------------------------------

void Leaderships::on_changed(LocalRange& range) {
  const Instant now = context_.now();
  Led* led = find(range.id);
  if (range.is_leader) {
    if (led == nullptr) {
      ++context_.counts.elections;
      const RangeView before = helpers_.cluster.view_of(range.descriptor());
      Led fresh{
          .range = &range, .load = Load(now, before.load), .pending = PendingVoters(before.pending), .used_at = now};
      led = &led_.emplace(range.id, std::move(fresh)).first->second;
    }
    look_at(*led, now);
  } else if (led != nullptr) {
    due_.erase({led->due.value_or(now), range.id});
    led_.erase(range.id);
    helpers_.cluster.publish(RangeNews{.range = range.id});
  }
  context_.counts.leaders = led_.size();
}

void Leaderships::on_executed(const LocalRange& range) {
  if (Led* led = find(range.id); led != nullptr) {
    const bool is_urgent = !led->is_measuring && has_outgrown(range.state());
    look_at(*led, context_.now() + (is_urgent ? Duration() : context_.election_timeout));
  }
}

void Leaderships::on_request(const Request& request) {
  if (Led* led = find(request.range);
      led != nullptr && led->load.count(context_.now(), first_key_of(request.operation).substr(0, kMaxKeyBytes))) {
    look_at(*led, led->load.period_began() + context_.election_timeout);
  }
}

void Leaderships::carry_out(const Step& step) {
  Led* led = find(step.range);
  if (led == nullptr || context_.is_stopping) {
    return;
  }
  switch (step.kind) {
    case Step::Kind::move:
      led->move = step;
      led->move_until = context_.now() + kElectionTimeoutsOfAStep * context_.election_timeout;
      look_at(*led, context_.now());
      break;
    case Step::Kind::lead:
      if (step.leader != context_.self && led->range->descriptor().has_voter(step.leader)) {
        ++context_.counts.transfers;
        led->range->replica->transfer_leadership(step.leader);
      }
      break;
    case Step::Kind::merge: reserve(*led->range, step.source); break;
  }
}

void Leaderships::begin_to_stop() {
  for (auto& [id, led] : led_) {
    look_at(led, context_.now());
  }
}

bool Leaderships::leads_others() const {
  return std::ranges::any_of(led_, [this](const auto& led) {
    return std::ranges::any_of(led.second.range->descriptor().voters, [this](NodeId voter) {
      return voter != context_.self && helpers_.directory.is_linked(voter);
    });
  });
}

// ---- looking at a range -------------------------------------------------------------------------------------

void Leaderships::look_at(Led& led, Instant time) {
  if (led.due && *led.due <= time) {
    return;
  }
  due_.erase({led.due.value_or(time), led.range->id});
  due_.emplace(time, led.range->id);
  led.due = time;
  timer_.fire_at(time);
}

void Leaderships::look_at_due(std::uint64_t) {
  for (std::size_t done = 0; done < kLooksPerSlice && !due_.empty() && due_.begin()->first <= context_.now(); ++done) {
    Led& led = *find(due_.extract(due_.begin()).value().second);
    led.due.reset();
    look(led);
  }
  if (!due_.empty()) {
    timer_.fire_at(due_.begin()->first);
  }
}

void Leaderships::look(Led& led) {
  if (context_.is_stopping) {
    led.range->replica->transfer_leadership(NodeId());
    look_at(led, context_.now() + context_.election_timeout);
    return;
  }
  if (led.range->state().is_blank()) {
    return;
  }
  look_at_load(led);
  look_at_size(led);
  look_at_move(led);
  look_at_merge(led);
  look_at_voters(led);
  tell(led);
}

void Leaderships::look_at_load(Led& led) {
  const Instant now = context_.now();
  const Descriptor& range = led.range->descriptor();
  const std::uint32_t hot = context_.options.split_load;
  if (std::exchange(led.version, range.version) != range.version) {
    led.used_at = now;  // the parts of a split do not merge at once
  }
  if (!led.load.is_idle() && now >= led.load.period_began() + context_.election_timeout) {
    led.load.end_period(now, hot);
    if (led.load.per_second() > (hot == 0 ? context_.options.placement.hot_load : hot) / 16) {
      led.used_at = now;
    }
    std::optional<std::string> key = led.load.take_split_key();
    if (key && kind_of(range.id) == KeySpaceKind::transactional) {
      key = mvcc::encode_bound(ByteView(*key).substr(0, mvcc::kMaxUserKeyBytes));
    }
    if (key && *key > range.start && range.contains(*key)) {
      context_.trace("ranges.split_by_load", range.id, led.load.per_second());
      helpers_.splitter.split(range, {Buffer::copy_of(*key)}, /*is_by_hand=*/false);
    }
  }
  if (!led.load.is_idle()) {
    look_at(led, led.load.period_began() + context_.election_timeout);
  }
}

void Leaderships::look_at_voters(Led& led) {
  const group::Replica& replica = *led.range->replica;
  const Duration timeout = context_.election_timeout;
  for (const NodeId voter : led.pending.update(context_.now(), timeout, replica.status(), replica.progress())) {
    const bool is_pending = std::ranges::count(led.pending.voters(), voter) != 0;
    if (is_pending && !replica.linked_since(voter)) {
      awaiting_node_[voter].insert(led.range->id);
      node_timer_.fire_after(timeout / kLooksAtVotersPerElectionTimeout);
    } else {
      look_at(led, context_.now() + (is_pending ? timeout / kLooksAtVotersPerElectionTimeout : timeout));
    }
  }
}

void Leaderships::look_for_returned_nodes(std::uint64_t) {
  const consensus::Membership members = context_.node.roster().members().status().membership;
  std::erase_if(awaiting_node_, [&](const auto& one) {
    if (members.contains(one.first) && !helpers_.directory.is_linked(one.first)) {
      node_timer_.fire_after(context_.election_timeout / kLooksAtVotersPerElectionTimeout);
      return false;
    }
    for (const RangeId range : one.second) {
      if (Led* led = members.contains(one.first) ? find(range) : nullptr) {
        look_at(*led, context_.now());
      }
    }
    return true;
  });
}

void Leaderships::tell(Led& led) {
  const RangeState& state = led.range->state();
  const Instant quiet_at = led.used_at + context_.options.quiet_after;
  if (context_.now() < quiet_at) {
    look_at(led, quiet_at);
  }
  helpers_.cluster.publish(
      RangeNews{.range = led.range->id,
                .term = led.range->term,
                .size_bytes = state.size_bytes,
                .load = led.load.per_second(),
                .is_quiet = context_.now() >= quiet_at && state.changed_bytes <= state.size_bytes / 8,
                .is_merging = state.merge.has_value(),
                .has_committed = led.range->replica->committed() > LogIndex(1),
                .pending = led.pending.voters()});
}

// ---- size ---------------------------------------------------------------------------------------------------

/// A put does not know whether it replaces a value. So only a scan finds the size, and it must not come too often.
bool Leaderships::has_outgrown(const RangeState& state) const {
  const std::uint64_t most = context_.options.placement.range_max_bytes;
  return state.size_bytes > most && state.changed_bytes > most / 8;
}

void Leaderships::look_at_size(Led& led) {
  const RangeState& state = led.range->state();
  const Instant now = context_.now();
  if (led.is_measuring || state.is_sealed()) {
    return;
  }
  if (std::exchange(led.changed_bytes, state.changed_bytes) != state.changed_bytes) {
    led.changed_at = now;
  }
  const std::uint64_t most = context_.options.placement.range_max_bytes;
  const Instant after_pause = led.changed_at + context_.options.measure_after;
  const Instant never = Instant::max();
  Instant due = has_outgrown(state) ? now : never;
  if (state.changed_bytes > state.size_bytes / 8) {
    due = std::min(due, after_pause);
  }
  if (state.changed_bytes > std::max(most / 4, state.size_bytes / 2)) {  // also if the writes never pause
    due = std::min(due, led.rescan_after);
  }
  if (state.size_bytes > most && !(led.is_one_key && state.changed_bytes == 0)) {  // its last split has failed
    due = std::min(due, std::max(after_pause, led.rescan_after));
  }
  if (state.next_expiry_s != 0) {
    constexpr std::int64_t kLongestWaitS = 86'400;
    const std::int64_t left_s = state.next_expiry_s - context_.clock.wall().unix_ms / 1000;
    const Duration left = left_s <= 0 ? Duration() : std::chrono::seconds(std::min(left_s + 1, kLongestWaitS));
    due = std::min(due, std::max(now + left, led.rescan_after));
  }
  if (due <= now) {
    led.is_measuring = true;
    to_measure_.push_back(led.range->id);
    measure_next();
  } else if (due != never) {
    look_at(led, due);
  }
}

void Leaderships::measure_next() {
  while (measuring_ < kMostMeasuring && !to_measure_.empty() && !context_.is_closed) {
    const RangeId id = to_measure_.front();
    to_measure_.pop_front();
    if (const Led* led = find(id); led != nullptr && led->is_measuring) {
      ++measuring_;
      helpers_.reader.measure(led->range->machine, context_.options.placement.range_max_bytes / 2,
                              Callback<Result<Measurement>>::to<&Leaderships::on_measurement>(this, id.value()));
    }
  }
}

void Leaderships::on_measurement(std::uint64_t range, Result<Measurement> measurement) {
  --measuring_;
  measure_next();
  Led* led = find(RangeId(range));
  if (led == nullptr || context_.is_closed) {
    return;
  }
  const Descriptor& descriptor = led->range->descriptor();
  if (!measurement || measurement->version != descriptor.version) {
    on_measured(range, {.verdict = Verdict::other_version});
    return;
  }
  const Measured& measured = measurement->measured;
  const bool has_more_expired = measured.next_expiry_s != 0 && !measured.expired.empty() &&
                                measured.next_expiry_s <= context_.clock.wall().unix_ms / 1000;
  const bool will_split =
      measured.size_bytes > context_.options.placement.range_max_bytes && !measurement->split_keys.empty();
  led->is_one_key = kind_of(descriptor.id) == KeySpaceKind::transactional && measurement->split_keys.empty();
  const Duration pause = has_more_expired || will_split ? context_.options.measure_after : context_.options.quiet_after;
  led->rescan_after = context_.now() + pause;
  if (will_split) {
    context_.trace("ranges.split_by_size", descriptor.id, measured.size_bytes);
    helpers_.splitter.split(descriptor, std::move(measurement->split_keys), /*is_by_hand=*/false);
  }
  helpers_.requests.submit({descriptor.id, descriptor.version, std::move(measurement->measured)}, Instant::max(),
                           ReplyTo::to<&Leaderships::on_measured>(this, range));
}

void Leaderships::on_measured(std::uint64_t range, const Reply& reply) {
  if (Led* led = find(RangeId(range)); led != nullptr) {
    led->is_measuring = false;
    look_at(*led, context_.now() + (reply.verdict == Verdict::done ? Duration() : context_.election_timeout / 10));
  }
}

// ---- steps --------------------------------------------------------------------------------------------------

void Leaderships::look_at_move(Led& led) {
  if (!led.move || context_.now() >= led.move_until) {
    led.move.reset();
    return;
  }
  group::Replica& replica = *led.range->replica;
  MoveFacts facts{.self = context_.self, .status = replica.status()};
  for (const consensus::MemberProgress& member : replica.progress()) {
    if (!member.match.is_none() && member.match.value() + kEntriesOfCaughtUp >= facts.status.commit.value() &&
        member.match >= led.range->descriptor().members_index && !member.is_in_repair &&
        replica.linked_since(member.node)) {
      facts.ready.push_back(member.node);
    }
  }
  const RangeEntry* listed = helpers_.directory.directory().find(led.range->id);
  facts.is_reported = listed != nullptr && listed->descriptor.learners == facts.status.membership.learners &&
                      !led.range->descriptor().is_later_than(listed->descriptor);
  Duration pause = context_.election_timeout / kLooksAtMovePerElectionTimeout;
  MoveStage stage = next_stage(facts, led.move->voters);
  std::visit(Match{[](MoveWaits) {}, [&](MoveIsDone) { led.move.reset(); },
                   [&](consensus::Membership& next) {
                     if (next.voters == led.move->voters && next.voters != facts.status.membership.voters) {
                       ++context_.counts.moves;
                     }
                     replica.reconfigure(RequestId(context_.new_ticket()), std::move(next), {});
                     pause = context_.election_timeout / 10;
                   },
                   [&](NodeId successor) {
                     replica.transfer_leadership(successor);
                     pause = context_.election_timeout;
                   }},
             stage);
  if (led.move) {
    look_at(led, context_.now() + pause);
  }
}

void Leaderships::reserve(const LocalRange& target, RangeId source) {
  const RangeEntry* entry = helpers_.directory.directory().find(source);
  if (entry == nullptr || target.state().merge) {
    return;
  }
  const Descriptor& left = target.descriptor();
  const Descriptor& right = *helpers_.cluster.view_of(entry->descriptor).descriptor;
  helpers_.requests.submit(
      {left.id, left.version, Reserve{{left.id, left.version, right.id, right.version, right.start, right.end}}},
      Instant::max(), ReplyTo::to<&Leaderships::ignore>(this));
}

void Leaderships::look_at_merge(Led& led) {
  const RangeState& state = led.range->state();
  if (led.merger != nullptr && led.merger->merge() != state.merge) {
    context_.counts.merges += state.descriptor.contains(led.merger->merge().source_start) ? 1U : 0U;
    led.merger.reset();
  }
  const Directory& directory = helpers_.directory.directory();
  if (state.is_reserved() && led.merger == nullptr) {
    led.merger = std::make_unique<Merger>(context_, directory, helpers_.requests, helpers_.calls, *led.range);
  }
  if (!state.is_sealed()) {
    return;
  }
  if (directory.replaced.contains(state.merge->target)) {  // nobody will absorb it, and a seal is for ever
    helpers_.directory.execute(Replace{state.descriptor, context_.self},
                               service::AnswerTo::to<&Leaderships::ignore_answer>(this));
  }
  look_at(led, context_.now() + context_.election_timeout);
}

}  // namespace quorate::ranges
