// Membership changes. One slot decides a change; a quorum of the old voters and a quorum of the new ones must accept
// it. No later slot is proposed until it is committed. So each slot has one set of voters, and every proposer for that
// slot knows it (docs/internals/design/replication.md#multi-paxos has the argument).

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/leadership/membership_change_validation.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

void MultiPaxosCore::handle(const Reconfigure& input) {
  const ReconfigureRefusal refusal = why_not_reconfigure(input.target);
  if (refusal != ReconfigureRefusal::none) {
    trace(TracePoint::reconfiguration_refused, static_cast<std::uint64_t>(refusal));
    emit(Dropped{input.request_id, Dropped::Outcome::never, refusal});
    return;
  }
  const LogIndex slot = leader_state_->last.next();
  emit(Appended{input.request_id, {slot, state_.promised}});
  leader_state_->change = slot;
  leader_state_->last = slot;
  put({.id = {slot, state_.promised},
       .kind = EntryKind::configuration,
       .payload = encode_configuration({input.target, input.member_urls})});
  update_followers();
  finish_own_write(slot, slot);
}

ReconfigureRefusal MultiPaxosCore::why_not_reconfigure(const Membership& target) const {
  if (!is_leader() || leader_state_->transfer) {
    return ReconfigureRefusal::not_leader;
  }
  if (!is_valid_target(target) || !are_numbers_distinct(target)) {
    return ReconfigureRefusal::invalid_target;
  }
  if (!quorums_fit(target)) {
    return ReconfigureRefusal::quorums_do_not_fit;
  }
  if (leader_state_->change) {
    return ReconfigureRefusal::change_in_progress;  // only one change at a time (M-03)
  }
  if (!has_committed_in_term()) {
    return ReconfigureRefusal::no_own_entry_committed;
  }
  if (!std::ranges::all_of(target.voters, [this](NodeId node) { return is_ready_to_vote(node); })) {
    return ReconfigureRefusal::learner_behind;
  }
  return ReconfigureRefusal::none;
}

/// True if every phase-1 quorum intersects every phase-2 quorum (P-12). Quorums of different memberships need not be
/// compared: only the slot of a membership change involves two, and a phase-2 quorum of each must accept that slot.
bool MultiPaxosCore::quorums_fit(const Membership& membership) const {
  return config_.quorum_sizes.fit(membership.voters.size());
}

/// True if all members, old and new, have distinct member numbers (see number_of()), so that their ballots differ.
bool MultiPaxosCore::are_numbers_distinct(const Membership& target) const {
  std::vector<std::uint32_t> numbers;
  for (const auto* nodes : {&target.voters, &target.learners}) {
    std::ranges::transform(*nodes, std::back_inserter(numbers), &number_of);
  }
  for (const NodeId node : membership().all_nodes()) {
    if (!target.contains(node)) {
      numbers.push_back(number_of(node));
    }
  }
  std::ranges::sort(numbers);
  return std::ranges::adjacent_find(numbers) == numbers.end();
}

/// A learner may become a voter only when it is at most one window of entries behind. Otherwise a quorum might have to
/// wait for it (M-12).
bool MultiPaxosCore::is_ready_to_vote(NodeId node) const {
  if (!std::ranges::binary_search(membership().learners, node) || membership().is_voter(node)) {
    return true;
  }
  const Follower* learner = find_follower(node);
  if (learner == nullptr || !learner->has_reported() || learner->is_in_repair) {
    return false;
  }
  return learner->match().value() + config_.window_entries >= commit_.value();
}

// ---- in the log -----------------------------------------------------------------------------------------

/// Called when a slot gets a new value. The new value, or the value that it replaces, may be a membership change.
void MultiPaxosCore::record_change(const Entry& entry) {
  const LogIndex slot = entry.id.index;
  if (entry.kind == EntryKind::configuration) {
    std::optional<Configuration> change = decode_configuration(entry.payload.view());
    QUORATE_ASSERT(change.has_value(), "checked before anything was written", slot);
    trace(TracePoint::change_accepted, slot.value());
    // This slot may fill a gap. It must not bring back the URLs that a later change has replaced.
    std::vector<MemberUrls> urls = change->member_urls;
    for (auto later = changes_.upper_bound(slot); later != changes_.end(); ++later) {
      for (const MemberUrls& newer : later->second.configuration.member_urls) {
        if (later->second.term >= entry.id.term) {
          std::ranges::replace(urls, newer.node, newer, &MemberUrls::node);
        }
      }
    }
    emit(ConfigurationChanged{
        .membership = change->membership, .id = entry.id, .committed = false, .member_urls = std::move(urls)});
    changes_[slot] = {entry.id.term, std::move(*change)};
    return;
  }
  trace(TracePoint::change_replaced, slot.value());
  changes_.erase(slot);
  const MembershipHistory::Version& latest = memberships_.latest();
  emit(ConfigurationChanged{.membership = latest.membership, .id = latest.id, .committed = true, .member_urls = {}});
}

