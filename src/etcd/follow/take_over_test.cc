#include "etcd/follow/take_over.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

using Step = TakeOver::Step;

enum class Fence : std::uint8_t {
  quorum,
  stop,
  both,  ///< the standby takes etcd's addresses, so etcd loses its quorum and is then stopped
};

struct Switch : World {
  explicit Switch(Fence fence) {
    options.removes_quorum = fence != Fence::stop;
    if (fence != Fence::quorum) {
      options.accepted = {"supervisor"};
    }
    if (fence == Fence::both) {
      standby.member.client_urls[0].server = UrlServer::etcd;
    }
    etcd.before("set_alarm", 1, [this] {
      standby.state.fence_index = standby.state.index = log.state.last_index = ++etcd.state.commit;
    });
    save();
    restart();
  }

  void restart() {
    take_over.emplace(etcd, standby, log, files, [this] { return now; }, options);
  }
  void restart_with_stop_fence() {
    options = {.removes_quorum = false, .accepted = {"supervisor"}};
    restart();
  }
  void advance() { EXPECT_TRUE(has_outcome(take_over->advance(), "ok")); }
  void advance_and_wait(int seconds) {
    advance();
    now = now + std::chrono::seconds(seconds);
  }
  /// The follower sees that etcd has stopped, and time passes.
  void stop_etcd_for(int seconds) {
    etcd.is_down = true;
    advance_and_wait(seconds);
  }
  /// Stops etcd when the switch asks for that.
  void run_to(Step step) {
    for (int i = 0; i < 20 && take_over->step() != step; ++i) {
      take_over->step() == Step::await_stop ? stop_etcd_for(6) : advance();
    }
    EXPECT_EQ(take_over->step(), step);
  }
  /// Runs the quorum fence up to its last check.
  void depose_leader() {
    for (int i = 0; i < 20 && etcd.leader != 0; ++i) {
      advance();
    }
  }

  SwitchOptions options;
  Instant now;
  std::optional<TakeOver> take_over;
};

/// An event, and the result of the next advance().
struct Transition {
  const char* description;
  void (*event)(Switch&);
  Step next;
  const char* outcome = "ok";
};

void expect_transitions(Fence fence, Step from, std::span<const Transition> transitions) {
  for (const Transition& row : transitions) {
    SCOPED_TRACE(row.description);
    Switch world(fence);
    world.run_to(from);
    row.event(world);
    EXPECT_TRUE(has_outcome(world.take_over->advance(), row.outcome));
    EXPECT_EQ(world.take_over->step(), row.next);
    EXPECT_TRUE(row.next >= Step::confirm || world.standby.calls["end"] == 0 || world.standby.refuses_commands);
  }
}

constexpr const char* kAlarmsChanged = "error: etcd's alarms have changed";
constexpr const char* kFindings = "error: these findings";

TEST(TakeOver, FencesEtcdAndThenEndsTheStandby) {
  for (const Fence fence : {Fence::quorum, Fence::stop, Fence::both}) {
    Switch world(fence);
    world.run_to(Step::end);
    EXPECT_EQ(world.etcd.take_changes(),
              fence == Fence::stop ? "raise alarm" : "raise alarm, remove 2, remove 3, add voter, depose a, depose a");
    EXPECT_EQ(world.etcd.is_down, fence != Fence::quorum);
    EXPECT_EQ(world.saved().has_lost_quorum, fence == Fence::both);
    world.run_to(Step::done);
    EXPECT_TRUE(world.saved().may_have_ended);
    EXPECT_EQ(world.standby.take_changes(), "compared, verify 11, end 11");
    EXPECT_EQ(world.standby.last_command.payload, "http://a,http://b,http://c");
    EXPECT_GT(world.standby.last_command.term_offset, world.etcd.state.term);
    EXPECT_GT(world.standby.last_command.index_offset, world.etcd.state.commit);
  }
}

TEST(TakeOver, BeginsOnlyIfAllChecksPass) {
  const Transition rows[] = {
      {"a difference", [](Switch& s) { s.standby.leases.clear(); }, Step::compare, "error: the standby differs"},
      {"a finding", [](Switch& s) { s.etcd.config.may_have_v2_keys = true; }, Step::compare, kFindings},
      {"the ended standby of another seed",
       [](Switch& s) {
         s.standby.state.phase = Phase::ended;
         ++s.standby.state.learner;
       },
       Step::compare, "error: the standby was given up"},
  };
  expect_transitions(Fence::quorum, Step::compare, rows);
}

