#include "group/replica/applier.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "group/apply_time_budget.h"
#include "group/conditions/condition_monitor.h"
#include "group/range_groups.h"
#include "group/state_machine/current_entry.h"

namespace quorate::group {

using consensus::EntryKind;
using wal::LogEntry;

std::uint64_t SliceWork::share_of(std::uint64_t replicas) const {
  return std::max(units_ / replicas, std::min(units_, kMinUnits));
}

/// Adjusts the work budget for a slice of applied entries, given how long the last slice took. It changes by at most a
/// factor of two per call, because a single slice may be slow for unrelated reasons.
void SliceWork::on_slice(std::uint64_t used, Duration took, std::uint64_t replicas, Duration waited) {
  constexpr std::uint64_t kMax = 1U << 18;
  if (used < share_of(replicas) / 2 || took <= Duration()) {
    return;
  }
  const Duration time = std::clamp(waited, time_, 4 * time_);
  const auto fitting = used * static_cast<std::uint64_t>(time.count()) / static_cast<std::uint64_t>(took.count());
  units_ = std::clamp(std::clamp(fitting, units_ / 2, units_ * 2), kMinUnits, kMax);
}

Applier::Applier(GroupId group, HostContext& node, const ReplicaLimits& limits, StateMachine& state_machine,
                 ProposalQueue& proposals, LogIndex applied, Callback<> resume)
    : group_(group),
      node_(node),
      limits_(limits),
      state_machine_(state_machine),
      proposals_(proposals),
      resume_(resume),
      committed_(applied),
      applied_(applied),
      budget_(is_range(group) ? node.slices : nullptr),
      slice_work_(limits.slice_work, limits.slice_time) {}

void Applier::commit(LogIndex up_to) {
  QUORATE_ASSERT(up_to >= committed_, "the commit index never falls", group_, up_to, committed_);
  committed_ = up_to;
  const bool are_many = committed_.value() - applied_.value() >= limits_.postponed_entries;
  if (are_many && waiting_ == Waiting::nothing && !stopped_) {
    wait_for_next_iteration();
  }
}

void Applier::run(std::vector<consensus::Dropped>& dropped) {
  if (waiting_ != Waiting::nothing || stopped_ || applied_ >= committed_) {
    return;
  }
  if (node_.records.is_saturated()) {
    constexpr Duration kPollInterval = std::chrono::milliseconds(5);
    waiting_ = Waiting::engine;
    engine_timer_.arm(node_.clock.now() + kPollInterval);
    return;
  }
  if (budget_ != nullptr && budget_->is_used_up()) {
    wait_for_next_iteration();
    return;
  }
  const std::uint64_t replicas = budget_ != nullptr ? 1 : node_.postponed_appliers + 1;
  const std::uint64_t units = slice_work_.share_of(replicas);
  Work work{units};
  const Instant began = node_.clock.now();
  run_slice(work, dropped);
  const Duration took = node_.clock.now() - began;
  slice_work_.on_slice(units - work.left, took, replicas, std::exchange(waited_, {}));
  state_machine_.on_time_spent(took);
  if (budget_ != nullptr) {
    budget_->spend(took);
  }
}

void Applier::run_slice(Work& work, std::vector<consensus::Dropped>& dropped) {
  // Copying and checking this many bytes costs about as much as changing a key.
  constexpr std::size_t kBytesAUnit = 4096;
  std::size_t entries = 0;
  std::size_t bytes = 0;
  while (waiting_ == Waiting::nothing && !stopped_ && applied_ < committed_) {
    if (entries >= limits_.slice_entries || bytes >= limits_.slice_bytes || work.is_used_up()) {
      wait_for_next_iteration();
      return;
    }
    const LogIndex last(std::min(committed_.value(), applied_.value() + (limits_.slice_entries - entries)));
    slice_.clear();
    if (!node_.log.cached(group_, applied_.next(), last, limits_.slice_bytes - bytes, slice_)) {
      fetch();
      return;
    }
    QUORATE_ASSERT(!slice_.empty(), "the log's cache gives at least the first entry", group_, applied_);
    for (const LogEntry& entry : slice_) {
      if (stopped_ || work.is_used_up() || !apply(entry, work)) {
        break;
      }
      ++entries;
      work.spend(entry.payload.size() / kBytesAUnit);
      bytes += entry.payload.size();
      applied_term_ = entry.id.term;
      proposals_.on_applied(entry.id, dropped);
      if (!views_.empty()) {
        views_.on_applied(applied_, state_machine_);
      }
    }
    if (waiting_ == Waiting::record) {
      look_ahead();
    }
    slice_.clear();
  }
}

/// Continues from a new state at `index`. A wake-up requested for the old state may still arrive; it only causes a
/// harmless early retry.
void Applier::reset(LogIndex index) {
  on_written(index);
  entry_work_ = 0;
  views_.lose_all();
  waiting_ = Waiting::nothing;
  stop_waiting_for_iteration();
  committed_ = index;
  applied_ = index;
}

bool Applier::apply(const LogEntry& entry, Work& work) {
  QUORATE_ASSERT(entry.id.index == applied_.next(), "entries are applied in order, once each", group_, entry.id.index,
                 applied_);
  QUORATE_ASSERT(entry.id.index <= committed_, "only committed entries are applied", group_, entry.id.index);
  if (static_cast<EntryKind>(entry.kind) == EntryKind::configuration) {
    configure(entry);
    applied_ = entry.id.index;
    return true;
  }
  if (static_cast<EntryKind>(entry.kind) != EntryKind::command) {
    state_machine_.skip(entry.id.index);
    applied_ = entry.id.index;
    return true;
  }
  CurrentEntry* const current = g_current_entry;
  const std::uint64_t left = work.left;
  if (current != nullptr) {
    current->applying = {group_, entry.id.index};
  }
  const WorkStatus progress =
      state_machine_.apply(entry.id, entry.payload, work, Callback<>::to<&Applier::on_ready>(this));
  if (current != nullptr) {
    entry_work_ += left - work.left;
    current->end_call(progress == WorkStatus::done ? std::exchange(entry_work_, 0) : entry_work_);
  }
  if (progress == WorkStatus::paused) {
    wait_for_next_iteration();
    return false;
  }
  if (progress == WorkStatus::pending) {
    waiting_ = Waiting::record;
    node_.traces.trace({"group.execution_pending", group_.value(), entry.id.index.value()});
    return false;
  }
  applied_ = entry.id.index;
  return true;
}

void Applier::configure(const LogEntry& entry) {
  const std::optional<consensus::Configuration> read = consensus::decode_configuration(entry.payload.view());
  QUORATE_ASSERT(read.has_value(), "the core accepts only valid configurations", group_, entry.id.index);
  apply_configuration(*read, entry.id.index, state_machine_);
}

void apply_configuration(const consensus::Configuration& next, LogIndex index, StateMachine& state_machine) {
  const std::vector<NodeId> members = next.membership.all_nodes();
  std::vector<std::string> texts;
  for (const consensus::MemberUrls& member : next.member_urls) {
    texts.push_back(consensus::member_urls_text(member));
  }
  std::vector<MemberWithUrls> member_urls;
  for (std::size_t i = 0; i < texts.size(); ++i) {
    member_urls.push_back({next.member_urls[i].node, texts[i]});
  }
  std::vector<NodeId> voters;
  std::vector<NodeId> learners;
  for (const NodeId member : members) {
    (next.membership.is_voter(member) ? voters : learners).push_back(member);
  }
  state_machine.configure(index, {members, voters, learners, next.membership.is_joint(), member_urls});
}

/// Lets the state machine prefetch records for the upcoming commands. Otherwise entries that each miss the cache would
/// wait for the disk one after the other.
void Applier::look_ahead() {
  for (const LogEntry& entry : slice_) {
    if (entry.id.index > std::max(looked_ahead_, applied_.next()) &&
        static_cast<EntryKind>(entry.kind) == EntryKind::command) {
      state_machine_.look_ahead(entry.payload);
      looked_ahead_ = entry.id.index;
    }
  }
}

void Applier::fetch() {
  waiting_ = Waiting::disk;
  node_.traces.trace({"group.execution_fetches", group_.value(), applied_.next().value()});
  node_.log.fetch(group_, applied_.next(), committed_, limits_.slice_bytes,
                  Callback<Status>::to<&Applier::on_fetched>(this));
}

void Applier::wait_for_next_iteration() {
  QUORATE_ASSERT(!awaits_budget_ && !next_iteration_.is_armed(), "a replica is not queued twice", group_);
  waiting_ = Waiting::next_iteration;
  node_.traces.trace({"group.execution_sliced", group_.value(), committed_.value() - applied_.value()});
  if (budget_ != nullptr) {
    awaits_budget_ = true;
    budget_->wait(group_, Callback<>::to<&Applier::on_budget>(this));
    return;
  }
  ++node_.postponed_appliers;
  next_iteration_.arm(node_.clock.now());
}

void Applier::wake(Waiting from) {
  if (waiting_ != from || stopped_) {
    return;
  }
  waiting_ = Waiting::nothing;
  resume_();
}

void Applier::on_ready(std::uint64_t) { wake(Waiting::record); }

/// A member that catches up refills its engine at once, so the engine stays stalled although it works at full speed.
void Applier::on_engine_timer(std::uint64_t) {
  if (node_.conditions != nullptr && !node_.records.is_saturated()) {
    node_.conditions->note_engine_progress();
  }
  wake(Waiting::engine);
}

void Applier::on_fetched(std::uint64_t, Status fetched) {
  if (!fetched && !stopped_) {
    node_.owner.on_fatal(fetched.error());
    return;
  }
  wake(Waiting::disk);
}

void Applier::on_next_iteration(std::uint64_t) {
  waited_ = node_.clock.now() - next_iteration_.deadline();
  QUORATE_ASSERT(node_.postponed_appliers > 0, "the node counts each postponed applier", group_);
  --node_.postponed_appliers;
  wake(Waiting::next_iteration);
}

void Applier::on_budget(std::uint64_t) {
  awaits_budget_ = false;
  wake(Waiting::next_iteration);
}

void Applier::on_written(LogIndex index) const {
  if (g_current_entry != nullptr) {
    g_current_entry->release(group_, index);
  }
}

void Applier::stop() {
  on_written(committed_);
  views_.lose_all();
  stopped_ = true;
  engine_timer_.cancel();
  stop_waiting_for_iteration();
}

void Applier::stop_waiting_for_iteration() {
  if (std::exchange(awaits_budget_, false)) {
    budget_->cancel(group_);
  }
  if (next_iteration_.is_armed()) {
    next_iteration_.cancel();
    --node_.postponed_appliers;
  }
}

}  // namespace quorate::group
