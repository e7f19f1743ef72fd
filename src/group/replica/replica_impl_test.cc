#include "group/replica/replica_impl.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "group/fakes_for_test.h"

namespace quorate::group {
namespace {

using namespace consensus;  // NOLINT(google-build-using-namespace)
using namespace std::chrono_literals;
using testing::Test;

class ReplicaImplTest : public Test, public FakeHost {
 protected:
  ReplicaImplTest() { begin(LogIndex()); }

  void begin(LogIndex applied, bool terms_rise = false) {
    node_.mesh = &mesh_;
    state_machine_.done = applied;
    ReplicaStart start{.group = GroupId(1), .self = NodeId(1), .applied = applied, .terms_rise = terms_rise};
    start.core = std::make_unique<FakeCore>(core_);
    start.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
    replica_ = std::make_unique<ReplicaImpl>(std::move(start), node_, limits_, state_machine_, service_);
  }
  void start() {
    replica_->start();
    events_.clear();
  }
  /// Gives the core an input, upon which it emits the effects of `script`.
  void effects(const std::function<void(FakeCore::Script&)>& script) {
    core_.on_input = [&script, used = false](const Input&, FakeCore::Script& core) mutable {
      if (!std::exchange(used, true)) {
        script(core);
      }
    };
    replica_->on_message(NodeId(2), "go", {});
    core_.on_input = nullptr;
  }
  /// Three proposals are appended in term 1. The first is committed, and then an entry of term 2 at the second's index.
  [[nodiscard]] Events replace_the_second_of_three() {
    start();
    for (std::uint64_t i = 1; i <= 3; ++i) {
      EXPECT_TRUE(replica_->propose(RequestId(i), Buffer::copy_of("x"), {}));
    }
    loop_.end_iteration();
    effects([](FakeCore::Script& core) {
      core.persist({put(1, 1, "a"), put(2, 1, "b"), put(3, 1, "c")});
      for (std::uint64_t i = 1; i <= 3; ++i) {
        core.emit(Appended{RequestId(i), {LogIndex(i), Term(1)}});
      }
      core.emit(Commit{LogIndex(1)});
    });
    (void)happened();
    effects([](FakeCore::Script& core) {
      core.persist({TruncateFrom{LogIndex(2)}, put(2, 2, "d")});
      core.emit(Commit{LogIndex(2)});
    });
    return happened();
  }
  [[nodiscard]] Events reported() { return std::exchange(core_.reported, {}); }
  [[nodiscard]] Events happened() { return std::exchange(events_, {}); }

  FakeStateMachine state_machine_{events_};
  FakeService service_{events_};
  FakeCore::Script core_;
  ReplicaLimits limits_{
      .max_uncommitted_bytes = 100, .uncommitted_share_bytes = 100, .max_attached_bytes = 40, .slice_entries = 4};
  std::unique_ptr<ReplicaImpl> replica_;
};

TEST_F(ReplicaImplTest, ProposalsOfAnIterationAreOneBatchAndReadsOneRound) {
  start();
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::copy_of("a"), {}));
  EXPECT_TRUE(replica_->propose(RequestId(2), Buffer::copy_of("b"), {}));
  replica_->read(RequestId(3));
  replica_->read(RequestId(4));
  EXPECT_TRUE(reported().empty()) << "nothing before the end of the loop iteration";
  loop_.end_iteration();
  EXPECT_EQ(reported(), (Events{"propose 2", "read 3"}));
}

TEST_F(ReplicaImplTest, LargeBatchesAreSplitToFitIntoOneMessage) {
  start();
  for (std::uint64_t i = 1; i <= 5; ++i) {
    EXPECT_TRUE(replica_->propose(RequestId(i), Buffer::adopt(std::string(15, 'x')), {}));
  }
  loop_.end_iteration();
  EXPECT_EQ(reported(), (Events{"propose 2", "propose 2", "propose 1"}));
}