TEST(TakeOver, DoesNotFenceEtcdWhileTheStandbyIsDown) {
  Switch world(Fence::quorum);
  world.run_to(Step::fence);
  world.standby.is_down = true;
  EXPECT_FALSE(world.take_over->advance());
  EXPECT_EQ(world.etcd.take_changes(), "");
}

TEST(TakeOver, VerifiesARevisionThatWasReadUnderTheFence) {
  const Transition rows[] = {
      {"another revision", [](Switch& s) { ++s.etcd.state.revision; }, Step::verify, "error: etcd is at revision 6"},
      {"the standby lags", [](Switch& s) { ++s.etcd.state.commit; }, Step::verify,
       "retry: the standby is 1 entries behind"},
      {"no fence", [](Switch& s) { s.standby.state.fence_index = 0; }, Step::verify, kAlarmsChanged},
      {"a fence after the read", [](Switch& s) { s.standby.state.fence_index = ++s.standby.state.index; }, Step::verify,
       kAlarmsChanged},
      {"the fence is disarmed meanwhile",
       [](Switch& s) {
         s.standby.before("verify", 1, [&s] { s.standby.state.fence_index = 0; });
         s.standby.refuses_commands = true;
       },
       Step::verify, kAlarmsChanged},
      {"an unchanged state needs no space", [](Switch& s) { s.fill_disk(); }, Step::remove_quorum},
  };
  expect_transitions(Fence::quorum, Step::verify, rows);
}

TEST(TakeOver, DoesNotWaitForAStandbyWhoseLearnerHasLeftEtcd) {
  for (const Step step : {Step::compare, Step::verify}) {
    Switch world(Fence::quorum);
    world.run_to(step);
    ++world.etcd.state.commit;
    EXPECT_TRUE(has_outcome(world.take_over->advance(), "retry: the standby is 1 entries behind"));
    world.etcd.erase_member(kLearner);
    EXPECT_TRUE(has_outcome(world.take_over->advance(), "error: the learner was removed from etcd"));
  }
}

TEST(TakeOver, RemovesTheQuorumOnlyUnderTheAlarm) {
  const Transition rows[] = {
      {"the standby sees another alarm", [](Switch& s) { s.standby.state.is_verified = false; }, Step::remove_quorum,
       kAlarmsChanged},
      {"etcd has no alarm", [](Switch& s) { s.etcd.active_alarms.clear(); }, Step::remove_quorum, kAlarmsChanged},
      {"etcd stops with its quorum", [](Switch& s) { s.etcd.is_down = true; }, Step::remove_quorum,
       "retry: down. If this lasts"},
  };
  expect_transitions(Fence::quorum, Step::remove_quorum, rows);
}

TEST(TakeOver, AbandonsTheStandbyIfEtcdsLastMemberHasChanged) {
  const Case cases[] = {
      {"no alarm", [](World& w) { w.etcd.active_alarms.clear(); }, kAlarmsChanged},
      {"another revision", [](World& w) { ++w.etcd.state.revision; }, kAlarmsChanged},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.description);
    Switch world(Fence::quorum);
    world.depose_leader();
    row.prepare(world);
    EXPECT_TRUE(has_outcome(world.take_over->advance(), row.expected));
    EXPECT_EQ(world.standby.state.phase, Phase::abandoned);
  }
}

