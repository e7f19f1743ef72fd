#include "ranges/service/leaderships.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kLooksPerSlice = 256;
constexpr int kLooksAtVotersPerElectionTimeout = 4;

}  // namespace

Leaderships::Leaderships(Context& context, Helpers helpers)
    : context_(context),
      helpers_(helpers),
      scanner_(context, helpers.reader, helpers.requests, helpers.splitter,
               Callback<RangeId, Instant>::to<&Leaderships::on_scanned>(this)),
      steps_(context, helpers.directory, helpers.cluster, helpers.requests, helpers.calls),
      timer_(context.loop, Callback<>::to<&Leaderships::look_at_due>(this)),
      node_timer_(context.loop, Callback<>::to<&Leaderships::look_for_returned_nodes>(this)) {}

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
      scanner_.add(range);
    }
    look_at(*led, now);
  } else if (led != nullptr) {
    due_.erase({led->due, range.id});
    led_.erase(range.id);
    scanner_.remove(range.id);
    steps_.cancel(range.id);
    helpers_.cluster.publish(RangeNews{.range = range.id});
  }
  context_.counts.leaders = led_.size();
}

void Leaderships::on_executed(const LocalRange& range) {
  if (Led* led = find(range.id); led != nullptr) {
    look_at(*led, context_.now() + (scanner_.is_urgent(range) ? Duration() : context_.election_timeout));
  }
}

void Leaderships::on_request(const Request& request) {
  if (Led* led = find(request.range);
      led != nullptr && led->load.count(context_.now(), load_key_of(request.operation))) {
    look_at(*led, led->load.period_began() + context_.election_timeout);
  }
}

void Leaderships::carry_out(const Step& step) {
  Led* led = find(step.range);
  if (led == nullptr || context_.is_stopping) {
    return;
  }
  steps_.begin(*led->range, step);
  if (step.kind == Step::Kind::move) {
    look_at(*led, context_.now());
  }
}

void Leaderships::on_scanned(std::uint64_t, RangeId range, Instant next_look) { look_at(led_.at(range), next_look); }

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
  if (led.due <= time) {
    return;
  }
  due_.erase({led.due, led.range->id});
  due_.emplace(time, led.range->id);
  led.due = time;
  timer_.arm_no_later_than(time);
}

void Leaderships::look_at_due(std::uint64_t) {
  for (std::size_t done = 0; done < kLooksPerSlice && !due_.empty() && due_.begin()->first <= context_.now(); ++done) {
    Led& led = *find(due_.extract(due_.begin()).value().second);
    led.due = Instant::max();
    look(led);
  }
  if (!due_.empty()) {
    timer_.arm_no_later_than(due_.begin()->first);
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
  look_at(led, scanner_.check(led.range->id));
  look_at(led, steps_.advance_move(*led.range));
  look_at(led, steps_.advance_merge(*led.range));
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
    if (const std::optional<std::string> key = led.load.take_split_key(range)) {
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
      node_timer_.arm_no_later_than(context_.now() + timeout / kLooksAtVotersPerElectionTimeout);
    } else {
      look_at(led, context_.now() + (is_pending ? timeout / kLooksAtVotersPerElectionTimeout : timeout));
    }
  }
}

void Leaderships::look_for_returned_nodes(std::uint64_t) {
  const consensus::Membership members = context_.node.roster().members().status().membership;
  std::erase_if(awaiting_node_, [&](const auto& one) {
    if (members.contains(one.first) && !helpers_.directory.is_linked(one.first)) {
      node_timer_.arm_no_later_than(context_.now() + context_.election_timeout / kLooksAtVotersPerElectionTimeout);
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

}  // namespace quorate::ranges
