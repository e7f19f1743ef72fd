#include "ranges/service/leader_task_scheduler.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kChecksPerSlice = 256;
constexpr int kVoterChecksPerElectionTimeout = 4;

}  // namespace

LeaderTaskScheduler::LeaderTaskScheduler(Context& context, Dependencies dependencies)
    : context_(context),
      dependencies_(dependencies),
      scanner_(context, dependencies.reader, dependencies.requests, dependencies.splitter,
               Callback<RangeId, Instant>::to<&LeaderTaskScheduler::on_scanned>(this)),
      steps_(context, dependencies.range_table, dependencies.cluster, dependencies.requests, dependencies.router,
             dependencies.approvals),
      timer_(context.loop, Callback<>::to<&LeaderTaskScheduler::run_due_checks>(this)),
      node_timer_(context.loop, Callback<>::to<&LeaderTaskScheduler::check_reconnected_nodes>(this)) {}

LeaderTaskScheduler::LedRange* LeaderTaskScheduler::find(RangeId range) {
  const auto found = led_.find(range);
  return found == led_.end() ? nullptr : &found->second;
}

// ---- events -------------------------------------------------------------------------------------------------

void LeaderTaskScheduler::on_changed(LocalRange& range) {
  const Instant now = context_.now();
  LedRange* led = find(range.id);
  if (range.is_leader) {
    if (led == nullptr) {
      ++context_.counts.elections;
      const RangeView before = dependencies_.cluster.view_of(range.descriptor());
      LedRange fresh{.range = &range,
                     .load = RangeLoad(now, before.load, before.sustained_load),
                     .pending = PendingVoters(before.pending),
                     .used_at = now};
      led = &led_.emplace(range.id, std::move(fresh)).first->second;
      scanner_.add(range);
    }
    schedule_check(*led, now);
  } else if (led != nullptr) {
    due_.erase({led->due, range.id});
    led_.erase(range.id);
    scanner_.remove(range.id);
    steps_.cancel(range.id);
    dependencies_.cluster.publish(RangeHeartbeat{.range = range.id});
  }
  context_.counts.leaders = led_.size();
}

void LeaderTaskScheduler::on_command_applied(const LocalRange& range) {
  if (LedRange* led = find(range.id); led != nullptr) {
    schedule_check(*led, context_.now() + (scanner_.is_urgent(range) ? Duration() : context_.election_timeout));
  }
}

void LeaderTaskScheduler::on_request(const Request& request) {
  if (LedRange* led = find(request.range);
      led != nullptr && led->load.count(context_.now(), load_key_of(request.operation))) {
    schedule_check(*led, led->load.period_began() + context_.election_timeout);
  }
}

void LeaderTaskScheduler::execute_step(const Step& step) {
  LedRange* led = find(step.range);
  if (led == nullptr || context_.is_stopping) {
    return;
  }
  steps_.begin(*led->range, step);
  if (step.kind == Step::Kind::move) {
    schedule_check(*led, context_.now());
  }
}

void LeaderTaskScheduler::on_scanned(std::uint64_t, RangeId range, Instant next_check) {
  schedule_check(led_.at(range), next_check);
}

void LeaderTaskScheduler::begin_graceful_stop() {
  for (auto& [id, led] : led_) {
    schedule_check(led, context_.now());
  }
}

bool LeaderTaskScheduler::leads_others() const {
  return std::ranges::any_of(led_, [this](const auto& led) {
    return std::ranges::any_of(led.second.range->descriptor().voters, [this](NodeId voter) {
      return voter != context_.self && dependencies_.range_table.is_linked(voter);
    });
  });
}

// ---- checking a range ---------------------------------------------------------------------------------------

void LeaderTaskScheduler::schedule_check(LedRange& led, Instant time) {
  if (led.due <= time) {
    return;
  }
  due_.erase({led.due, led.range->id});
  due_.emplace(time, led.range->id);
  led.due = time;
  timer_.arm_no_later_than(time);
}

void LeaderTaskScheduler::run_due_checks(std::uint64_t) {
  for (std::size_t done = 0; done < kChecksPerSlice && !due_.empty() && due_.begin()->first <= context_.now(); ++done) {
    LedRange& led = *find(due_.extract(due_.begin()).value().second);
    led.due = Instant::max();
    check_range(led);
  }
  if (!due_.empty()) {
    timer_.arm_no_later_than(due_.begin()->first);
  }
}

