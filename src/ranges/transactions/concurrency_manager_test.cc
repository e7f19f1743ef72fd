#include "ranges/transactions/concurrency_manager.h"

#include <gtest/gtest.h>

#include "ranges/transactions/locking_for_test.h"

namespace quorate::ranges::test::locking {
namespace {

class OnePhaseCommits : public LockingTest {
 protected:
  /// Commits a key and returns the reply. The oracle issues 100, 200 and so on.
  std::string commit(ByteView name) {
    const Call<Reply>& call = send(write({.keys = name, .commit = 11}));
    if (!call.result) {
      issue(oracle->highest() + 100);
    }
    return reply_to(call);
  }
  void elect_again() {
    lead(group_of(kFirst), 2);
    lead(group_of(kFirst), 1);
  }
  bool admits(mvcc::Operation read, ReplyCallback to = {}) {
    return concurrency->admit_replica_read(request_at("a", std::move(read)), to);
  }
  /// Requests a timestamp before `change`, and receives it afterwards.
  void expect_that_timestamp_is_void_after(const std::function<void()>& change, ReplyCode refusal) {
    const Call<Reply>& before = send(write({.commit = 11}));
    change();
    send(write({.keys = "b", .commit = 11}));
    member().inject_response<OracleCall>(2, member(2).requested<OracleCall>().at(0), 100);
    EXPECT_EQ(await(before).code, refusal);
    EXPECT_EQ(commit("c"), "commit=201");
  }
};

TEST_F(OnePhaseCommits, ComeAfterEveryReadOfTheirKeys) {
  send(mvcc::Scan{.snapshot = {50}, .limit = 1});
  EXPECT_EQ(commit("a"), "commit=101") << "earlier leaders may have served reads";
  send(get("b", 100));
  send(get("c", 150));
  concurrency->on_range_changed(range_at("a"));
  EXPECT_EQ(commit("b"), "commit=101") << "the known timestamp suffices";
  EXPECT_EQ(commit("c"), "commit=201");
  send(mvcc::Scan{.snapshot = {250}, .limit = 1});
  EXPECT_EQ(commit("d"), "commit=301");
  EXPECT_TRUE(admits(get("e", 350)));
  EXPECT_EQ(commit("e"), "commit=401");
  elect_again();
  EXPECT_EQ(commit("f"), "commit=501") << "a new term";
  split("x");
  EXPECT_EQ(commit("g"), "commit=601") << "a new version";
  EXPECT_EQ(reply_to(send(write({.keys = "h", .async = 11}))), "min=601");
  EXPECT_EQ(reply_to(send(write({.keys = "i", .async = 11, .max = 600}))), "ok");
  EXPECT_EQ(reply_to(send(write({.keys = "j", .commit = 11, .max = 600}))), "ok");
  EXPECT_EQ(reply_to(send(write({.start = 5, .async = 11}))), "WriteConflict");
  EXPECT_EQ(counts().one_phase_commits, 7U);
  EXPECT_EQ(counts().one_phase_fallbacks, 1U);
  EXPECT_EQ(counts().async_fallbacks, 1U);
}

TEST_F(OnePhaseCommits, UseNoTimestampOfAnEarlierTerm) {
  expect_that_timestamp_is_void_after([this] { elect_again(); }, ReplyCode::not_leader);
}

TEST_F(OnePhaseCommits, UseNoTimestampOfAnEarlierVersion) {
  expect_that_timestamp_is_void_after([this] { split("x"); }, ReplyCode::version_mismatch);
}

TEST_F(OnePhaseCommits, FailWithoutATimestamp) {
  overload_oracle();
  EXPECT_EQ(send(write({.commit = 11})).result.value().code, ReplyCode::unavailable);
  EXPECT_TRUE(admits(get("a", 50)));
  EXPECT_EQ(reply_to(send(write({.keys = "", .commit = 11}))), "commit=11") << "it has no keys";
  issue(100);
  EXPECT_EQ(commit("a"), "commit=201");
}

TEST_F(OnePhaseCommits, BeginOnlyAtTheLeaderOfTheirVersion) {
  Request ahead = request_at("a", write({.commit = 11}));
  ++ahead.version;
  Call<Reply>& call = new_call<Reply>();
  concurrency->submit(ahead, Instant::max(), call.to());
  EXPECT_EQ(await(call).code, ReplyCode::version_mismatch);
  lead(group_of(kFirst), 2);
  EXPECT_EQ(await(send(write({.commit = 11}))).code, ReplyCode::not_leader);
}

TEST_F(OnePhaseCommits, WaitUntilThisNodeIsElected) {
  const auto become = [this](consensus::Role role, NodeId leader) {
    LocalRange& range = *member().shared.ranges.find(kFirst);
    static_cast<group::GroupEvents&>(range).on_role_changed({.to = role, .term = range.term, .leader = leader});
  };
  become(consensus::Role::follower, NodeId());
  abandon(send(write({.keys = "b", .commit = 11})).ticket);
  const Call<Reply>& early = send(write({.commit = 11}));
  become(consensus::Role::leader, NodeId(1));
  run(1ms);
  issue(100);
  EXPECT_EQ(reply_to(early), "commit=101");
}

TEST_F(OnePhaseCommits, AreNotOvertakenByReads) {
  send(write({.commit = 11}));
  const Call<Reply>& read = send(get("a", 150));
  const Call<Reply>& scan = send(mvcc::Scan{.snapshot = {150}, .limit = 1});
  Call<Reply>& follower = new_call<Reply>();
  EXPECT_FALSE(admits(get("a", 150), follower.to()));
  EXPECT_TRUE(admits(get("b", 150)));
  EXPECT_TRUE(admits(get("a", mvcc::kLatest)));
  abandon(send(get("a", 150)).ticket);
  EXPECT_EQ(await(send(get("a", 150), {}, 10ms)).code, ReplyCode::unavailable);
  issue(100);
  EXPECT_EQ(reply_to(read), "exists bytes=1");
  EXPECT_EQ(reply_to(scan), "exists bytes=1");
  EXPECT_EQ(reply_to(follower), "ok");
}

TEST_F(OnePhaseCommits, BlockReadsAfterATimeoutOnlyIfTheyWereProposed) {
  EXPECT_EQ(await(send(write({.commit = 11}), {}, 10ms)).code, ReplyCode::unavailable);
  EXPECT_EQ(commit("b"), "commit=101");
  EXPECT_TRUE(admits(get("a", 100)));
  nodes[1].disk_delay = 1s;
  EXPECT_EQ(await(send(write({.commit = 11}), {}, 10ms)).code, ReplyCode::unknown);
  run(10ms);
  EXPECT_TRUE(admits(get("a", 100)));
  EXPECT_FALSE(admits(get("a", 101)));
  EXPECT_EQ(concurrency->lowest_commit_ts(), 101U);
}

TEST_F(OnePhaseCommits, EndWithTheirClientOrTheirNode) {
  abandon(send(write({.commit = 11})).ticket);
  const Call<Reply>& read = send(get("a", 150));
  stand_still(2);
  issue(100);
  EXPECT_TRUE(admits(get("a", 150)));
  member().key_space.shut_down();
  EXPECT_EQ(await(read).code, ReplyCode::unavailable);
  EXPECT_EQ(await(send(write({.commit = 11}))).code, ReplyCode::unavailable);
}

TEST_F(LockingTest, OnePhaseIsPreferredToAsyncCommit) {
  const Call<Reply>& call = send(write({.keys = "d", .commit = 11, .async = 11}));
  issue(100);
  EXPECT_EQ(reply_to(call), "commit=101");
}

TEST(ReadSets, NameTheTimestampsAndReleasedLocksOfAnOperation) {
  const struct {
    const char* description;
    mvcc::Operation operation;
    Timestamp read;
    Timestamp snapshot;
    Timestamp highest;
    std::size_t released;
  } rows[] = {
      {"a get", get("a", 20), 20, 20, 20, 0},
      {"a get of the latest", get("a", mvcc::kLatest), 0, mvcc::kLatest, 0, 0},
      {"a scan", mvcc::Scan{.snapshot = {20}}, 20, 20, 20, 0},
      {"a pessimistic lock", lock({.min = 30}), 12, 0, 29, 0},
      {"its prewrite", write({.for_update = 12}), 0, 0, 12, 0},
      {"its one-phase commit", write({.for_update = 12, .commit = 20}), 0, 0, 12, 1},
      {"an optimistic one with a check", write({.commit = 20, .absent = "b"}), 10, 0, 10, 0},
      {"outcomes", mvcc::ResolveLock{keys(), {{5, 0}, {10, 20}}}, 0, 0, 19, 1},
      {"no outcomes", mvcc::ResolveLock(), 0, 0, 0, 0},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    EXPECT_EQ(read_set_of(row.operation).ts, row.read);
    EXPECT_EQ(snapshot_of({.operation = row.operation}), row.snapshot);
    EXPECT_EQ(highest_timestamp_of(row.operation), row.highest);
    EXPECT_EQ(released_keys_of(row.operation).size(), row.released);
  }
}

}  // namespace
}  // namespace quorate::ranges::test::locking
