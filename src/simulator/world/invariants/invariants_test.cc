// Each invariant rejects an illegal observation, and accepts a similar legal one.

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "simulator/world/invariants/durable_before_send.h"
#include "simulator/world/invariants/durable_on_quorum.h"
#include "simulator/world/invariants/epoch_without_gaps.h"
#include "simulator/world/invariants/follower_commit.h"
#include "simulator/world/invariants/leader_append_only.h"
#include "simulator/world/invariants/log_matching.h"
#include "simulator/world/invariants/log_term_is_accepted.h"
#include "simulator/world/invariants/match_index_is_durable.h"
#include "simulator/world/invariants/one_value_per_cell.h"
#include "simulator/world/invariants/one_value_per_index.h"
#include "simulator/world/invariants/one_value_per_term.h"
#include "simulator/world/invariants/own_term_commit.h"
#include "simulator/world/invariants/primary_integrity.h"
#include "simulator/world/invariants/promise_kept.h"
#include "simulator/world/invariants/safe_cell_proposals.h"
#include "simulator/world/invariants/safe_proposals.h"
#include "simulator/world/invariants/vote_rule.h"
#include "simulator/world/log_tracker.h"
#include "simulator/world/stub_core_for_test.h"

namespace quorate::sim {
namespace {

using consensus::Commit;
using consensus::Effect;
using consensus::EntryKind;
using consensus::Persist;
using consensus::PersistOp;
using consensus::Put;
using consensus::Role;
using consensus::Send;
using consensus::SetState;
using consensus::TruncateFrom;

class Invariants : public ::testing::Test {
 protected:
  static ReplicaId replica(std::uint64_t node) { return {node, kGroup}; }
  static PersistOp put(std::uint64_t index, std::uint64_t term, std::string_view payload = {}) {
    return Put{{.id = {LogIndex(index), Term(term)}, .kind = EntryKind::command, .payload = Buffer::copy_of(payload)}};
  }
  static Persist persist(std::uint64_t write_seq, std::vector<PersistOp> ops) {
    return {WriteSeq(write_seq), std::move(ops)};
  }
  /// Nodes 1 to 3 start empty.
  void SetUp() override {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      logs_.start(replica(node), {});
      memberships_.start(replica(node), {});
    }
  }
  /// Checks a write, then adds it to the log tracker.
  std::string write(Invariant& invariant, std::uint64_t node, std::vector<PersistOp> ops, const StubCore& core) {
    const Persist what = persist(1, std::move(ops));
    std::string said = check_effect(invariant, node, what, core);
    logs_.write(replica(node), what);
    return said;
  }
  /// Checks an effect that the log tracker has not recorded yet.
  static std::string check_effect(Invariant& invariant, std::uint64_t node, const Effect& effect,
                                  const StubCore& core) {
    return invariant.on_effect(replica(node), effect, core);
  }

  static inline const consensus::RoleChanged kLeads{
      .from = Role::candidate, .to = Role::leader, .term = Term(2), .leader = NodeId(1), .reason = {}};
  LogTracker logs_;
  MembershipTracker memberships_{{.voters = {NodeId(1), NodeId(2), NodeId(3)}}};
  const StubCore leader_{Role::leader, Term(2)};
  const StubCore follower_{Role::follower, Term(2)};
};

TEST_F(Invariants, RejectsAMessageBeforeItsStateIsDurable) {  // I-02
  DurableBeforeSend invariant(logs_);
  const Send at_once{.to = NodeId(2), .message = {}, .attach = {}, .after = {}};
  EXPECT_EQ(check_effect(invariant, 1, at_once, follower_), "");
  logs_.write(replica(1), persist(1, {SetState{}}));
  EXPECT_NE(check_effect(invariant, 1, at_once, follower_), "");
  EXPECT_EQ(
      check_effect(invariant, 1, Send{.to = NodeId(2), .message = {}, .attach = {}, .after = WriteSeq(1)}, follower_),
      "");
  logs_.confirm(replica(1), WriteSeq(1));
  EXPECT_EQ(check_effect(invariant, 1, at_once, follower_), "");
}

TEST_F(Invariants, RejectsACommitWithoutAQuorum) {  // I-05
  DurableOnQuorum invariant(logs_, &memberships_);
  EXPECT_EQ(check_effect(invariant, 1, kLeads, leader_), "");
  for (std::uint64_t node = 1; node <= 2; ++node) {
    logs_.write(replica(node), persist(1, {put(1, 2)}));
  }
  logs_.confirm(replica(1), WriteSeq(1));
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "") << "node 2 has only written it";
  logs_.confirm(replica(2), WriteSeq(1));
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 3, Commit{LogIndex(1)}, follower_), "") << "a follower takes its leader's word";
  logs_.write(replica(2), persist(2, {put(1, 3)}));
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "") << "node 2 has another entry there";
}

