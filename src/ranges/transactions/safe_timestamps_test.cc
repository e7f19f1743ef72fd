#include "ranges/transactions/safe_timestamps.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

/// The component runs on node 1. The test supplies its events, and the other nodes' messages.
struct SafeTimestampsTest : ClusterTest {
  using Report = PromiseCall::Range;

  SafeTimestampsTest() {
    has_transactions = false;
    options.safe_timestamps_last = 4 * kElectionTimeout;
    start(3);
    commits.emplace(member().shared, oracle.emplace(member().shared));
    reset();
  }
  void reset() { safe.emplace(member().shared, *oracle, *commits); }
  const LocalRange& range() { return range_at("k"); }
  Report current() { return {kFirst, range().replica->status().term, range().replica->status().last}; }
  void follow(std::uint64_t n) { lead(group_of(kFirst), n); }

  void next_round() {
    member(2).requests.clear();
    safe->keep_advancing();
    until([&] { return !member(2).requests.empty(); });
  }
  /// Node `from` responds in the current round. Returns the range's safe timestamp.
  Timestamp respond(std::uint64_t from, Timestamp ts, const std::vector<Report>& reports, bool is_complete = false) {
    member().inject_response<PromiseCall>(from, member(from).requests.back(),
                                          {.ts = ts, .is_complete = is_complete, .ranges = reports});
    return safe->of(range());
  }
  /// Begins anew with node 2's promise of timestamp 10.
  void reach_ten() {
    reset();
    follow(2);
    next_round();
    EXPECT_EQ(respond(2, 10, {current()}), 10U);
  }
  /// Node 2 asks for a promise.
  PromiseCall::Response ask(CallId last_response, Timestamp ts = 10) {
    return safe->promise_to(NodeId(2), {.ts = ts, .last_response = last_response});
  }

  std::optional<TimestampOracle> oracle;
  std::optional<ConcurrencyManager> commits;
  std::optional<SafeTimestamps> safe;
};

/// A range at log index 1 with any descriptor, outside of a key space.
struct DetachedRange final : RangeEvents {
  DetachedRange(const Descriptor& descriptor, group::Replica* replica) : range(descriptor.id, store, *this) {
    env::RecordBatch batch;
    RangeStateMachine::bootstrap(descriptor, nullptr, batch);
    EXPECT_TRUE(store.write(std::move(batch)) && range.state_machine.recover(group::kFirstGeneration));
    range.replica = replica;
  }
  void on_command_applied(LocalRange&, const group::RequestOrigin&, Reply) override {}
  void on_dropped(Ticket, consensus::Dropped::Outcome) override {}
  void on_read_ready(LocalRange&, Ticket) override {}
  void on_leader_changed(LocalRange&) override {}
  void on_changed(LocalRange&) override {}
  void on_leaving(LocalRange&) override {}
  void ask_for_proof(RangeId, RangeId) override {}
  bool on_split_child(LocalRange&, const Descriptor&, LogIndex) override { return false; }
  bool may_split(LocalRange&, const Split&, Callback<>) override { return false; }
  bool may_install_snapshot(LocalRange&, const Descriptor&) override { return false; }
  bool may_campaign(const LocalRange&) const override { return false; }
  bool has_leader(RangeId) const override { return false; }
  bool has_committed(RangeId) const override { return false; }

  fakes::TestLoop loop;
  fakes::TestEntropy entropy{1};
  env::MemoryRecords records;
  env::MemoryRecordStore store{records, loop, loop, entropy};
  LocalRange range;
};

// ---- as a follower