void LeaderTaskScheduler::check_range(LedRange& led) {
  if (context_.is_stopping) {
    led.range->replica->transfer_leadership(NodeId());
    schedule_check(led, context_.now() + context_.election_timeout);
    return;
  }
  if (led.range->state().is_uninitialized()) {
    return;
  }
  update_load(led);
  schedule_check(led, scanner_.check(led.range->id));
  schedule_check(led, steps_.advance_move(*led.range));
  schedule_check(led, steps_.advance_merge(*led.range));
  update_pending_voters(led);
  send_heartbeat(led);
}

void LeaderTaskScheduler::update_load(LedRange& led) {
  const Instant now = context_.now();
  const Descriptor& range = led.range->descriptor();
  const std::uint32_t hot = context_.options.split_load;
  if (std::exchange(led.version, range.version) != range.version) {
    led.used_at = now;  // keeps the parts of a split from being merged again right away
  }
  if (!led.load.is_idle() && now >= led.load.period_began() + context_.election_timeout) {
    led.load.end_period(now, hot);
    if (led.load.per_second() > (hot == 0 ? context_.options.placement.hot_load : hot) / 16) {
      led.used_at = now;
    }
    if (const std::optional<std::string> key = led.load.take_split_key(range)) {
      context_.trace("ranges.split_by_load", range.id, led.load.per_second());
      dependencies_.splitter.split(range, {Buffer::copy_of(*key)}, /*is_manual=*/false);
    }
  }
  if (!led.load.is_idle()) {
    schedule_check(led, led.load.period_began() + context_.election_timeout);
  }
}

void LeaderTaskScheduler::update_pending_voters(LedRange& led) {
  const group::Replica& replica = *led.range->replica;
  const Duration timeout = context_.election_timeout;
  for (const NodeId voter : led.pending.update(context_.now(), timeout, replica.status(), replica.progress())) {
    const bool is_pending = std::ranges::count(led.pending.voters(), voter) != 0;
    if (is_pending && !replica.linked_since(voter)) {
      awaiting_node_[voter].insert(led.range->id);
      node_timer_.arm_no_later_than(context_.now() + timeout / kVoterChecksPerElectionTimeout);
    } else {
      schedule_check(led, context_.now() + (is_pending ? timeout / kVoterChecksPerElectionTimeout : timeout));
    }
  }
}

void LeaderTaskScheduler::check_reconnected_nodes(std::uint64_t) {
  const consensus::Membership members = context_.node.member_sync().members().status().membership;
  std::erase_if(awaiting_node_, [&](const auto& one) {
    if (members.contains(one.first) && !dependencies_.range_table.is_linked(one.first)) {
      node_timer_.arm_no_later_than(context_.now() + context_.election_timeout / kVoterChecksPerElectionTimeout);
      return false;
    }
    for (const RangeId range : one.second) {
      if (LedRange* led = members.contains(one.first) ? find(range) : nullptr) {
        schedule_check(*led, context_.now());
      }
    }
    return true;
  });
}

void LeaderTaskScheduler::send_heartbeat(LedRange& led) {
  const RangeState& state = led.range->state();
  const Instant cold_at = led.used_at + context_.options.cold_after;
  if (context_.now() < cold_at) {
    schedule_check(led, cold_at);
  }
  const RangeEntry* const listed = dependencies_.range_table.table().find(led.range->id);
  std::vector<NodeId> next_voters = dependencies_.approvals.next_voters_of(*led.range);
  if (!next_voters.empty()) {
    schedule_check(led, context_.now() + context_.election_timeout / kVoterChecksPerElectionTimeout);
  }
  dependencies_.cluster.publish(
      RangeHeartbeat{.range = led.range->id,
                     .term = led.range->term,
                     .size_bytes = state.size_bytes,
                     .load = led.load.per_second(),
                     .is_cold = context_.now() >= cold_at && state.changed_bytes <= state.size_bytes / 8,
                     .is_merging = state.merge.has_value(),
                     .has_committed = led.range->replica->committed() > LogIndex(1),
                     .pending = led.pending.voters(),
                     .next_voters = std::move(next_voters),
                     .listed_index = listed == nullptr ? LogIndex() : listed->descriptor.members_index,
                     .sustained_load = led.load.sustained(),
                     .hot_key = led.load.hot_key()});
}

}  // namespace quorate::ranges