TEST_F(Invariants, JudgesACommitByTheMembershipBeforeIt) {  // I-05: the last commit of a leader that removes itself
  DurableOnQuorum invariant(logs_, &memberships_);
  EXPECT_EQ(check_effect(invariant, 1, kLeads, leader_), "");
  const Persist change =
      persist(1, {Put{{.id = {LogIndex(1), Term(2)},
                       .kind = EntryKind::configuration,
                       .payload = consensus::encode_configuration(
                           {.membership = {.voters = {NodeId(2), NodeId(3)}}, .member_urls = {}})}}});
  for (const std::uint64_t node : {1U, 2U}) {
    logs_.write(replica(node), change);
    memberships_.write(replica(node), change);
    logs_.confirm(replica(node), WriteSeq(1));
  }
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(1)}, follower_), "")
      << "only one of the two remaining voters has it";
  logs_.write(replica(3), change);
  logs_.confirm(replica(3), WriteSeq(1));
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, follower_), "");
}

TEST_F(Invariants, AcceptsACommitThatALeaderLearnedFromOthers) {  // I-05, without prefix ids
  DurableOnQuorum invariant(logs_, nullptr);
  EXPECT_EQ(check_effect(invariant, 1, kLeads, leader_), "");
  for (std::uint64_t node = 1; node <= 2; ++node) {
    logs_.write(replica(node), persist(1, {put(1, 2), put(2, 2)}));
    logs_.confirm(replica(node), WriteSeq(1));
  }
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  logs_.start(replica(2), {});  // its disk was damaged
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(2)}, leader_), "") << "this one was never decided";
}

TEST_F(Invariants, CountsACopyThatADamagedDiskHasLost) {  // I-05
  DurableOnQuorum invariant(logs_, &memberships_);
  EXPECT_EQ(check_effect(invariant, 1, kLeads, leader_), "");
  for (std::uint64_t node = 1; node <= 2; ++node) {
    logs_.write(replica(node), persist(1, {put(1, 2)}));
    logs_.confirm(replica(node), WriteSeq(1));
    logs_.write(replica(node), persist(2, {put(2, 2)}));
  }
  logs_.confirm(replica(1), WriteSeq(2));
  consensus::PersistedState damaged;
  damaged.loss.kind = consensus::Loss::Kind::promises;
  logs_.start(replica(2), damaged);
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(2)}, leader_), "") << "it had not been synced";
}

TEST_F(Invariants, RejectsAMatchIndexThatIsTooHigh) {  // I-15
  MatchIndexIsDurable invariant(logs_);
  const std::vector<consensus::MemberProgress> believes = {{.node = NodeId(2), .match = {}, .settled = LogIndex(1)}};
  logs_.write(replica(1), persist(1, {put(1, 2, "x")}));
  logs_.write(replica(2), persist(1, {put(1, 2, "x")}));
  for (const std::uint64_t node : {1U, 2U}) {
    EXPECT_EQ(invariant.on_status(node, kGroup, leader_.status(), LogIndex()), "");
  }
  EXPECT_NE(invariant.on_progress(replica(1), believes), "") << "node 2 has only written it";
  logs_.confirm(replica(2), WriteSeq(1));
  EXPECT_EQ(invariant.on_progress(replica(1), believes), "");
  logs_.write(replica(2), persist(2, {put(1, 3, "y")}));
  logs_.confirm(replica(2), WriteSeq(2));
  EXPECT_NE(invariant.on_progress(replica(1), believes), "") << "it has another value there";
  EXPECT_EQ(invariant.on_status(2, kGroup, StubCore(Role::follower, Term(3)).status(), LogIndex()), "");
  EXPECT_EQ(invariant.on_progress(replica(1), believes), "") << "a later leader had it taken back";
}