TEST(TakeOver, WaitsUntilEtcdStaysStopped) {
  const Transition rows[] = {
      {"etcd runs", [](Switch& s) { s.advance_and_wait(60); }, Step::await_stop},
      {"etcd runs without a quorum", [](Switch& s) { s.etcd.leader = 0; }, Step::await_stop},
      {"etcd runs without the alarm", [](Switch& s) { s.etcd.active_alarms.clear(); }, Step::await_stop,
       kAlarmsChanged},
      {"stopped too briefly", [](Switch& s) { s.stop_etcd_for(5); }, Step::await_stop},
      {"stopped long enough", [](Switch& s) { s.stop_etcd_for(6); }, Step::end},
      {"one member runs",
       [](Switch& s) {
         s.etcd.processes["http://c"] = Process::running;
         s.stop_etcd_for(6);
       },
       Step::await_stop},
      {"one member is silent",
       [](Switch& s) {
         s.etcd.processes["http://c"] = Process::silent;
         s.stop_etcd_for(6);
       },
       Step::await_stop},
      {"one host is unreachable",
       [](Switch& s) {
         s.stop_etcd_for(6);
         s.etcd.processes["http://c"] = Process::unknown;
       },
       Step::await_stop, "retry: http://c does not respond"},
      {"an unreachable host is assumed to be off",
       [](Switch& s) {
         s.options.assumes_stopped = true;
         s.restart();
         s.advance();
         s.etcd.processes["http://c"] = Process::unknown;
         s.stop_etcd_for(6);
       },
       Step::end},
      {"a restart begins the wait again",
       [](Switch& s) {
         s.stop_etcd_for(5);
         s.etcd.is_down = false;
         EXPECT_FALSE(s.take_over->advance());
         s.stop_etcd_for(5);
       },
       Step::await_stop},
      {"addresses that are not shared are not checked",
       [](Switch& s) {
         s.standby.failures["members"] = ErrorCode::io;
         s.stop_etcd_for(6);
       },
       Step::end},
  };
  expect_transitions(Fence::stop, Step::await_stop, rows);
}

TEST(TakeOver, WaitsUntilSharedAddressesAreFree) {
  const Transition rows[] = {
      {"etcd runs, and gets no call that needs a quorum",
       [](Switch& s) { s.etcd.before("alarms", 1, [] { ADD_FAILURE(); }); }, Step::await_stop},
      {"an address is still in use",
       [](Switch& s) {
         s.standby.member.busy_urls = {"http://q:2379"};
         s.stop_etcd_for(6);
       },
       Step::await_stop, "retry: member q needs"},
  };
  expect_transitions(Fence::both, Step::await_stop, rows);
}

TEST(TakeOver, AlsoWaitsForTheMembersThatTheFenceHasRemoved) {
  Switch world(Fence::quorum);
  world.run_to(Step::verify);
  world.etcd.erase_member(3);
  world.run_to(Step::remove_quorum);
  world.advance();
  EXPECT_EQ(world.etcd.take_changes(), "raise alarm, remove 2");
  world.restart_with_stop_fence();
  world.advance();
  EXPECT_EQ(world.take_over->describe(), "Stop all etcd members now (http://a, http://b).");
}

TEST(TakeOver, ChecksTheQuorumFenceAgainBeforeTheEnd) {
  const Transition rows[] = {
      {"etcd has a leader again", [](Switch& s) { s.etcd.leader = 1; }, Step::remove_quorum},
      {"etcd has stopped", [](Switch& s) { s.etcd.is_down = true; }, Step::confirm},
      {"an alarm that can never commit", [](Switch& s) { s.log.state.has_unspooled_alarm = true; }, Step::confirm},
      {"a late difference", [](Switch& s) { s.standby.state.difference = "a key"; }, Step::end,
       "error: the standby differs"},
      {"the standby lags", [](Switch& s) { ++s.log.state.last_index; }, Step::end,
       "retry: the standby is 1 entries behind"},
      {"the end cannot be recorded", [](Switch& s) { s.fill_disk(); }, Step::end, "error: no space"},
      {"a refused end is repeated, and needs no space",
       [](Switch& s) {
         s.standby.refuses_commands = true;
         s.advance();
         s.fill_disk();
       },
       Step::end},
  };
  expect_transitions(Fence::quorum, Step::end, rows);
}

TEST(TakeOver, ChecksTheStopAgainBeforeTheEnd) {
  const Transition rows[] = {
      {"etcd runs again", [](Switch& s) { s.etcd.is_down = false; }, Step::await_stop, "retry: etcd has started again"},
      {"an alarm that may have committed", [](Switch& s) { s.log.state.has_unspooled_alarm = true; }, Step::end,
       kAlarmsChanged},
      {"the standby sees another alarm", [](Switch& s) { s.standby.state.is_verified = false; }, Step::end,
       kAlarmsChanged},
  };
  expect_transitions(Fence::stop, Step::end, rows);
}