TEST_F(SafeTimestampsTest, APromiseCountsOnlyIfThisReplicaAndItsLeaderAreAMajority) {
  follow(2);
  next_round();
  respond(2, 10, {{kFirst, current().term, LogIndex(1)}});
  const NodeId self(1), leader(2), third(3), fourth(4);
  const struct {
    const char* description;
    std::vector<NodeId> voters;
    bool is_joint = false;
    std::uint64_t changed_at = 0;
    bool is_in_repair = false;
    Timestamp safe_ts = 0;
  } rows[] = {
      {.description = "three voters", .voters = {self, leader, third}, .safe_ts = 10},
      {.description = "four voters", .voters = {self, leader, third, fourth}},
      {.description = "this replica does not vote", .voters = {leader, third, fourth}},
      {.description = "the leader does not vote", .voters = {self, third, fourth}},
      {.description = "a joint configuration", .voters = {self, leader, third}, .is_joint = true},
      {.description = "the members have changed since", .voters = {self, leader, third}, .changed_at = 2},
      {.description = "this replica may have forgotten a vote", .voters = {self, leader, third}, .is_in_repair = true},
  };
  for (const auto& row : rows) {
    DetachedRange one(
        {.id = kFirst, .version = 1, .voters = row.voters, .is_joint = row.is_joint, .members_index = LogIndex(1)},
        range().replica);
    if (row.changed_at != 0) {
      one.range.state_machine.configure(LogIndex(row.changed_at), {row.voters, row.voters, {}, false, {}});
    }
    if (row.is_in_repair) {
      one.range.repaired_at.reset();
    }
    EXPECT_EQ(safe->of(one.range), row.safe_ts) << row.description;
  }
}

TEST_F(SafeTimestampsTest, APromiseCountsOnlyFromTheCurrentLeaderAndOnceItsEntriesAreApplied) {
  const Term old_term = current().term;
  follow(2);
  const auto [id, term, last] = current();
  const struct {
    const char* description;
    std::uint64_t from;
    Report report;
    Timestamp safe_ts;
  } rows[] = {
      {"caught up", 2, {id, term, last}, 10},          {"an entry is missing", 2, {id, term, last.next()}, 0},
      {"another node", 3, {id, term, last}, 0},        {"an earlier term", 2, {id, old_term, last}, 0},
      {"a later term", 2, {id, term.next(), last}, 0}, {"another range", 2, {kUnknown, term, last}, 0},
  };
  for (const auto& row : rows) {
    reset();
    next_round();
    EXPECT_EQ(respond(row.from, 10, {row.report}), row.safe_ts) << row.description;
  }
  next_round();
  EXPECT_EQ(respond(2, 20, {}, /*is_complete=*/true), 0U) << "the promise for the other range ends";
}

TEST_F(SafeTimestampsTest, OnlyTheFirstResponseInTheCurrentRoundCounts) {
  reach_ten();
  EXPECT_EQ(respond(2, 20, {}), 10U);
  next_round();
  const service::CallMessage earlier = member(2).requests.back();
  next_round();
  service::CallMessage of_another_incarnation = member(2).requests.back();
  of_another_incarnation.incarnation = Incarnation(99);
  for (const service::CallMessage& request : {earlier, of_another_incarnation}) {
    member().inject_response<PromiseCall>(2, request, {.ts = 20});
    EXPECT_EQ(safe->of(range()), 10U);
  }
}

TEST_F(SafeTimestampsTest, APromiseLastsUntilItsLeaderReplacesOrOmitsIt) {
  const Term old_term = current().term;
  follow(2);
  const auto [id, term, last] = current();
  const struct {
    const char* description;
    std::uint64_t from;
    std::vector<Report> reports;
    bool is_complete;
    Timestamp safe_ts;
  } rows[] = {
      {"no change", 2, {}, false, 20},
      {"a complete list without the range", 2, {}, true, 10},
      {"a withdrawal", 2, {{id}}, false, 10},
      {"a new entry", 2, {{id, term, last.next()}}, false, 10},
      {"a former leader's list", 3, {{id, old_term, last}}, true, 20},
      {"a later leader's report", 3, {{id, term.next(), last}}, false, 10},
  };
  for (const auto& row : rows) {
    reach_ten();
    next_round();
    respond(row.from, 20, row.reports, row.is_complete);
    EXPECT_EQ(respond(2, 20, {}), row.safe_ts) << row.description;
  }
}

TEST_F(SafeTimestampsTest, AFormerLeaderCannotAdvanceTheSafeTimestamp) {
  reach_ten();
  follow(3);
  safe->on_range_changed(range());
  next_round();
  EXPECT_EQ(respond(2, 20, {}), 10U);
}

TEST_F(SafeTimestampsTest, APromiseDoesNotSurviveTwoElectionsWithoutAnEvent) {
  reach_ten();
  follow(3);
  follow(2);
  EXPECT_EQ(safe->of(range()), 0U);
}

