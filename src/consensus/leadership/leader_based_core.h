#pragma once
// The common part of the cores of all protocols with an elected leader. It detects an unresponsive leader, a lost
// quorum, and a stall of the leader's disk. It transfers leadership, appends commands, and serves linearizable reads
// (Ongaro's thesis, 6.4).
//
// A protocol derives its core from this class. The template arguments are the derived class, its trace points, and its
// leader state. The leader state extends LeaderState, and has `followers` (sorted by node) and `own_writes`. This class
// calls the protocol's own functions as self().function(). The trace points have the same names in each protocol.
// Invariants:
//   1. At most one heartbeat round for reads is in flight; reads that arrive meanwhile share the next round.
//   2. A follower that is in touch with its leader supports no other candidate (thesis 4.2.3).
// Part of a core. The definitions are in election_timeout.h, leader_step_down.h, deferred_appends.h,
// local_readers.h, read_index.h and here.

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "consensus/contract/core.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/contract/step_output.h"
#include "consensus/contract/trace_names.h"
#include "consensus/leadership/leader_state.h"
#include "consensus/leadership/membership_history.h"
#include "consensus/leadership/peer_link_state.h"

namespace quorate::consensus {

/// Whether a follower has heard from its leader recently.
enum class LeaderContact : std::uint8_t { none, fresh, silent };

/// A leader that this node has given up on before the election timeout (PeerSuspected).
struct Suspicion {
  NodeId leader;
  std::uint64_t round = 0;    ///< the term of the suspected leader
  std::uint64_t retries = 0;  ///< remaining pre-vote retries with a short delay
};

template <class Self, class Point, class Leadership>
class LeaderBasedCore : public Core {
 public:
  void take_effects(std::vector<Effect>& out) override { output_.take(out); }

 protected:
  using Follower = typename decltype(Leadership::followers)::value_type;

  LeaderBasedCore(const CoreConfig& config, PersistedState& state)
      : config_(config),
        memberships_(state.membership.voters.empty() ? config.initial_membership : state.membership, state.discarded),
        uncertain_tail_(state.uncertain_tail) {}

  // ---- inputs that every protocol handles alike
  void handle(const TimerFired& input);
  void handle(const Read& input) { begin_read(input); }
  void handle(const Applied& input) {
    QUORATE_ASSERT(input.index <= commit_, "only committed entries are applied", input.index, commit_);
  }
  /// Discards the log up to `input.id`. The runtime decides how much log to retain for followers that lag slightly.
  void handle(const SnapshotTaken& input);
  void handle(const PeerDown& input) {
    if (links_.on_down(input)) {
      shorten_timeout_after_peer_down(input.node);
      stop_deferring();
    }
  }
  void handle(const PeerSuspected& input);
  void handle(const LocalReaders& input);

  // ---- effects
  void emit(Effect effect) { output_.emit(std::move(effect)); }
  template <class AnyPoint>
  void trace(AnyPoint point, std::uint64_t a = 0, std::uint64_t b = 0) {
    output_.trace(trace_name<Self::kPrefix>(point), a, b);
  }
  void drop(std::span<const Proposal> batch) {
    for (const Proposal& proposal : batch) {
      emit(Dropped{proposal.request_id, Dropped::Outcome::never});
    }
  }

  /// Call it after sending a message that promises nothing. To this node's leader it need not wait for the hard state,
  /// because a quorum has that term already. So a follower can follow a new leader while its disk stalls.
  void hurry_to_leader(NodeId to, WriteSeq after) {
    if (has_room_ && to == leader_ && after.is_none()) {
      output_.release_last_send();
    }
  }
  /// The field `has_room` of a heartbeat response. It is set only while it matters.
  [[nodiscard]] std::uint64_t room_to_report() const {
    return has_room_ && std::max(log_write_seq_, output_.state_write()) > output_.durable() ? 1 : 0;
  }

  /// Traces why the entries of a message are rejected.
  void trace_refused(NodeId from, std::span<const Entry> entries) {
    for (const Entry& entry : entries) {
      codec::UnknownField unknown;
      if (entry.kind == EntryKind::configuration && !decode_configuration(entry.payload.view(), &unknown) &&
          unknown.is_present()) {
        trace(Point::critical_field_unknown, from.value(), unknown.number);
        return;
      }
    }
    trace(Point::malformed_message, from.value(), entries.size());
  }