TEST_F(ReplicaImplTest, ALeadersAppendLeavesWhileItsOwnWriteWaits) {
  start();
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b")});
    core.emit(Send{NodeId(2), Buffer::copy_of("append"), Attach{LogIndex(1), LogIndex(2), Term(1)}, WriteSeq()});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2", "send 2 append +2"}));
}

TEST_F(ReplicaImplTest, AnAcknowledgementWaitsForItsWrite) {
  start();
  effects([](FakeCore::Script& core) {
    const WriteSeq write_seq = core.persist({put(1, 1, "a")});
    core.emit(Send{NodeId(2), Buffer::copy_of("ack"), std::nullopt, write_seq});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1"}));
  (void)reported();
  replica_->on_durable(WriteSeq(1));
  EXPECT_EQ(happened(), (Events{"send 2 ack +0"}));
  EXPECT_EQ(reported(), (Events{"persisted 1"}));
}

TEST_F(ReplicaImplTest, CommittedEntriesAreAppliedInTheSameIterationAndReported) {
  start();
  effects([](FakeCore::Script& core) {
    core.persist({Put{{{LogIndex(1), Term(1)}, EntryKind::noop, {}}}, put(2, 1, "b")});
    core.emit(Commit{LogIndex(2)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2", "skip 1", "execute 2 b"}));
  EXPECT_EQ(reported(), (Events{"receive go +0", "applied 2"}));
  EXPECT_EQ(replica_->applied(), LogIndex(2));
  EXPECT_EQ(applies_, 1);
}

// L-09.
TEST_F(ReplicaImplTest, AReadWaitsUntilItsIndexIsApplied) {
  start();
  state_machine_.is_pending = true;
  replica_->read(RequestId(7));
  loop_.end_iteration();
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "?b")});
    core.emit(Commit{LogIndex(2)});
    core.emit(ServeRead{RequestId(7), LogIndex(2)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2", "execute 1 a"}));
  state_machine_.is_pending = false;
  state_machine_.waits();
  EXPECT_EQ(happened(), (Events{"execute 2 ?b", "serve 7"}));
}

TEST_F(ReplicaImplTest, AReadOfAnAppliedIndexIsServedAtOnce) {
  start();
  replica_->read(RequestId(7));
  replica_->read(RequestId(8));
  loop_.end_iteration();
  effects([](FakeCore::Script& core) { core.emit(ServeRead{RequestId(7), LogIndex()}); });
  EXPECT_EQ(happened(), (Events{"serve 7", "serve 8"}));
}

TEST_F(ReplicaImplTest, ADroppedRoundDropsAllItsReads) {
  start();
  replica_->read(RequestId(7));
  replica_->read(RequestId(8));
  loop_.end_iteration();
  effects([](FakeCore::Script& core) { core.emit(Dropped{RequestId(7), Dropped::Outcome::never}); });
  EXPECT_EQ(happened(), (Events{"lost 7 never", "lost 8 never"}));
}

//
TEST_F(ReplicaImplTest, NothingOvertakesAPendingEntryAndItIsAppliedOnce) {
  start();
  state_machine_.is_pending = true;
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "?a"), put(2, 1, "b")});
    core.emit(Commit{LogIndex(2)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2"}));
  effects([](FakeCore::Script& core) {
    core.persist({put(3, 1, "c")});
    core.emit(Commit{LogIndex(3)});
  });
  EXPECT_EQ(happened(), (Events{"append 2: put 3"})) << "still waiting";
  state_machine_.waits();
  EXPECT_TRUE(happened().empty()) << "woken, and still pending";
  state_machine_.is_pending = false;
  state_machine_.waits();
  EXPECT_EQ(happened(), (Events{"execute 1 ?a", "execute 2 b", "execute 3 c"}));
  (void)reported();
  state_machine_.waits();
  EXPECT_TRUE(happened().empty()) << "a second wake-up of the same wait finds nothing to do";
}

TEST_F(ReplicaImplTest, ALargeEntryIsAppliedInSeveralIterationsAndNothingOvertakesIt) {
  start();
  state_machine_.parts_left = 2;
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b")});
    core.emit(Commit{LogIndex(2)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2", "part of 1"}));
  EXPECT_EQ(replica_->applied(), LogIndex());
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(happened(), (Events{"part of 1"}));
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(happened(), (Events{"execute 1 a", "execute 2 b"}));
}

TEST(SliceWork, adapts_while_it_is_shared) {
  SliceWork work(4000, 4ms);
  work.on_slice(work.share_of(4), 4ms, 4);
  EXPECT_EQ(work.share_of(4), 500U);
}

TEST(SliceWork, grows_with_the_other_work_of_the_loop) {
  SliceWork work(1000, 4ms);
  work.on_slice(1000, 4ms, 1, 8ms);
  EXPECT_EQ(work.units(), 2000U);
  work.on_slice(2000, 16ms, 1, 1s);
  EXPECT_EQ(work.units(), 2000U);
}

TEST(SliceWork, fits_the_time_of_a_slice) {
  SliceWork work(1000, 4ms);
  work.on_slice(1000, 40ms);
  EXPECT_EQ(work.units(), 500U);  // it changes in steps
  for (int i = 0; i < 10; ++i) {
    work.on_slice(work.units(), Duration(static_cast<std::int64_t>(work.units()) * 40us));
  }
  EXPECT_EQ(work.units(), 100U);
  work.on_slice(10, 1s);
  EXPECT_EQ(work.units(), 100U) << "too little work to learn from";
  work.on_slice(100, Duration());
  EXPECT_EQ(work.units(), 100U) << "a clock that stands still, as the simulator's, changes nothing";
}

//
TEST_F(ReplicaImplTest, ALongCatchUpIsSplitOverIterations) {
  start();
  effects([](FakeCore::Script& core) {
    std::vector<PersistOp> ops;
    for (std::uint64_t i = 1; i <= 10; ++i) {
      ops.emplace_back(put(i, 1, "x"));
    }
    core.persist(std::move(ops));
    core.emit(Commit{LogIndex(10)});
  });
  EXPECT_EQ(replica_->applied(), LogIndex()) << "so many entries wait until the messages of this iteration have left";
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(replica_->applied(), LogIndex(4));
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(replica_->applied(), LogIndex(8));
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(replica_->applied(), LogIndex(10));
  EXPECT_FALSE(loop_.fire_next(loop_.now()));
}

TEST_F(ReplicaImplTest, AnIterationEndsWhenItsWorkIsDone) {
  limits_.slice_work = 2;
  begin(LogIndex());
  start();
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b"), put(3, 1, "c")});
    core.emit(Commit{LogIndex(3)});
  });
  EXPECT_EQ(replica_->applied(), LogIndex(2)) << "a unit each, and fewer entries than slice_entries";
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(replica_->applied(), LogIndex(3));
}

TEST_F(ReplicaImplTest, ReplicasWithABacklogShareTheWorkOfOneSlice) {
  limits_.slice_entries = limits_.postponed_entries = 1000;
  limits_.slice_work = 400;
  node_.postponed_appliers = 3;  // other replicas
  begin(LogIndex());
  start();
  effects([](FakeCore::Script& core) {
    for (std::uint64_t index = 1; index <= 150; ++index) {
      core.persist({put(index, 1, "a")});
    }
    core.emit(Commit{LogIndex(150)});
  });
  EXPECT_EQ(replica_->applied(), LogIndex(100));
  EXPECT_EQ(node_.postponed_appliers, 4U);
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(replica_->applied(), LogIndex(150));
  EXPECT_EQ(node_.postponed_appliers, 3U);
}

TEST_F(ReplicaImplTest, IfTermsRiseAnEntryOfALaterTermEndsAllEarlierProposals) {
  begin(LogIndex(), /*terms_rise=*/true);
  EXPECT_EQ(replace_the_second_of_three(),
            (Events{"append 2: truncate 2 put 2", "execute 2 d", "lost 2 never", "lost 3 never", "term 2"}));
}

TEST_F(ReplicaImplTest, OtherwiseItEndsOnlyTheProposalAtItsIndex) {
  EXPECT_EQ(replace_the_second_of_three(), (Events{"append 2: truncate 2 put 2", "execute 2 d", "lost 2 never"}));
}

TEST_F(ReplicaImplTest, ProposalsOfAnIterationAreDroppedWhenTheRoleChanges) {
  start();
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::copy_of("a"), {}));
  effects([](FakeCore::Script& core) {
    core.emit(
        RoleChanged{.from = Role::leader, .to = Role::follower, .term = Term(2), .leader = NodeId(2), .reason = ""});
  });
  EXPECT_EQ(happened(), (Events{"lost 1 never", "role 0"}));
  (void)reported();
  loop_.end_iteration();
  EXPECT_TRUE(reported().empty()) << "the core never sees it";
}

TEST_F(ReplicaImplTest, EntriesThatLeftMemoryAreFetchedForApplying) {
  start();
  log_.memory_from = LogIndex(10);
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a")});
    core.emit(Commit{LogIndex(1)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1", "fetch 1-1"}));
  log_.finish_fetch();
  EXPECT_EQ(happened(), (Events{"execute 1 a"}));
}

TEST_F(ReplicaImplTest, AnUnreadableLogStopsTheNode) {
  start();
  log_.memory_from = LogIndex(10);
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a")});
    core.emit(Commit{LogIndex(1)});
  });
  log_.finish_fetch(fail(ErrorCode::corrupt, "damaged"));
  EXPECT_EQ(fatal_, "damaged");
}

TEST_F(ReplicaImplTest, AnUnreadableEntryForAFollowerStopsTheNode) {
  log_.put(1, 1, "old");
  log_.memory_from = LogIndex(2);
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("append"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
  });
  log_.finish_fetch(fail(ErrorCode::corrupt, "damaged"));
  EXPECT_EQ(fatal_, "damaged");
  EXPECT_EQ(happened(), (Events{"fetch 1-1"})) << "nothing is sent";
}

TEST_F(ReplicaImplTest, ASendThatFetchesDelaysOnlyItsOwnDestination) {
  log_.put(1, 1, "old");
  log_.memory_from = LogIndex(2);
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("first"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(2), Buffer::copy_of("second"), std::nullopt, WriteSeq()});
    core.emit(Send{NodeId(3), Buffer::copy_of("other"), std::nullopt, WriteSeq()});
  });
  EXPECT_EQ(happened(), (Events{"fetch 1-1", "send 3 other +0"}));
  log_.finish_fetch();
  EXPECT_EQ(happened(), (Events{"send 2 first +1", "send 2 second +0"}));
}