/// "?INDEX.TERM" asks for votes in term 5, "+" gives one, "~" a conditional one.
std::optional<consensus::Vote> vote_of(ByteView message) {
  using Kind = consensus::Vote::Kind;
  if (message.starts_with("?")) {
    const EntryId last{LogIndex(static_cast<std::uint64_t>(message[1] - '0')),
                       Term(static_cast<std::uint64_t>(message[3] - '0'))};
    return consensus::Vote{Kind::requested, Term(5), last};
  }
  return consensus::Vote{message == "~" ? Kind::conditional : Kind::given, Term(5), {}};
}

Send speak(std::uint64_t to, std::string_view words, std::uint64_t after = 0) {
  return {.to = NodeId(to), .message = Buffer::copy_of(words), .attach = {}, .after = WriteSeq(after)};
}

TEST_F(Invariants, RejectsAVoteForAnOlderLog) {  // I-16
  VoteRule invariant(logs_, &vote_of);
  logs_.write(replica(1), persist(1, {put(1, 1), put(2, 1)}));
  logs_.write(replica(2), persist(1, {put(1, 1), put(2, 1), put(3, 1)}));
  EXPECT_EQ(check_effect(invariant, 1, speak(2, "?2.1"), follower_), "");
  EXPECT_NE(check_effect(invariant, 2, speak(1, "+"), follower_), "") << "one entry is missing there";
  EXPECT_EQ(check_effect(invariant, 3, speak(1, "+"), follower_), "");
  EXPECT_NE(check_effect(invariant, 3, speak(2, "+"), follower_), "") << "it has voted in this term";
}

TEST_F(Invariants, AcceptsAConditionalVoteForAnyLog) {  // I-16
  VoteRule invariant(logs_, &vote_of);
  logs_.write(replica(2), persist(1, {put(1, 1)}));
  EXPECT_EQ(check_effect(invariant, 1, speak(2, "?0.0"), follower_), "");
  EXPECT_EQ(check_effect(invariant, 2, speak(1, "~"), follower_), "");
}

TEST_F(Invariants, AcceptsARepeatedVote) {  // I-16
  VoteRule invariant(logs_, &vote_of);
  EXPECT_EQ(check_effect(invariant, 1, speak(2, "?0.0"), follower_), "");
  EXPECT_EQ(check_effect(invariant, 2, speak(1, "+", 1), follower_), "");
  invariant.on_ended({2});
  logs_.write(replica(2), persist(1, {put(1, 5)}));
  EXPECT_EQ(check_effect(invariant, 2, speak(1, "+"), follower_), "") << "its disk may have kept the vote";
}

TEST_F(Invariants, AcceptsAnotherVoteIfTheFirstOneNeverLeft) {  // I-16
  VoteRule invariant(logs_, &vote_of);
  EXPECT_EQ(check_effect(invariant, 1, speak(3, "?0.0"), follower_), "");
  EXPECT_EQ(check_effect(invariant, 2, speak(3, "?0.0", 1), follower_), "");
  EXPECT_EQ(check_effect(invariant, 3, speak(1, "+", 1), follower_), "");
  invariant.on_ended({3});
  EXPECT_EQ(check_effect(invariant, 3, speak(2, "+", 1), follower_), "");
  invariant.on_durable(replica(3), WriteSeq(1));
  invariant.on_ended({3});
  EXPECT_NE(check_effect(invariant, 3, speak(1, "+", 1), follower_), "");
}

TEST_F(Invariants, RejectsACommitOfAnOlderTermByCounting) {  // I-14, R-01
  OwnTermCommit invariant(logs_);
  logs_.write(replica(1), persist(1, {put(1, 1), put(2, 2)}));
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(2)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, follower_), "");
}

TEST_F(Invariants, RejectsALeaderThatRemovesItsEntries) {  // I-11
  LeaderAppendOnly invariant(logs_);
  logs_.write(replica(1), persist(1, {put(1, 1)}));
  EXPECT_EQ(check_effect(invariant, 1, persist(2, {put(2, 2)}), leader_), "");
  EXPECT_NE(check_effect(invariant, 1, persist(2, {put(1, 2)}), leader_), "");
  EXPECT_NE(check_effect(invariant, 1, persist(2, {TruncateFrom{LogIndex(1)}}), leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, persist(2, {TruncateFrom{LogIndex(1)}}), follower_), "");
}

