#pragma once
// The common part of the cores of Raft and ZAB, beyond ../leadership. In both, an entry's id identifies the whole log
// before it, and every log converges to the leader's. So they replicate the log, count votes, change members, send
// snapshots, transfer leadership and repair damaged logs in the same way. They differ in leader election. ZAB's word
// for a term is epoch.
//
// A protocol derives its core from this class. `Types` names its parts (README.md). This class calls the protocol's own
// functions as self().function(). Quiescence and LogRepair are separate objects.
// Invariants: 1. term and vote are durable before a message reveals them: every Send waits for them (StepOutput).
//             2. a follower acknowledges only entries of one append, and only when they are durable.
//             3. entries that equal the leader's are never truncated. This includes all entries up to
//                `verified_`.
//             4. a leader counts itself only for writes that Persisted has confirmed. By counting replicas it
//                commits only entries of its own term (Raft paper, 5.4.2).
//             5. `commit_` never decreases.
//             6. at most one Persist per step.
// Raft paper: figure 2. Thesis: 3.10 (transfer), 4 (membership), 6.4 (reads), 10.2.1 (parallel writes). The definitions
// are here, and in the files that README.md lists.

#include <algorithm>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/contract/message_fields.h"
#include "consensus/contract/received_message.h"
#include "consensus/leadership/leader_based_core.h"
#include "consensus/quorum/quorum.h"
#include "consensus/replicated_log/common_messages.h"
#include "consensus/replicated_log/hard_state.h"
#include "consensus/replicated_log/log_repair.h"
#include "consensus/replicated_log/log_view.h"
#include "consensus/replicated_log/quiescence.h"
#include "consensus/replicated_log/role_transitions.h"
#include "consensus/replicated_log/state.h"
#include "consensus/replicated_log/step_context.h"
#include "consensus/replicated_log/trace_points.h"

namespace quorate::consensus {

template <class Types>
class ReplicatedLogCore : public LeaderBasedCore<typename Types::Core, ReplicatedLogPoint, Leadership> {
  using Base = LeaderBasedCore<typename Types::Core, ReplicatedLogPoint, Leadership>;

 public:
  void step(Instant now, const Input& input) override;
  [[nodiscard]] CoreStatus status() const override;
  [[nodiscard]] std::vector<MemberProgress> progress() const override;
  void hash_into(Hasher& hasher) const override;

 protected:
  using Cause = RoleCause;
  using Entries = std::span<const Entry>;
  using Message = typename Types::Message;
  using Point = ReplicatedLogPoint;

  /// Restores the core from the recovered log and hard state.
  ReplicatedLogCore(const CoreConfig& config, PersistedState& state);
  /// Emits the initial effects. The protocol calls it at the end of its constructor.
  void begin(const PersistedState& state);

  // ---- inputs
  using Base::handle;
  void handle(const TimerFired& input);
  void handle(const Receive& input);
  void handle(const Propose& input);
  void handle(const Reconfigure& input);
  void handle(const TransferLeadership& input);
  void handle(const Persisted& input);
  void handle(const SnapshotOffered& input);
  void handle(const SnapshotReceived& input);
  void handle(const SnapshotSent& input);
  void handle(const SendDropped& input);
  void handle(const PeerUp& input);
  void handle(const PeerDown& input);
  void handle(const RolledBack& input);
  void on_retry_timer() { repair_.request_terms(context()); }

  // ---- messages. admit() checks the term, and returns false if the message is stale.
  template <class One>
  void handle_message(NodeId from, const One& message, Entries entries);
  template <class One>
  [[nodiscard]] bool admit(NodeId from, const One& message);
  template <class One>
  void notify_deposed_leader(NodeId from, const One& message);
  void on(NodeId from, const Wake& /*message*/) { on_peer_without_leader(from); }
  void on_peer_without_leader(NodeId from);