TEST_F(ReplicaImplTest, ASendOfReplacedEntriesIsDroppedAndReportedInALaterIteration) {
  log_.put(1, 2, "new");
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("stale"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
  });
  loop_.end_iteration();
  EXPECT_TRUE(happened().empty());
  EXPECT_EQ(reported(), (Events{"receive go +0"}));
  EXPECT_TRUE(loop_.fire_next(loop_.now()));
  EXPECT_EQ(reported(), (Events{"dropped 1-1"}));
}

TEST_F(ReplicaImplTest, ASendThatTheLinkRefusesIsReported) {
  log_.put(1, 1, "a");
  mesh_.accepts = false;
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("m"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(2), Buffer::copy_of("plain"), std::nullopt, WriteSeq()});
  });
  (void)reported();
  loop_.pass(1ms);
  EXPECT_EQ(reported(), (Events{"dropped 1-1"}));
}

TEST_F(ReplicaImplTest, OnlyTheBeginningOfATooLargeAttachmentIsSent) {
  for (std::uint64_t i = 1; i <= 5; ++i) {
    log_.put(i, 1, std::string(15, 'x'));
  }
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("m"), Attach{LogIndex(1), LogIndex(5), Term(1)}, WriteSeq()});
  });
  EXPECT_EQ(happened(), (Events{"send 2 m +2"}));
  (void)reported();
  loop_.pass(1ms);
  EXPECT_EQ(reported(), (Events{"dropped 3-5"}));
}