TEST_F(SafeTimestampsTest, TheSafeTimestampEndsWithItsReplica) {
  reach_ten();
  const DetachedRange removed(range().descriptor(), nullptr);
  safe->on_range_changed(removed.range);
  safe->on_range_changed(removed.range);
  EXPECT_EQ(safe->of(range()), 0U);
}

TEST_F(SafeTimestampsTest, TheLowestPromiseIgnoresDisconnectedNodes) {
  reach_ten();
  respond(3, 5, {});
  EXPECT_EQ(safe->lowest(), 5U);
  nodes[2].process.reset();
  run(2ms);
  EXPECT_EQ(safe->lowest(), 10U);
}

TEST_F(SafeTimestampsTest, RoundsArePeriodicAndEndWithoutDemand) {
  next_round();
  safe->keep_advancing();
  run(5ms);
  EXPECT_EQ(member(2).requests.size(), 1U);
  run(options.safe_timestamps_last + kElectionTimeout);
  EXPECT_EQ(member(2).requests.size(), 1U + 8);
  member().shared.context.is_stopping = true;
  safe->keep_advancing();
  run(5ms);
  EXPECT_EQ(member(2).requests.size(), 1U + 8);
}

TEST_F(SafeTimestampsTest, ThereIsNoRoundWithoutATimestamp) {
  lead(kTable, 3);  // which has no oracle
  safe->keep_advancing();
  run(kRequestTimeout - 10ms);
  EXPECT_EQ(std::ssize(member(3).requests), kRequestTimeout / (kElectionTimeout / 4)) << "the attempts of one call";
  run(20ms);
  EXPECT_TRUE(member(2).requests.empty());
}

// ---- as a leader

TEST_F(SafeTimestampsTest, ALeaderReportsOnlyChangesUnlessAResponseWasLost) {
  safe->on_range_changed(range());
  const PromiseCall::Response first = ask({});
  EXPECT_TRUE(first.is_complete);
  EXPECT_EQ(first.ts, 10U);
  EXPECT_EQ(first.ranges.at(0).last, current().last);
  safe->on_range_changed(DetachedRange({.id = kUnknown, .version = 1}, nullptr).range);
  const PromiseCall::Response lost = ask(first.id);
  EXPECT_TRUE(!lost.is_complete && lost.ranges.empty());
  EXPECT_EQ(ask(first.id).ranges.size(), 1U);
}

TEST_F(SafeTimestampsTest, AFormerLeaderWithdrawsItsPromise) {
  safe->on_range_changed(range());
  const CallId first = ask({}).id;
  safe->on_proposed(range());
  follow(3);
  const PromiseCall::Response before_event = ask(first);
  EXPECT_TRUE(before_event.ranges.at(0).term.is_none());
  safe->on_range_changed(range());
  const PromiseCall::Response after_event = ask(before_event.id);
  EXPECT_TRUE(after_event.is_complete && after_event.ranges.empty());
}

TEST_F(SafeTimestampsTest, OnlyAVoterGetsAPromise) {
  safe->on_range_changed(range());
  range().replica->reconfigure(RequestId(UINT32_MAX), {.voters = {NodeId(1), NodeId(3)}}, {});
  until([&] { return !range().descriptor().has_voter(NodeId(2)); });
  EXPECT_TRUE(ask({}).ranges.empty());
}

TEST_F(SafeTimestampsTest, NoCommitIsAtOrBelowAPromise) {
  const auto commit = [&](ByteView key) -> Call<Reply>& {
    Call<Reply>& call = new_call<Reply>();
    commits->submit(request_at(key, one_phase_commit(key, 5)), Instant::max(), call.to());
    return call;
  };
  const Timestamp later = await(commit("a")).transactional().commit_ts + 100;
  const Call<Reply>& in_progress = commit("b");
  const Timestamp promised = ask({}, later).ts;
  EXPECT_EQ(await(in_progress).transactional().commit_ts, promised + 1);
  EXPECT_GT(await(commit("c")).transactional().commit_ts, later);
}

TEST_F(SafeTimestampsTest, ARangeIsReportedUntilItsProposalsAreApplied) {
  safe->on_range_changed(range());
  const Call<Reply>& write = begin(request_at("k", prewrite("k", 5)));
  const CallId first = ask({}).id;
  await(write);
  const LogIndex last = current().last;
  EXPECT_EQ(ask(first).ranges.at(0).last, last);
}

}  // namespace
}  // namespace quorate::ranges::test