  // ---- effects
  void write_state() { output_.write_state(encode(hard_)); }
  /// Sends `message` as soon as the write `after` and the hard state are durable. All messages but appends are urgent.
  void send(NodeId to, const Message& message, WriteSeq after = {}) {
    output_.send_urgent(to, encode(message), after);
    if (std::holds_alternative<HeartbeatResponse>(message) || std::holds_alternative<ReadRequest>(message)) {
      Base::hurry_to_leader(to, after);
    }
  }
  /// Builds the context for one call into `quiescence_` or `repair_`.
  [[nodiscard]] StepContext context();

  // ---- election.h
  void campaign();
  /// Becomes a pre-candidate, which requests pre-votes. No durable state changes.
  void begin_pre_campaign();
  /// Becomes the candidate of `term`, and votes for itself.
  void begin_campaign(Term term, bool by_transfer);
  void become_follower(NodeId leader, RoleCause cause);
  void become_leader();
  void adopt_term(Term term, NodeId leader, RoleCause cause);
  void change_role(Role role, NodeId leader, RoleCause cause);
  void send_vote_request(const Message& question) { context().send_to_voters(encode(question)); }
  void count_vote(NodeId from, bool granted, bool conditional);
  void check_campaign();
  void retry_split_vote();
  /// Arms the election timer with a short `delay` for a new group's first campaigns (CoreConfig::campaigns_at_once).
  void hasten_first_election(Duration delay);
  /// True if the voters for which `is_there(node)` holds are enough to elect a leader.
  template <class Condition>
  [[nodiscard]] bool can_elect(const Condition& is_there) const {
    return quorum::has_quorum(voters(), is_there);
  }
  [[nodiscard]] Duration::rep election_back_off() const;

  // ---- append_entries.h
  /// Sends as many appends as the window allows. With `even_empty`, it sends at least one append, to learn where the
  /// follower's log ends.
  void replicate_to(Progress& follower, bool even_empty = false);
  void send_append(Progress& follower);
  [[nodiscard]] const Buffer& encoded_append(EntryId previous);
  void on(NodeId from, const AppendAccepted& message);
  void on(NodeId from, const AppendRejected& message);
  /// Handles an append from the current term's leader. `entries` directly follow the entry `previous`.
  void handle_append_entries(NodeId from, EntryId previous, LogIndex leader_commit, Entries entries);
  void reject_append(NodeId from, EntryId previous);
  [[nodiscard]] bool are_valid_entries(EntryId previous, Entries entries) const;
  /// Writes the entries that are new. Returns false if they conflict with committed entries.
  [[nodiscard]] bool store(Entries entries);
  void truncate_from(LogIndex index);
  void adopt_configuration(const Entry& entry);

  // ---- follower.h
  [[nodiscard]] bool follow(NodeId from);
  void on(NodeId from, const Heartbeat& message);
  void respond_to_heartbeat(NodeId from, std::uint64_t round, bool regular);
  void on(NodeId from, const CommitNotice& message);
  void on(NodeId from, const Quiesce& message);
  void settle_tail();
  void finish_repair();
  void learn_commit(LogIndex leader_commit);
  void set_commit(LogIndex index);

  // ---- leader.h
  void append_proposals(std::span<const Proposal> batch);
  void append_noop();
  /// Tracks and replicates entries that the leader has just appended. `commands` holds the new commands; it is empty if
  /// the new entry is a no-op or a configuration.
  void finish_own_append(std::span<const Proposal> commands = {});
  void advance_commit();
  /// Records whether a follower counts toward quorums. Returns true if it did not count before and does now.
  [[nodiscard]] bool update_counts_for_quorum(Progress& follower, bool uncounted);
  /// Sends a CommitNotice to the followers that need one now. Notices for indexes up to `due` must not be delayed.
  void send_notices(LogIndex due);
  void start_heartbeats();
  void on_heartbeat_timer();
  [[nodiscard]] Heartbeat heartbeat(bool regular) const;
  void send_heartbeats(bool regular);
  void on(NodeId from, const HeartbeatResponse& message);