TEST_F(ReplicaImplTest, AnUrgentMessageOvertakesOneThatFetches) {
  log_.put(1, 1, "old");
  log_.memory_from = LogIndex(2);
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("append"), Attach{LogIndex(1), LogIndex(1), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(2), Buffer::copy_of("heartbeat"), std::nullopt, WriteSeq(), /*is_urgent=*/true});
  });
  EXPECT_EQ(happened(), (Events{"fetch 1-1", "send 2 heartbeat +0"}));
}

TEST_F(ReplicaImplTest, NewEntriesAreNotSentAfterAGapThatShorteningLeft) {
  for (std::uint64_t i = 1; i <= 6; ++i) {
    log_.put(i, 1, std::string(15, 'x'));
  }
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("first"), Attach{LogIndex(1), LogIndex(5), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(2), Buffer::copy_of("second"), Attach{LogIndex(6), LogIndex(6), Term(1)}, WriteSeq()});
  });
  EXPECT_EQ(happened(), Events{"send 2 first +2"});
  (void)reported();
  loop_.pass(1ms);
  EXPECT_EQ(reported(), Events{"dropped 3-6"});
}

TEST_F(ReplicaImplTest, OverlappingUnsentEntriesAreReportedOnce) {
  for (std::uint64_t i = 1; i <= 6; ++i) {
    log_.put(i, 1, std::string(15, 'x'));
  }
  start();
  effects([](FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("m"), Attach{LogIndex(2), LogIndex(6), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(3), Buffer::copy_of("m"), Attach{LogIndex(2), LogIndex(6), Term(1)}, WriteSeq()});
    core.emit(Send{NodeId(2), Buffer::copy_of("m"), Attach{LogIndex(1), LogIndex(5), Term(1)}, WriteSeq()});
  });
  (void)reported();
  loop_.pass(1ms);
  EXPECT_EQ(reported(), (Events{"dropped 3-6", "dropped 4-6"}));
}