TEST_F(Invariants, RejectsAnEntryWithTwoPredecessors) {  // I-12
  LogMatching invariant(logs_);
  EXPECT_EQ(write(invariant, 1, {put(1, 1), put(2, 2)}, follower_), "");
  EXPECT_EQ(write(invariant, 2, {put(1, 1)}, follower_), "");
  EXPECT_EQ(write(invariant, 2, {put(2, 2)}, follower_), "");
  EXPECT_NE(write(invariant, 3, {put(1, 2), put(2, 2)}, follower_), "");
}

TEST_F(Invariants, RejectsAnEntryOfATermThatWasNotAccepted) {  // I-38
  LogTermIsAccepted invariant;
  EXPECT_EQ(check_effect(invariant, 1, persist(1, {put(1, 1), put(2, 2)}), follower_), "");
  EXPECT_NE(check_effect(invariant, 1, persist(1, {put(1, 1), put(2, 3)}), follower_), "");
}

TEST_F(Invariants, RejectsATermWithoutItsFirstEntry) {  // I-39
  EpochWithoutGaps invariant(logs_);
  const auto noop = [](std::uint64_t index, std::uint64_t term) {
    return Put{{.id = {LogIndex(index), Term(term)}, .kind = EntryKind::noop, .payload = {}}};
  };
  EXPECT_EQ(write(invariant, 1, {noop(1, 1), put(2, 1)}, follower_), "");
  EXPECT_NE(check_effect(invariant, 1, persist(2, {put(3, 2)}), follower_), "");
  EXPECT_NE(check_effect(invariant, 1, persist(2, {put(4, 1)}), follower_), "") << "a gap";
  EXPECT_EQ(check_effect(invariant, 1, persist(2, {noop(3, 2), put(4, 2)}), follower_), "");
}

TEST_F(Invariants, RejectsACommitThatALaterLeaderDoesNotKnow) {  // I-37
  PrimaryIntegrity invariant(logs_);
  logs_.write(replica(1), persist(1, {put(1, 1), put(2, 1)}));
  EXPECT_EQ(write(invariant, 2, {put(1, 1), put(2, 2)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(2)}, follower_), "") << "nobody needs that leader yet";
  EXPECT_EQ(check_effect(invariant, 2, Commit{LogIndex(2)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, follower_), "");
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(2)}, follower_), "");
}

TEST_F(Invariants, RejectsTwoValuesAtOneIndex) {  // I-40
  OneValuePerIndex invariant(logs_);
  logs_.write(replica(1), persist(1, {put(1, 1, "x"), put(2, 1, "y")}));
  logs_.write(replica(2), persist(1, {put(1, 2, "x"), put(2, 2, "z")}));
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(2)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 2, Commit{LogIndex(1)}, follower_), "") << "another term, the same value";
  EXPECT_NE(check_effect(invariant, 2, Commit{LogIndex(2)}, follower_), "");
}

TEST_F(Invariants, RejectsAGapInCommittedEntries) {  // I-45
  OneValuePerIndex invariant(logs_);
  logs_.write(replica(1), persist(1, {put(1, 1), put(3, 1)}));
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_NE(check_effect(invariant, 1, Commit{LogIndex(3)}, leader_), "");
  logs_.write(replica(2), persist(1, {consensus::ResetTo{.snapshot = {LogIndex(7), Term(1)}}, put(8, 1)}));
  EXPECT_EQ(check_effect(invariant, 2, Commit{LogIndex(8)}, leader_), "") << "a snapshot has what was before";
}

TEST_F(Invariants, RejectsTwoValuesOfOneIndexAndTerm) {  // I-41
  OneValuePerTerm invariant(logs_);
  EXPECT_EQ(write(invariant, 1, {put(1, 1, "x")}, leader_), "");
  EXPECT_EQ(write(invariant, 2, {put(1, 1, "x")}, follower_), "");
  EXPECT_EQ(write(invariant, 2, {put(1, 2, "y")}, follower_), "");
  EXPECT_NE(write(invariant, 3, {put(1, 1, "y")}, follower_), "");
}