  // ---- reads.h
  void confirm_round();
  void request_read_index(std::uint64_t number);
  void respond_to_read(const ReadQueue::Read& read, bool served);
  void on(NodeId from, const ReadRequest& message) {
    Quiescence::note_awake(context(), from);
    handle_read_request(from, message);
  }
  void on(NodeId from, const ReadResponse& message) { handle_read_response(from, message); }
  [[nodiscard]] bool has_committed_in_term() const;
  /// The index that a linearizable read must wait for.
  [[nodiscard]] LogIndex read_index() const { return commit_; }

  // ---- membership.h
  [[nodiscard]] ReconfigureRefusal why_not_reconfigure(const Membership& target) const;
  [[nodiscard]] bool is_ready_to_vote(NodeId node) const;
  [[nodiscard]] bool can_commit_among(const Membership& target) const;
  [[nodiscard]] bool may_campaign() const;
  void append_membership(Membership next, std::vector<MemberUrls> member_urls);
  void add_new_followers();
  void advance_membership_change();
  void forget_removed_members();
  void apply_membership(RoleCause cause);

  // ---- snapshot.h
  void send_snapshot(Progress& follower);
  /// True if a snapshot up to `id` is not needed: that entry is committed here, or is in the log and can be committed
  /// now.
  [[nodiscard]] bool has_all_of(const EntryId& id);

  // ---- leadership_transfer.h
  void begin_transfer(NodeId to);
  [[nodiscard]] static bool can_transfer_leadership() { return true; }
  [[nodiscard]] static bool counts(const Progress& follower) { return follower.counts; }
  /// Steps down if a committed membership change has removed this leader from the voters. Called when the leader has
  /// sent TimeoutNow, or could not transfer leadership.
  void step_down_if_removed();
  void try_transfer();
  void on(NodeId from, const TimeoutNow& message);

  // ---- accessors
  [[nodiscard]] std::uint64_t round() const { return hard_.term.value(); }
  [[nodiscard]] quorum::Voters voters() const {
    return {membership().voters, membership().outgoing_voters, membership().weights};
  }
  [[nodiscard]] bool is_sole_voter() const;

  // ---- members of the base class
  using Base::age_commit_count;
  using Base::begin_read_round;
  using Base::check_quorum;
  using Base::commit_;
  using Base::config_;
  using Base::count_commit;
  using Base::delay_notice;
  using Base::drop;
  using Base::drop_reads;
  using Base::emit;
  using Base::find_follower;
  using Base::find_spare_followers;
  using Base::forwarded_;
  using Base::handle_read_request;
  using Base::handle_read_response;
  using Base::has_readers_;
  using Base::has_room_;
  using Base::hash_shared;
  using Base::heard_any_leader_;
  using Base::is_delay_visible;
  using Base::is_leader;
  using Base::is_voter;
  using Base::leader_;
  using Base::leader_contact_;
  using Base::leader_state_;
  using Base::links_;
  using Base::log_write_seq_;
  using Base::mark_reads_begun;
  using Base::membership;
  using Base::memberships_;
  using Base::min_match_;
  using Base::most_up_to_date_voter;
  using Base::note_readers;
  using Base::on_leader_contact;
  using Base::on_transfer_tick;
  using Base::output_;
  using Base::replicate_new;
  using Base::resend_reads;
  using Base::reset_election_timer;
  using Base::role_;
  using Base::self;
  using Base::send_deferred;
  using Base::serve_confirmed_reads;
  using Base::shorten_timeout_after_peer_down;
  using Base::shorten_timeout_when_connected;
  using Base::suspects_leader;
  using Base::suspicion_;
  using Base::trace;
  using Base::trace_refused;
  using Base::transfer_if_disk_stalls;
  using Base::trusts_leader;
  using Base::uncertain_tail_;
  using Base::write_commands;

  // ---- durable state; the latest writes may still be in flight (see output_ and log_write_seq_)
  HardState hard_;
  LogView log_;