TEST_F(ReplicaImplTest, ADiskReadIsFollowedByAFewMessagesInTheSameIteration) {
  for (std::uint64_t i = 1; i <= 50; ++i) {
    log_.put(i, 1, std::string(15, 'x'));
  }
  log_.memory_from = LogIndex(51);
  start();
  const auto send_from = [](LogIndex first, FakeCore::Script& core) {
    core.emit(Send{NodeId(2), Buffer::copy_of("m"), Attach{first, LogIndex(50), Term(1)}, WriteSeq()});
  };
  effects([&](FakeCore::Script& core) { send_from(LogIndex(1), core); });
  EXPECT_EQ(happened(), (Events{"fetch 1-50"}));
  core_.on_input = [send_from](const Input& input, FakeCore::Script& core) {
    if (const auto* const dropped = std::get_if<SendDropped>(&input)) {
      send_from(dropped->first, core);
    }
  };
  log_.finish_fetch();
  EXPECT_EQ(happened(), Events(5, "send 2 m +2"));
}

//
TEST_F(ReplicaImplTest, ProposalsAreRefusedWhenTooManyBytesWait) {
  start();
  core_.on_input = [](const Input& input, FakeCore::Script& core) {
    if (const auto* propose = std::get_if<Propose>(&input)) {
      core.emit(Appended{propose->batch[0].request_id, {LogIndex(1), Term(1)}});
    }
  };
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::adopt(std::string(90, 'x')), {}));
  EXPECT_FALSE(replica_->propose(RequestId(2), Buffer::adopt(std::string(20, 'x')), {}));
  loop_.end_iteration();
  EXPECT_FALSE(replica_->propose(RequestId(3), Buffer::adopt(std::string(20, 'x')), {}));
  core_.on_input = nullptr;
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "x")});
    core.emit(Commit{LogIndex(1)});
  });
  EXPECT_TRUE(replica_->propose(RequestId(4), Buffer::adopt(std::string(20, 'x')), {}));
  pushes_back_ = true;
  EXPECT_FALSE(replica_->propose(RequestId(5), Buffer::copy_of("x"), {}));
}