const Membership& MultiPaxosCore::target_membership() const {
  return leader_state_ && leader_state_->change ? changes_.at(*leader_state_->change).configuration.membership
                                                : membership();
}

// ---- committed ------------------------------------------------------------------------------------------

/// True if the chosen membership change at `slot` may be committed. This node must have durably recorded the change as
/// decided. A leader also waits until enough new voters have recorded it, so that every later phase 1 among the new
/// voters finds it. Only then may the removed voters leave.
bool MultiPaxosCore::may_commit_change(LogIndex slot) const {
  if (!leader_state_) {
    return durable_decided_ >= slot;
  }
  const Membership& next = changes_.at(slot).configuration.membership;
  const auto has_persisted_decided = [&](NodeId node) {
    const Follower* follower = node == config_.self ? nullptr : find_follower(node);
    return node == config_.self ? durable_decided_ >= slot : follower != nullptr && follower->durable_decided >= slot;
  };
  const std::ptrdiff_t count = std::ranges::count_if(next.voters, has_persisted_decided);
  return static_cast<std::size_t>(count) >= needed(Phase::two, next.voters.size()) &&
         (durable_decided_ >= slot || !next.is_voter(config_.self));
}

/// Puts into effect the membership changes in the slots (`before`, commit_].
void MultiPaxosCore::adopt_changes(LogIndex before) {
  bool has_changed = false;
  while (!changes_.empty() && changes_.begin()->first <= commit_) {
    const auto change = changes_.extract(changes_.begin());
    if (change.key() <= before) {
      continue;
    }
    const EntryId id{change.key(), change.mapped().term};
    memberships_.add(std::move(change.mapped().configuration.membership), id);
    emit(ConfigurationChanged{.membership = membership(), .id = id, .committed = true, .member_urls = {}});
    has_changed = true;
  }
  if (has_changed) {
    apply_membership();
  }
}

void MultiPaxosCore::apply_membership() {
  if (leader_state_) {
    const bool must_prepare = leader_state_->own_from.is_none();
    leader_state_->change.reset();
    forget_removed_members();
    if (must_prepare) {
      // The slots after the change need promises from the new voters, which may have accepted other values there.
      trace(TracePoint::prepared_again, round());
      become_follower(NodeId(), RoleCause::members_changed);
      if (is_voter()) {
        prepare(true);
      }
    } else if (!is_voter()) {
      trace(TracePoint::removed_leader_retires, round());
      if (const NodeId successor = most_up_to_date_voter(); !successor.is_none()) {
        begin_transfer(successor);
      }
    }
    return;
  }
  if (!is_voter()) {
    if (role_ != Role::learner) {
      become_follower(leader_, RoleCause::no_longer_voter);
    }
  } else if (role_ == Role::learner) {
    become_follower(leader_, RoleCause::members_changed);
    reset_election_timer(leader_contact_);  // the node has just become a voter, so it may campaign from now on (M-05)
  } else if (is_preparing()) {
    trace(TracePoint::prepared_again, round());
    begin_phase_1();
  }
}

/// Updates the leader's list of followers. A new member is added at once. A removed member stays until the change is
/// committed.
void MultiPaxosCore::update_followers() {
  std::vector<Follower>& followers = leader_state_->followers;
  for (const Membership* members : {&membership(), &target_membership()}) {
    for (const NodeId node : members->all_nodes()) {
      if (node != config_.self && find_follower(node) == nullptr) {
        const auto at = std::ranges::lower_bound(followers, node, {}, &Follower::node);
        followers.insert(at, Follower(node, std::max(leader_state_->first, chosen_.next())));
      }
    }
  }
}

void MultiPaxosCore::forget_removed_members() {
  std::erase_if(leader_state_->followers, [this](const Follower& follower) {
    if (membership().contains(follower.node())) {
      return false;
    }
    trace(TracePoint::member_left, follower.node().value());
    return true;
  });
  if (leader_state_->transfer && find_follower(leader_state_->transfer->to) == nullptr) {
    leader_state_->transfer.reset();
  }
}

}  // namespace quorate::multipaxos