  // ---- volatile state. While the end of the log is uncertain, votes are conditional until a leader has confirmed the
  // log.
  /// The log is known to match that of the current term's leader up to this index, which is at least commit_. A
  /// follower never commits beyond this index, and never truncates at or below it.
  LogIndex verified_;
  /// The highest commit index that the current term's leader has announced. It may arrive before its entries.
  LogIndex leader_commit_;
  std::uint64_t quick_campaigns_ = 0;  ///< remaining quick election attempts (CoreConfig::campaigns_at_once)
  Quiescence quiescence_;
  LogRepair repair_;
  std::optional<Campaign> campaign_;
};

// ---- start and status -----------------------------------------------------------------------------------

template <class Types>
ReplicatedLogCore<Types>::ReplicatedLogCore(const CoreConfig& config, PersistedState& state)
    : Base(config, state), log_(state.discarded), repair_(state.loss) {
  codec::UnknownField unknown;
  const std::optional<HardState> hard = decode_hard_state(state.state.view(), &unknown);
  QUORATE_ASSERT(!unknown.is_present(), "a later version wrote the persisted term and vote", unknown.text());
  QUORATE_ASSERT(hard.has_value(), "the persisted term and vote can be read", state.state.size());
  hard_ = *hard;
  for (const PersistedState::Slot& slot : state.log) {
    QUORATE_ASSERT(slot.id.index == log_.last_index().next(), "the log has no holes", slot.id.index, log_.last_index());
    log_.append(slot.id.term);
    if (slot.kind == EntryKind::configuration) {
      std::optional<Configuration> configuration = decode_configuration(slot.payload.view());
      QUORATE_ASSERT(configuration.has_value(), "a persisted membership can be read", slot.id.index);
      memberships_.add(std::move(configuration->membership), slot.id);
    }
  }
}

template <class Types>
void ReplicatedLogCore<Types>::begin(const PersistedState& state) {
  if (const Term seen = repair_.min_term(log_); seen > hard_.term) {
    hard_ = {seen, NodeId()};  // the hard state with this term was lost to disk damage, so write it again
    write_state();
  }
  repair_.request_terms(context());
  QUORATE_ASSERT(log_.last().term <= hard_.term, "no entry has a term above the node's own", log_.last().term,
                 hard_.term);
  commit_ = std::max(state.applied, state.discarded.index);
  QUORATE_ASSERT(commit_ <= log_.last_index(), "applied entries are in the log or discarded", commit_,
                 log_.last_index());
  verified_ = commit_;
  quiescence_.set_quiesced(config_.may_quiesce);  // stay quiesced until enough voters are connected
  quick_campaigns_ = config_.campaigns_at_once ? heartbeats_per_election_timeout(config_) : 0;

  if (!may_campaign()) {
    role_ = Role::learner;
  } else if (is_sole_voter()) {
    campaign();
  } else if (!quiescence_.is_quiesced()) {
    reset_election_timer(LeaderContact::none);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::step(Instant /*now*/, const Input& input) {
  output_.begin_step();
  if (config_.may_quiesce) {
    quiescence_.begin_step(context(), input);
  }
  std::visit([this](const auto& one) { this->handle(one); }, input);
  advance_membership_change();
  if (config_.may_quiesce && quiescence_.end_step(context())) {
    start_heartbeats();
  }
  QUORATE_ASSERT(commit_ <= log_.last_index(), "only what is in the log is committed", commit_, log_.last_index());
  QUORATE_ASSERT(verified_ >= commit_, "committed entries equal the log of every later leader", verified_, commit_);
}

template <class Types>
CoreStatus ReplicatedLogCore<Types>::status() const {
  return {.role = role_,
          .term = hard_.term,
          .leader = leader_,
          .last = log_.last_index(),
          .commit = commit_,
          .membership = membership(),
          .is_changing_members = memberships_.latest().id.index > commit_,
          .min_match = is_leader() ? std::max(min_match_, leader_state_->lowest_match()) : min_match_,
          .uncertain_tail = uncertain_tail_,
          .loss = repair_.loss(),
          .is_quiesced = quiescence_.is_quiesced()};
}

template <class Types>
std::vector<MemberProgress> ReplicatedLogCore<Types>::progress() const {
  std::vector<MemberProgress> result;
  if (leader_state_) {
    for (const Progress& follower : leader_state_->followers) {
      result.push_back({.node = follower.node(),
                        .match = follower.match(),
                        .settled = follower.match(),
                        .is_in_repair = follower.is_in_repair()});
    }
  }
  return result;
}

template <class Types>
bool ReplicatedLogCore<Types>::is_sole_voter() const {
  return membership().voters.size() == 1 && membership().voters.front() == config_.self && !membership().is_joint();
}

template <class Types>
StepContext ReplicatedLogCore<Types>::context() {
  return {.config = config_,
          .log = log_,
          .memberships = memberships_,
          .links = links_,
          .voters = voters(),
          .role = role_,
          .term = hard_.term,
          .leader = leader_,
          .commit = commit_,
          .may_campaign = may_campaign(),
          .leader_state = leader_state_ ? &*leader_state_ : nullptr,
          .leader_contact = leader_contact_,
          .min_match = min_match_,
          .output = output_,
          .encode_message = &encode_as<Message>,
          .name_of_point = &trace_name<Types::Core::kPrefix, Point>};
}

// ---- inputs ---------------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::handle(const TimerFired& input) {
  const bool is_election = input.kind == TimerKind::election && !leader_state_;
  if (is_election) {
    quiescence_.set_quiesced(false);
  } else if (input.kind == TimerKind::notice) {
    quiescence_.on_notice_timer(context());
  }
  Base::handle(input);
  if (is_election && leader_.is_none()) {
    if (config_.may_quiesce) {
      quiescence_.on_no_leader(context());
    }
    quick_campaigns_ -= quick_campaigns_ > 0 ? 1 : 0;
    hasten_first_election(config_.heartbeat_interval);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const Persisted& input) {
  output_.confirm(input.write_seq);
  if (campaign_ && !campaign_->own_vote.is_none() && campaign_->own_vote <= output_.durable()) {
    // The candidate's own vote is now durable, so it can be counted.
    campaign_->own_vote = WriteSeq();
    count_vote(config_.self, true, uncertain_tail_);
  }
  if (!leader_state_) {
    return;
  }
  const LogIndex before = leader_state_->own_match;
  while (!leader_state_->own_writes.empty() && leader_state_->own_writes.front().write_seq <= output_.durable()) {
    leader_state_->own_match = leader_state_->own_writes.front().last;
    leader_state_->own_writes.pop_front();
  }
  if (leader_state_->own_match != before) {
    advance_commit();
    send_notices(LogIndex());
  }
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const SendDropped& input) {
  if (Progress* follower = leader_state_ ? find_follower(input.to) : nullptr; follower != nullptr) {
    trace(Point::send_dropped, input.to.value(), input.first.value());
    follower->on_send_dropped(input.first);
    replicate_to(*follower);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const PeerUp& input) {
  const bool is_new_incarnation = links_.on_up(input);
  if (Progress* follower = leader_state_ ? find_follower(input.node) : nullptr; follower != nullptr) {
    if (is_new_incarnation) {
      trace(Point::follower_restarted, input.node.value(), follower->match().value());
      follower->on_restarted();
    } else {
      follower->on_reconnected(log_.last_index());
    }
    replicate_to(*follower, true);
  }
  if (!config_.may_quiesce) {
    shorten_timeout_when_connected();
  } else if (quiescence_.on_peer_up(context(), input.node, is_new_incarnation)) {
    shorten_timeout_after_peer_down(input.node);
  }
  hasten_first_election(Duration());
  repair_.request_terms(context());
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const PeerDown& input) {
  if (!config_.may_quiesce) {
    Base::handle(input);
  } else if (links_.on_down(input) && quiescence_.on_peer_down(context(), input.node)) {
    shorten_timeout_after_peer_down(input.node);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const RolledBack& input) {
  uncertain_tail_ = !input.is_withdrawn;
  if (input.highest_term > hard_.term) {
    adopt_term(input.highest_term, NodeId(), RoleCause::higher_message);
  } else if (campaign_) {
    become_follower(NodeId(), RoleCause::would_not_be_elected);  // the campaign has counted this replica's vote in full
  }
}

// ---- messages -------------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::handle(const Receive& input) {
  has_room_ = input.has_room;
  const std::optional<Message> message =
      received_message<Types::Core::kPrefix, Point>(input, config_, output_, Types::kDecode);
  if (!message) {
    return;
  }
  std::visit([&](const auto& one) { handle_message(input.from, one, input.entries); }, *message);
}

template <class Types>
template <class One>
void ReplicatedLogCore<Types>::handle_message(NodeId from, const One& message, Entries entries) {
  if constexpr (Types::template kIsVoteRequest<One>) {
    on_peer_without_leader(from);
  }
  if constexpr (Types::template kHandlesTerm<One>) {
    self().on(from, message);
  } else if (!admit(from, message)) {
    return;
  } else if constexpr (Types::template kHasEntries<One>) {
    const EntryId previous = previous_of(message);
    if (!are_valid_entries(previous, entries)) {
      trace_refused(from, entries);
    } else if (follow(from)) {
      handle_append_entries(from, previous, message.commit, entries);
    }
  } else {
    self().on(from, message);
  }
  if (config_.may_quiesce) {
    quiescence_.after_message(context(), from);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::on_peer_without_leader(NodeId from) {
  if (config_.may_quiesce && quiescence_.on_peer_without_leader(context(), from)) {
    shorten_timeout_after_peer_down(from);
  }
}

template <class Types>
template <class One>
bool ReplicatedLogCore<Types>::admit(NodeId from, const One& message) {
  if constexpr (std::is_same_v<One, ReadResponse>) {
    repair_.on_read_response(context(), from, message);
  }
  constexpr bool is_of_leader = Types::template kHasEntries<One> || is_one_of<One, Heartbeat, CommitNotice, Quiesce>;
  if (message.term > hard_.term) {
    adopt_term(message.term, is_of_leader ? from : NodeId(), RoleCause::higher_message);
    return true;
  }
  if (message.term == hard_.term || Types::template kIsVoteResponse<One> || is_one_of<One, ReadRequest, Wake>) {
    return true;
  }
  notify_deposed_leader(from, message);
  return false;
}

/// Responds to a leader of an older term with this replica's term, so that it steps down. Otherwise, as long as no node
/// campaigns, that leader would stay in office and this replica could never follow it.
template <class Types>
template <class One>
void ReplicatedLogCore<Types>::notify_deposed_leader(NodeId from, const One& message) {
  if constexpr (Types::template kHasEntries<One>) {
    trace(Point::deposed_leader_notified, from.value(), message.term.value());
    send(from, AppendRejected{.term = hard_.term, .rejected = previous_of(message).index});
  } else if constexpr (std::is_same_v<One, Heartbeat>) {
    trace(Point::deposed_leader_notified, from.value(), message.term.value());
    send(from, HeartbeatResponse{.term = hard_.term, .round = message.round});
  } else if constexpr (std::is_same_v<One, Quiesce>) {
    trace(Point::deposed_leader_notified, from.value(), message.term.value());
    send(from, HeartbeatResponse{.term = hard_.term});
  } else {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
  }
}

}  // namespace quorate::consensus

#include "consensus/replicated_log/append_entries.h"
#include "consensus/replicated_log/election.h"
#include "consensus/replicated_log/follower.h"
#include "consensus/replicated_log/leader.h"
#include "consensus/replicated_log/leadership_transfer.h"
#include "consensus/replicated_log/membership.h"
#include "consensus/replicated_log/reads.h"
#include "consensus/replicated_log/snapshot.h"
#include "consensus/replicated_log/state_hash.h"