  // ---- election_timeout.h
  void on_election_timer();
  /// Called when a message from this node's leader arrives.
  void on_leader_contact();
  /// Restarts the election timer with a full random timeout.
  void reset_election_timer(LeaderContact leader_contact);
  /// The factor by which reset_election_timer() widens the timeout. A protocol may define its own.
  [[nodiscard]] static Duration::rep election_back_off() { return 1; }
  void shorten_timeout_after_peer_down(NodeId node);
  void shorten_timeout_when_connected();
  [[nodiscard]] bool suspects_leader() const { return !leader_.is_none() && leader_ == suspicion_.leader; }
  /// True if this node is the leader or has heard from it recently. It must then not help to elect another leader.
  [[nodiscard]] bool trusts_leader() const {
    return is_leader() || (!leader_.is_none() && leader_contact_ == LeaderContact::fresh);
  }

  // ---- leader_step_down.h
  /// Called with every regular heartbeat. Returns false if the leader has lost its quorum and stepped down.
  [[nodiscard]] bool check_quorum();
  void transfer_if_disk_stalls();
  void on_transfer_tick();
  /// Returns the voter with the longest log among those that count for quorums and whose link is not known to be down.
  /// If there is no such voter, it chooses among the rest. It returns none if there is no other voter.
  [[nodiscard]] NodeId most_up_to_date_voter() const;

  // ---- deferred_appends.h
  /// Sends the new entries from index `first` on to each follower, or defers them. `commands` is empty if the new
  /// entries are not commands.
  void replicate_new(LogIndex first, std::span<const Proposal> commands);
  /// Called when a quorum has all entries up to `index`. Marks the followers that lack that entry as spare: the quorum
  /// did not need them, so appends to them may be deferred.
  void find_spare_followers(LogIndex index);
  void send_deferred();
  /// Sends all deferred entries, and defers no more until the next commit.
  void stop_deferring();

  // ---- local_readers.h
  /// Records whether the follower has local readers. Called for each heartbeat response.
  void note_readers(Follower& follower, bool has_readers);
  void count_commit();
  /// Halves the count of recent commits. Called with each regular heartbeat.
  void age_commit_count() { leader_state_->recent_commits /= 2; }
  /// True if a client could notice it when commit notifications to this follower are delayed.
  [[nodiscard]] bool is_delay_visible(const Follower& follower) const;

  // ---- the log
  /// Writes the commands as entries from `first` on, and reports them as appended. Returns the last index.
  LogIndex write_commands(std::span<const Proposal> batch, LogIndex first, Term term);
  /// Delays a commit notification by at most `commit_notice_delay`, so that the index can be piggybacked on another
  /// message.
  void delay_notice(Point point, LogIndex index);

  // ---- reads
  void begin_read(const Read& input);
  template <class Request>
  void handle_read_request(NodeId from, const Request& message);
  template <class Response>
  void handle_read_response(NodeId from, const Response& message);
  void read_at_leader(ReadQueue::Read read);
  void begin_read_round();
  /// Assigns every waiting read to the heartbeat round that starts now, whether or not it is a regular heartbeat.
  void mark_reads_begun();
  void serve_confirmed_reads();
  void drop_reads();
  void resend_reads();

  // ---- accessors
  [[nodiscard]] bool is_leader() const { return role_ == Role::leader; }
  [[nodiscard]] const Membership& membership() const { return memberships_.current(); }
  [[nodiscard]] bool is_voter() const { return membership().is_voter(config_.self); }
  [[nodiscard]] const Follower* find_follower(NodeId node) const {
    const auto at = std::ranges::lower_bound(leader_state_->followers, node, {}, &Follower::node);
    return at == leader_state_->followers.end() || at->node() != node ? nullptr : &*at;
  }
  [[nodiscard]] Follower* find_follower(NodeId node) {
    return const_cast<Follower*>(std::as_const(*this).find_follower(node));  // NOLINT: the object is not const
  }
  /// For Core::hash_into(): hashes this base class's fields, except their protocol-specific parts.
  void hash_shared(Hasher& hasher) const;
  [[nodiscard]] Self& self() { return static_cast<Self&>(*this); }
  [[nodiscard]] const Self& self() const { return static_cast<const Self&>(*this); }

  CoreConfig config_;
  MembershipHistory memberships_;
  WriteSeq log_write_seq_;  ///< the last write of log entries; acknowledgements are held until it is durable