TEST_F(ReplicaImplTest, AllGroupsOfANodeShareTheLimitOfWaitingBytes) {
  limits_.uncommitted_share_bytes = 20;
  start();
  node_.proposed_bytes = 90;  // of other groups
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::adopt(std::string(20, 'x')), {})) << "each group has a share";
  EXPECT_FALSE(replica_->propose(RequestId(2), Buffer::copy_of("x"), {}));
  node_.proposed_bytes = 20;
  EXPECT_TRUE(replica_->propose(RequestId(3), Buffer::copy_of("x"), {}));
}

TEST_F(ReplicaImplTest, AProposalReplacedByAnotherEntryIsReportedAsWithoutEffect) {
  start();
  core_.on_input = [](const Input& input, FakeCore::Script& core) {
    if (std::holds_alternative<Propose>(input)) {
      core.emit(Appended{RequestId(1), {LogIndex(1), Term(1)}});
      core.emit(Appended{RequestId(2), {LogIndex(2), Term(1)}});
    }
  };
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::copy_of("mine"), {}));
  EXPECT_TRUE(replica_->propose(RequestId(2), Buffer::copy_of("also mine"), {}));
  loop_.end_iteration();
  core_.on_input = nullptr;
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "mine"), put(2, 2, "theirs")});
    core.emit(Commit{LogIndex(2)});
  });
  EXPECT_EQ(happened(), (Events{"append 1: put 1 put 2", "execute 1 mine", "execute 2 theirs", "lost 2 never"}));
}

TEST_F(ReplicaImplTest, TheEngineGetsOnlyEntriesThatAreDurableInTheLog) {
  start();
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b")});
    core.emit(Commit{LogIndex(1)});
  });
  EXPECT_EQ(replica_->writable(), LogIndex()) << "executed, but the local write still runs";
  replica_->on_durable(WriteSeq(1));
  EXPECT_EQ(replica_->writable(), LogIndex(1)) << "durable, but not executed further";
}

TEST_F(ReplicaImplTest, AReplacedEntryIsNotDurableUntilItsOwnWriteIs) {
  start();
  effects([](FakeCore::Script& core) { core.persist({put(1, 1, "a"), put(2, 1, "old")}); });
  effects([](FakeCore::Script& core) {
    core.persist({TruncateFrom{LogIndex(2)}, put(2, 2, "new")});
    core.emit(Commit{LogIndex(2)});
  });
  replica_->on_durable(WriteSeq(1));
  EXPECT_EQ(replica_->applied(), LogIndex(2));
  EXPECT_EQ(replica_->writable(), LogIndex(1)) << "the disk has the old entry at index 2";
  replica_->on_durable(WriteSeq(2));
  EXPECT_EQ(replica_->writable(), LogIndex(2));
}

TEST_F(ReplicaImplTest, TheLogIsDiscardedUpToTheLastEntryThatEngineAndMembersHave) {
  start();
  effects([](FakeCore::Script& core) {
    core.persist({put(1, 1, "a"), put(2, 1, "b"), put(3, 1, "c")});
    core.emit(Commit{LogIndex(3)});
  });
  core_.on_input = [](const Input& input, FakeCore::Script& core) {
    if (const auto* taken = std::get_if<SnapshotTaken>(&input)) {
      EXPECT_EQ(taken->membership.voters.size(), 3U);
      core.persist({DiscardBelow{taken->id, taken->membership}});
    }
  };
  (void)happened();
  core_.status.min_match = LogIndex(1);
  EXPECT_FALSE(replica_->discard(LogIndex(3)));
  EXPECT_EQ(happened(), (Events{"append 2: discard 1"}));
  core_.status.min_match = LogIndex(9);
  EXPECT_FALSE(replica_->discard(LogIndex(2)));
  EXPECT_EQ(happened(), (Events{"append 3: discard 2"}));
  EXPECT_TRUE(replica_->discard(LogIndex(3)));
  EXPECT_EQ(happened(), (Events{"append 4: discard 3"}));
  EXPECT_TRUE(replica_->discard(LogIndex(3)));
  EXPECT_TRUE(happened().empty());
  const std::optional<Membership> kept = decode_membership(log_.discard_blob.view());
  ASSERT_TRUE(kept.has_value());
  EXPECT_EQ(kept->voters.size(), 3U);
}

