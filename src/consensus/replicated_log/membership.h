#pragma once
// Part of core.h: membership changes (thesis 4). A change of several voters, or any with `always_joint`, goes through
// the joint state, which the leader leaves automatically. A change is in effect as soon as it is in the log (I-21).

#include "consensus/leadership/membership_change_validation.h"
#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

template <class Types>
void ReplicatedLogCore<Types>::handle(const Reconfigure& input) {
  const ReconfigureRefusal refusal = why_not_reconfigure(input.target);
  if (refusal != ReconfigureRefusal::none) {
    trace(Point::reconfiguration_refused, static_cast<std::uint64_t>(refusal));
    emit(Dropped{input.request_id, Dropped::Outcome::never, refusal});
    return;
  }
  Membership next = input.target;
  // Majorities of two sets that differ by one voter share a node (thesis 4.1). Weighted quorums may not, so they always
  // go through the joint state.
  if (voters_changed(membership(), next) > (next.weights.empty() && !config_.always_joint ? 1U : 0U)) {
    trace(Point::joint_state_entered, log_.last_index().next().value());
    next.outgoing_voters = membership().voters;
  }
  emit(Appended{input.request_id, {log_.last_index().next(), hard_.term}});
  append_membership(std::move(next), input.member_urls);
}

template <class Types>
ReconfigureRefusal ReplicatedLogCore<Types>::why_not_reconfigure(const Membership& target) const {
  if (!leader_state_ || leader_state_->transfer) {
    return ReconfigureRefusal::not_leader;
  }
  if (!is_valid_target(target) || !keeps_weights(membership(), target)) {
    return ReconfigureRefusal::invalid_target;
  }
  // A leader of an earlier term may have appended another change that this leader does not know about. Two different
  // changes of the same membership can have majorities without a common node (M-01). That cannot happen once the leader
  // has committed an entry of its own term.
  if (log_.term_at(commit_) != hard_.term) {
    return ReconfigureRefusal::no_own_entry_committed;
  }
  if (memberships_.latest().id.index > commit_ || membership().is_joint()) {
    return ReconfigureRefusal::change_in_progress;  // only one change at a time (M-03)
  }
  if (!std::ranges::all_of(target.voters, [this](NodeId node) { return is_ready_to_vote(node); })) {
    return ReconfigureRefusal::learner_behind;
  }
  if (!can_commit_among(target)) {
    return ReconfigureRefusal::voters_in_repair;
  }
  return ReconfigureRefusal::none;
}

/// True if `target` has a quorum without the voters that, as far as this leader knows, have lost the record of their
/// votes and acknowledgements (log_repair.h).
template <class Types>
bool ReplicatedLogCore<Types>::can_commit_among(const Membership& target) const {
  const auto vote_of = [this](NodeId node) {
    const Progress* follower = find_follower(node);
    return follower == nullptr || follower->counts ? quorum::Vote::granted : quorum::Vote::rejected;
  };
  return quorum::outcome_of({target.voters, {}, target.weights}, vote_of) == quorum::Outcome::won;
}

/// False for a learner that is more than `window_entries` behind, or not replicating normally. As a voter it could
/// stall commits (M-12).
template <class Types>
bool ReplicatedLogCore<Types>::is_ready_to_vote(NodeId node) const {
  if (!std::ranges::binary_search(membership().learners, node) || membership().is_voter(node)) {
    return true;
  }
  const Progress* learner = find_follower(node);
  return learner != nullptr && learner->mode() == Progress::Mode::replicate &&
         learner->match().value() + config_.window_entries >= commit_.value();
}

template <class Types>
void ReplicatedLogCore<Types>::append_membership(Membership next, std::vector<MemberUrls> member_urls) {
  const EntryId id{log_.last_index().next(), hard_.term};
  output_.write().emplace_back(
      Put{{.id = id, .kind = EntryKind::configuration, .payload = encode_configuration({next, member_urls})}});
  log_.append(hard_.term);
  memberships_.add(std::move(next), id);
  emit(ConfigurationChanged{
      .membership = membership(), .id = id, .committed = false, .member_urls = std::move(member_urls)});
  add_new_followers();
  finish_own_append();
}

/// Adds new members to the followers. A removed member stays a follower until the change is committed, so that it
/// learns of its removal.
template <class Types>
void ReplicatedLogCore<Types>::add_new_followers() {
  std::vector<Progress>& followers = leader_state_->followers;
  const bool was_alone = followers.empty();
  for (const NodeId node : membership().all_nodes()) {
    if (node != config_.self && find_follower(node) == nullptr) {
      const auto at = std::ranges::lower_bound(followers, node, {}, &Progress::node);
      // Start probing at the new configuration entry; the first response shows where the member's log ends.
      followers.insert(at, Progress(node, log_.last_index()));
    }
  }
  if (was_alone) {
    start_heartbeats();
  }
}

/// True for a voter, and for a removed voter whose removal is not committed yet: it may be needed to commit that
/// change, although its own vote does not count (thesis 4.2.2). Only the last change in a log can be uncommitted.
template <class Types>
bool ReplicatedLogCore<Types>::may_campaign() const {
  const EntryId& latest = memberships_.latest().id;
  return is_voter() ||
         (latest.index > commit_ && memberships_.at(latest.index.previous()).membership.is_voter(config_.self));
}

/// Takes the next step after a membership change has committed. Runs at the end of each step, when no reference to a
/// follower is held, because it may remove followers.
template <class Types>
void ReplicatedLogCore<Types>::advance_membership_change() {
  if (role_ != Role::learner && !leader_state_ && !may_campaign()) {
    become_follower(leader_, RoleCause::no_longer_voter);
    return;
  }
  if (!leader_state_ || memberships_.latest().id.index > commit_ ||
      leader_state_->settled_membership == memberships_.latest().id.index) {
    return;
  }
  if (log_.term_at(commit_) != hard_.term) {
    return;  // an earlier leader appended the change: wait until this leader has committed an entry in its term
  }
  leader_state_->settled_membership = memberships_.latest().id.index;
  forget_removed_members();
  if (membership().is_joint()) {
    trace(Point::joint_state_left, log_.last_index().next().value());
    Membership next = membership();
    next.outgoing_voters.clear();
    append_membership(std::move(next), {});
  } else if (!is_voter()) {
    trace(Point::removed_leader_retires, hard_.term.value());
    begin_transfer(most_up_to_date_voter());
  }
}

/// Notifies removed members that their removal is committed. If the message is lost, pre-vote keeps them from
/// disturbing the group.
template <class Types>
void ReplicatedLogCore<Types>::forget_removed_members() {
  std::erase_if(leader_state_->followers, [this](const Progress& follower) {
    const NodeId node = follower.node();
    if (membership().contains(node)) {
      return false;
    }
    trace(Point::member_left, node.value(), follower.match().value());
    if (follower.commit_sent < commit_) {
      send(node, CommitNotice{.term = hard_.term, .commit = commit_});
    }
    return true;
  });
  if (leader_state_->transfer && find_follower(leader_state_->transfer->to) == nullptr) {
    leader_state_->transfer.reset();
  }
}

/// Updates this replica's role after a configuration entry was appended or truncated, or a snapshot changed the
/// members.
template <class Types>
void ReplicatedLogCore<Types>::apply_membership(RoleCause cause) {
  const bool had_no_vote = role_ == Role::learner;
  become_follower(leader_, cause);
  if (had_no_vote && may_campaign()) {
    reset_election_timer(leader_contact_);  // the node was a learner, and must be ready to campaign from now on (M-05)
  }
}

}  // namespace quorate::consensus