  // ---- volatile, in every role
  Role role_ = Role::follower;
  NodeId leader_;
  LeaderContact leader_contact_ = LeaderContact::none;
  bool heard_any_leader_ = false;  ///< true if this incarnation has heard from any leader
  bool has_readers_ = false;       ///< clients read this replica's state without asking the leader (LocalReaders)
  bool has_room_ = false;          ///< Receive::has_room of the last message
  Suspicion suspicion_;
  LogIndex commit_;
  LogIndex min_match_;
  /// The last frame of the log was damaged, and may have been acknowledged (PersistedState::uncertain_tail).
  bool uncertain_tail_ = false;
  Links links_;

  // ---- volatile, in one role
  std::optional<Leadership> leader_state_;
  ForwardedReads forwarded_;

  // ---- this step's effects
  StepOutput output_;

 private:
  void serve(const ReadQueue::Read& read);
};

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::handle(const TimerFired& input) {
  switch (input.kind) {
    case TimerKind::election: on_election_timer(); break;
    case TimerKind::heartbeat: self().on_heartbeat_timer(); break;
    case TimerKind::notice:
      if (leader_state_ && !leader_state_->notice_for.is_none()) {
        send_deferred();
        // Send the delayed commit notifications. Clearing `notice_for` makes the next one wait for a new timer, so that
        // under steady load another message can carry the commit index instead.
        self().send_notices(std::exchange(leader_state_->notice_for, LogIndex()));
      }
      break;
    case TimerKind::retry: self().on_retry_timer(); break;
  }
}

template <class Self, class Point, class Leadership>
LogIndex LeaderBasedCore<Self, Point, Leadership>::write_commands(std::span<const Proposal> batch, LogIndex first,
                                                                  Term term) {
  output_.reserve(batch.size() + leader_state_->followers.size() + 2);
  std::vector<PersistOp>& ops = output_.write();
  ops.reserve(ops.size() + batch.size());
  LogIndex index = first;
  for (const Proposal& proposal : batch) {
    ops.emplace_back(Put{{.id = {index, term}, .kind = EntryKind::command, .payload = proposal.payload}});
    index = index.next();
  }
  index = first;
  for (const Proposal& proposal : batch) {
    emit(Appended{proposal.request_id, {index, term}});
    if (Follower* waits = proposal.origin.is_none() ? nullptr : find_follower(proposal.origin); waits != nullptr) {
      waits->awaited = index;
    }
    index = index.next();
  }
  return index.previous();
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::handle(const SnapshotTaken& input) {
  auto& log = self().log_;
  if (input.id.index <= log.discarded().index) {
    return;
  }
  if (input.id.index > commit_ || !log.has(input.id)) {
    trace(Point::discard_refused, input.id.index.value());
    return;
  }
  trace(Point::log_discarded, input.id.index.value());
  output_.write().emplace_back(DiscardBelow{input.id, memberships_.at(input.id.index).membership});
  log.discard_below(input.id);
  memberships_.discard_below(input.id.index);
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::delay_notice(Point point, LogIndex index) {
  if (leader_state_->notice_for.is_none() && config_.commit_notice_delay != Duration::max()) {
    trace(point, index.value());
    leader_state_->notice_for = index;
    output_.set_timer(TimerKind::notice, config_.commit_notice_delay, config_.commit_notice_delay);
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::hash_shared(Hasher& hasher) const {
  memberships_.hash_into(hasher);
  for (const WriteSeq write_seq : {output_.issued(), output_.state_write(), log_write_seq_}) {
    hasher.add(write_seq > output_.durable() ? write_seq.value() - output_.durable().value() : 0);
  }
  hasher.add(static_cast<std::uint64_t>(role_));
  hasher.add(leader_);
  hasher.add(static_cast<std::uint64_t>(leader_contact_));
  hasher.add((heard_any_leader_ ? 1U : 0U) | (uncertain_tail_ ? 2U : 0U) | (has_readers_ ? 4U : 0U) |
             (has_room_ ? 8U : 0U));
  hasher.add(commit_);
  hasher.add(min_match_);
  if (!suspicion_.leader.is_none()) {
    for (const std::uint64_t number : {suspicion_.leader.value(), suspicion_.round, suspicion_.retries}) {
      hasher.add(number);
    }
  }
  links_.hash_into(hasher);
  forwarded_.hash_into(hasher);
}

}  // namespace quorate::consensus

#include "consensus/leadership/deferred_appends.h"
#include "consensus/leadership/election_timeout.h"
#include "consensus/leadership/leader_step_down.h"
#include "consensus/leadership/local_readers.h"
#include "consensus/leadership/read_index.h"