TEST_F(Invariants, RejectsAnAcceptanceBelowAPromise) {  // I-42
  PromiseKept invariant([](ByteView message) -> std::optional<consensus::ImpliedPromise> {
    const auto kind =
        message[0] == 'p' ? consensus::ImpliedPromise::Kind::promised : consensus::ImpliedPromise::Kind::accepted;
    return consensus::ImpliedPromise{kind, Term(static_cast<std::uint64_t>(message[1] - '0'))};
  });
  const auto say = [&](std::uint64_t node, const char* promise, std::uint64_t after) {
    return check_effect(
        invariant, node,
        Send{.to = NodeId(3), .message = Buffer::copy_of(promise), .attach = {}, .after = WriteSeq(after)}, follower_);
  };
  EXPECT_EQ(say(1, "a2", 0), "");
  EXPECT_EQ(say(1, "p3", 0), "");
  EXPECT_EQ(say(1, "a3", 0), "");
  EXPECT_NE(say(1, "a2", 0), "");
  EXPECT_EQ(say(2, "a2", 0), "") << "each keeps its own promises";
  EXPECT_EQ(say(2, "p5", 4), "");
  EXPECT_NE(say(2, "a4", 4), "") << "it knows what it is about to say";
  invariant.on_ended({2});
  EXPECT_EQ(say(2, "a4", 0), "") << "nobody has heard that promise";
  EXPECT_EQ(say(2, "p6", 1), "");
  invariant.on_durable(replica(2), WriteSeq(1));
  invariant.on_ended({2});
  EXPECT_NE(say(2, "a5", 0), "") << "a promise that has left binds the incarnations after";
  EXPECT_EQ(say(2, "a6", 0), "");
}

TEST_F(Invariants, APromiseForACellBindsThatCellOnly) {  // I-42
  PromiseKept invariant([](ByteView message) -> std::optional<consensus::ImpliedPromise> {
    const auto kind =
        message[0] == 'p' ? consensus::ImpliedPromise::Kind::promised : consensus::ImpliedPromise::Kind::accepted;
    return consensus::ImpliedPromise{.kind = kind,
                                     .term = Term(static_cast<std::uint64_t>(message[1] - '0')),
                                     .cell = message.substr(3),
                                     .incarnation = Incarnation(static_cast<std::uint64_t>(message[2] - '0'))};
  });
  const auto say = [&](const char* promise) {
    return check_effect(invariant, 1,
                        Send{.to = NodeId(3), .message = Buffer::copy_of(promise), .attach = {}, .after = WriteSeq()},
                        follower_);
  };
  EXPECT_EQ(say("p32x"), "");
  EXPECT_EQ(say("a21y"), "");
  EXPECT_NE(say("a21x"), "");
  EXPECT_NE(say("a31x"), "") << "the same term, of an earlier incarnation of its proposer";
  EXPECT_EQ(say("a32x"), "");
}

TEST_F(Invariants, RejectsTwoValuesOfOneCell) {  // I-40
  OneValuePerCell invariant;
  const auto choose = [&](std::uint64_t node, const char* cell, const char* value) {
    return invariant.on_chosen(replica(node), {Buffer::copy_of(cell), Buffer::copy_of(value)}, follower_);
  };
  EXPECT_EQ(choose(1, "k", "a"), "");
  EXPECT_EQ(choose(2, "k", "a"), "");
  EXPECT_EQ(choose(1, "l", "b"), "");
  EXPECT_NE(choose(2, "k", "b"), "");
}