TEST_F(ReplicaImplTest, APostponedTimerArmsNoOtherTimerAndFiresOnce) {
  start();
  effects([](FakeCore::Script& core) { core.emit(SetTimer{TimerKind::election, 100ms, 100ms}); });
  loop_.pass(60ms);
  effects([](FakeCore::Script& core) { core.emit(SetTimer{TimerKind::election, 100ms, 100ms}); });
  (void)reported();
  loop_.pass(99ms);
  EXPECT_TRUE(reported().empty());
  loop_.pass(1ms);
  EXPECT_EQ(reported(), (Events{"timer"}));
  loop_.pass(1s);
  EXPECT_TRUE(reported().empty());
}

TEST_F(ReplicaImplTest, AReplicaThatMustNotCampaignStillStopsTrustingASilentLeader) {
  start();
  node_.history.heartbeat_interval = 1s;
  core_.status.leader = NodeId(2);
  effects([](FakeCore::Script& core) { core.emit(SetTimer{TimerKind::election, 100ms, 100ms}); });
  node_.history.is_listening = true;
  (void)reported();
  loop_.pass(100ms);
  EXPECT_EQ(reported(), (Events{"suspected 2"}));
}

TEST_F(ReplicaImplTest, ATimerMovedNearerFiresAtTheNewTime) {
  start();
  effects([](FakeCore::Script& core) { core.emit(SetTimer{TimerKind::election, 100ms, 100ms}); });
  effects([](FakeCore::Script& core) { core.emit(SetTimer{TimerKind::election, 10ms, 10ms}); });
  (void)reported();
  loop_.pass(10ms);
  EXPECT_EQ(reported(), (Events{"timer"}));
  loop_.pass(1s);
  EXPECT_TRUE(reported().empty());
}

TEST_F(ReplicaImplTest, AfterStopNothingIsSentConfirmedOrServed) {
  start();
  effects([](FakeCore::Script& core) {
    const WriteSeq write_seq = core.persist({put(1, 1, "a")});
    core.emit(Send{NodeId(2), Buffer::copy_of("ack"), std::nullopt, write_seq});
    core.emit(SetTimer{TimerKind::election, 10ms, 10ms});
  });
  (void)reported();
  (void)happened();
  replica_->stop();
  replica_->on_durable(WriteSeq(1));
  replica_->on_message(NodeId(2), "late", {});
  EXPECT_FALSE(replica_->propose(RequestId(1), Buffer::copy_of("x"), {}));
  replica_->read(RequestId(2));
  loop_.pass(1s);
  EXPECT_TRUE(reported().empty());
  EXPECT_TRUE(happened().empty());
}

TEST_F(ReplicaImplTest, FirstEffectsOfACoreAreCarriedOutAtTheStart) {
  core_.emit(SetTimer{TimerKind::election, 10ms, 10ms});
  EXPECT_TRUE(replica_->propose(RequestId(1), Buffer::copy_of("early"), {})) << "waits for the start";
  replica_->start();
  loop_.end_iteration();
  EXPECT_EQ(reported(), (Events{"propose 1"}));
  loop_.pass(10ms);
  EXPECT_EQ(reported(), (Events{"timer"}));
}

}  // namespace
}  // namespace quorate::group