TEST(TakeOver, IsDoneOnceEveryClientUrlAcceptsAWrite) {
  const Transition rows[] = {
      {"a new process", [](Switch& s) { s.restart(); }, Step::done},
      {"a member is down", [](Switch& s) { s.standby.member.error = "down"; }, Step::confirm},
      {"a URL fails for a while",
       [](Switch& s) {
         s.standby.failures["http://q:2379"] = ErrorCode::io;
         s.advance_and_wait(15);
       },
       Step::confirm},
      {"a URL fails for too long",
       [](Switch& s) {
         s.standby.failures["http://q:2379"] = ErrorCode::io;
         s.advance_and_wait(16);
       },
       Step::confirm, "error: Quorate has taken over"},
      {"a unix socket is not tried",
       [](Switch& s) {
         s.standby.member.advertised_urls = {"unix://q"};
         s.standby.failures["unix://q"] = ErrorCode::io;
       },
       Step::done},
  };
  expect_transitions(Fence::quorum, Step::confirm, rows);
}

TEST(TakeOver, ANewProcessResumesTheQuorumFence) {
  const Transition rows[] = {
      {"not begun: it checks again",
       [](Switch& s) {
         s.restart();
         s.etcd.config.may_have_v2_keys = true;
       },
       Step::compare, kFindings},
      {"not begun: it verifies again",
       [](Switch& s) {
         s.restart();
         ++s.etcd.state.revision;
       },
       Step::compare, "error: etcd is at revision 6"},
      {"begun: it needs no quorum",
       [](Switch& s) {
         s.depose_leader();
         s.restart();
       },
       Step::remove_quorum},
      {"begun: a stop does not replace it",
       [](Switch& s) {
         s.advance();
         s.restart();
         s.etcd.is_down = true;
       },
       Step::remove_quorum},
      {"begun, but no longer verified",
       [](Switch& s) {
         s.depose_leader();
         s.restart();
         s.standby.state.is_verified = false;
       },
       Step::compare, "retry: no leader"},
  };
  expect_transitions(Fence::quorum, Step::remove_quorum, rows);
}

TEST(TakeOver, ANewProcessResumesTheWaitForTheStop) {
  const Transition rows[] = {
      {"etcd is stopped",
       [](Switch& s) {
         s.restart();
         s.etcd.is_down = true;
       },
       Step::await_stop},
      {"etcd was stopped too early",
       [](Switch& s) {
         s.restart();
         s.etcd.is_down = true;
         s.standby.state.is_verified = false;
       },
       Step::compare, "retry: down"},
      {"etcd runs: it verifies again",
       [](Switch& s) {
         s.restart();
         ++s.etcd.state.revision;
       },
       Step::compare, "error: etcd is at revision 6"},
      {"a member cannot listen",
       [](Switch& s) {
         s.restart();
         s.standby.member.errors = {"http://x"};
       },
       Step::compare, "error: member q cannot listen"},
      {"the supervisor is not accepted",
       [](Switch& s) {
         s.options.accepted.clear();
         s.restart();
       },
       Step::compare, kFindings},
  };
  expect_transitions(Fence::stop, Step::await_stop, rows);
}

TEST(TakeOver, ANewProcessTrustsALostQuorumOnlyWhileEtcdIsStopped) {
  const Transition rows[] = {
      {"etcd is stopped",
       [](Switch& s) {
         s.restart();
         s.etcd.is_down = true;
       },
       Step::await_stop},
      {"etcd runs", [](Switch& s) { s.restart(); }, Step::remove_quorum},
      {"etcd stops during the check",
       [](Switch& s) {
         s.restart();
         s.advance();
         s.etcd.is_down = true;
       },
       Step::await_stop},
      {"etcd runs, but does not answer",
       [](Switch& s) {
         s.restart();
         s.advance();
         s.etcd.failures["local_status"] = ErrorCode::io;
       },
       Step::remove_quorum, "retry: local_status failed"},
      {"a second proof needs no space",
       [](Switch& s) {
         s.restart();
         s.advance();
         s.fill_disk();
       },
       Step::await_stop},
  };
  expect_transitions(Fence::both, Step::await_stop, rows);
}

}  // namespace
}  // namespace quorate::etcd::follow::test