TEST_F(Invariants, RejectsAnUnsafeProposalForACell) {  // I-41, I-43, I-05
  // "p2a": proposes a in term 2; "a2": accepted in term 2. One cell; a majority is two of three.
  SafeCellProposals invariant([](ByteView message) -> std::optional<consensus::ImpliedPromise> {
    const auto kind =
        message[0] == 'p' ? consensus::ImpliedPromise::Kind::proposed : consensus::ImpliedPromise::Kind::accepted;
    return consensus::ImpliedPromise{.kind = kind,
                                     .term = Term(static_cast<std::uint64_t>(message[1] - '0')),
                                     .cell = "k",
                                     .value = message.substr(2)};
  });
  const auto say = [&](std::uint64_t node, const char* promise, std::uint64_t after = 0) {
    return check_effect(
        invariant, node,
        Send{.to = NodeId(1), .message = Buffer::copy_of(promise), .attach = {}, .after = WriteSeq(after)}, follower_);
  };
  const auto choose = [&](const char* value) {
    return invariant.on_chosen(replica(1), {Buffer::copy_of("k"), Buffer::copy_of(value)}, follower_);
  };
  EXPECT_EQ(say(1, "p2a"), "");
  EXPECT_NE(say(1, "p2b"), "") << "two values in one term";
  EXPECT_NE(choose("a"), "") << "nobody has accepted it";
  EXPECT_EQ(say(2, "a2", 5), "");
  EXPECT_NE(choose("a"), "") << "not durably";
  invariant.on_durable(replica(2), WriteSeq(5));
  EXPECT_EQ(choose("a"), "");
  EXPECT_EQ(say(3, "p1b"), "") << "too late to be chosen";
  EXPECT_EQ(say(3, "p3a"), "");
  EXPECT_NE(say(3, "p4b"), "");
}

TEST_F(Invariants, RejectsANewValueAtADecidedIndex) {  // I-43
  SafeProposals invariant(logs_);
  const StubCore older(Role::leader, Term(1));
  const StubCore newer(Role::leader, Term(3));
  EXPECT_EQ(write(invariant, 1, {put(1, 2, "x"), put(2, 2, "y")}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(1)}, leader_), "");
  EXPECT_EQ(write(invariant, 3, {put(1, 2, "x"), put(2, 3, "z")}, newer), "") << "2 is not decided";
  EXPECT_EQ(write(invariant, 2, {put(1, 1, "w")}, older), "") << "it is too late for that to be chosen";
  EXPECT_EQ(write(invariant, 2, {put(1, 3, "v")}, follower_), "") << "a follower proposes nothing";
  const StubCore fourth(Role::leader, Term(4));
  EXPECT_NE(write(invariant, 2, {put(1, 4, "v")}, fourth), "");
}

TEST_F(Invariants, RejectsACommitThatNoLeaderHasMade) {  // I-44
  FollowerCommit invariant;
  EXPECT_NE(check_effect(invariant, 2, Commit{LogIndex(1)}, follower_), "");
  EXPECT_EQ(check_effect(invariant, 1, kLeads, leader_), "");
  EXPECT_EQ(check_effect(invariant, 1, Commit{LogIndex(3)}, leader_), "");
  EXPECT_EQ(check_effect(invariant, 2, Commit{LogIndex(3)}, follower_), "");
  EXPECT_NE(check_effect(invariant, 2, Commit{LogIndex(4)}, follower_), "");
  EXPECT_NE(check_effect(invariant, 3, Commit{LogIndex(3)}, StubCore(Role::follower, Term(1))), "")
      << "it has not accepted the term of that leader";
}

TEST_F(Invariants, TheLedgerKeepsDurableWritesAfterACrash) {
  logs_.write(replica(1), persist(1, {put(1, 1), put(2, 1)}));
  logs_.confirm(replica(1), WriteSeq(1));
  logs_.write(replica(1), persist(2, {TruncateFrom{LogIndex(2)}, put(2, 2)}));
  EXPECT_TRUE(logs_.has_durably(replica(1), {LogIndex(1), Term(1)}));
  EXPECT_FALSE(logs_.has_durably(replica(1), {LogIndex(2), Term(2)}));
  logs_.write(replica(1), persist(3, {consensus::DiscardBelow{.id = {LogIndex(1), Term(1)}, .membership = {}}}));
  EXPECT_EQ(logs_.term_at(replica(1), LogIndex(1)), Term(1)) << "where the log begins";
  EXPECT_EQ(logs_.term_at(replica(1), LogIndex(2)), Term(2));
  consensus::PersistedState recovered;
  recovered.discarded = {LogIndex(1), Term(1)};
  recovered.log.push_back({.id = {LogIndex(2), Term(2)}, .payload = {}});
  logs_.start(replica(1), recovered);
  EXPECT_TRUE(logs_.has_durably(replica(1), {LogIndex(2), Term(2)}));
  EXPECT_FALSE(logs_.has_durably(replica(1), {LogIndex(3), Term(2)}));
}

}  // namespace
}  // namespace quorate::sim
