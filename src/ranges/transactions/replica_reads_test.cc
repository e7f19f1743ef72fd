#include "ranges/transactions/replica_reads.h"

#include "ranges/transactions/cluster_for_test.h"

namespace quorate::ranges::test {
namespace {

/// Node 1 leads, and node 2 follows.
struct ReplicaReadsTest : ClusterTest {
  Request read_at(Timestamp ts, ReadOptions how = {ReadFrom::any_replica}, ByteView key = "k") {
    Request request = request_at(key, get(key, ts));
    request.read = how;
    return request;
  }
  Timestamp await_safe_timestamp() {
    until([&] { return transactions(2).safe_timestamp() != 0; });
    return transactions(2).safe_timestamp();
  }
  std::size_t asked() { return member(1).received<ReplicaReadRequest>().size(); }
  /// Responds to the follower in the leader's place.
  void respond(const Call<Reply>& call, Term term, Incarnation incarnation) {
    member(2).inject(1, ReplicaReadResponse{{incarnation}, {{call.ticket, term}}});
  }
  /// The term in which node `n` records a read of the other node; none if it refuses.
  Term record(std::uint64_t n, const Buffer& read) {
    Member& other = member(3 - n);
    other.messages.clear();
    member(n).inject(3 - n, ReplicaReadRequest{.reads = {{1, read}}});
    until([&] { return !other.messages.empty(); });
    return other.received<ReplicaReadResponse>().at(0).reads.at(0).term;
  }
};

TEST_F(ReplicaReadsTest, AFollowerReadsAloneOnlyAtOrBelowItsSafeTimestamp) {
  start(2);
  submit("locked", prewrite("locked", timestamp()));
  const Timestamp safe = await_safe_timestamp();
  const ReadOptions stale{ReadFrom::applied_state};
  const struct {
    const char* description;
    Request request;
    ReplyCode code;
    std::uint64_t stale_reads, replica_reads, messages;
  } rows[] = {
      {"a stale read", read_at(safe, stale), ReplyCode::done, 1, 0, 0},
      {"above the safe timestamp", read_at(safe + 1, stale), ReplyCode::done, 0, 1, 1},
      {"in slices", read_at(safe, {stale.from, /*is_sliced=*/true}), ReplyCode::done, 0, 1, 1},
      {"of a locked key", read_at(safe, stale, "locked"), ReplyCode::done, 0, 1, 1},
      {"of another version", {kFirst, 99, get("k", safe), stale}, ReplyCode::version_mismatch, 0, 0, 0},
      {"a replica read", read_at(safe), ReplyCode::done, 0, 1, 1},
      {"of the latest version", read_at(mvcc::kLatest), ReplyCode::done, 0, 1, 0},
      {"an ordinary read", read_at(safe, {}), ReplyCode::not_leader, 0, 0, 0},
      {"a scan for locks", {kFirst, 1, mvcc::ScanLocks{.max_ts = safe}, stale}, ReplyCode::not_leader, 0, 0, 0},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    const TransactionCounts before = transactions(2).counts();
    member(1).messages.clear();
    EXPECT_EQ(await(begin(row.request, 2)).code, row.code);
    EXPECT_EQ(transactions(2).counts().stale_reads - before.stale_reads, row.stale_reads);
    EXPECT_EQ(transactions(2).counts().replica_reads - before.replica_reads, row.replica_reads);
    EXPECT_EQ(asked(), row.messages);
  }
  lead(group_of(kFirst), 2);
  EXPECT_EQ(await(begin(read_at(safe, stale), 2)).code, ReplyCode::done);
  EXPECT_EQ(transactions(2).counts().stale_reads, 1U) << "a leader serves an ordinary read";
}

TEST_F(ReplicaReadsTest, OnlyAStaleReadStartsTheSafeTimestamps) {
  start(2);
  for (const ReadFrom from : {ReadFrom::any_replica, ReadFrom::applied_state}) {
    begin(read_at(timestamp(), {from}), 2);
    run(5ms);
    EXPECT_EQ(member(1).requested<PromiseCall>().empty(), from == ReadFrom::any_replica);
  }
}

TEST_F(ReplicaReadsTest, IsServedOnlyIfTheLeaderHasRecordedItInTheCurrentTerm) {
  start(2);
  const Request read = read_at(timestamp());
  const Term term = range_at("k").term;
  const Incarnation own = member(2).shared.context.incarnation;
  member(1).drops_messages = true;
  const struct {
    const char* description;
    Term term;
    Incarnation incarnation;
    ReplyCode code;
  } rows[] = {
      {"recorded", term, own, ReplyCode::done},
      {"refused", Term(), own, ReplyCode::not_leader},
      {"recorded in another term", term.next(), own, ReplyCode::not_leader},
      {"a response to another incarnation", term, Incarnation(99), ReplyCode::not_leader},
  };
  for (const auto& row : rows) {
    const Call<Reply>& call = begin(read, 2);
    run(10ms);
    respond(call, row.term, row.incarnation);
    respond(call, row.term, row.incarnation);  // a duplicate
    EXPECT_EQ(await(call).code, row.code) << row.description;
    respond(call, row.term, row.incarnation);  // a late duplicate
  }
  EXPECT_EQ(transactions(2).counts().replica_reads, 2U);
}

TEST_F(ReplicaReadsTest, OnlyTheLeaderRecordsReadsAndNothingElse) {
  start(2);
  const Buffer read = encode_request(read_at(timestamp()));
  EXPECT_EQ(record(1, read), range_at("k").term);
  EXPECT_EQ(record(2, read), Term());
  for (const Buffer& other : {Buffer::copy_of("malformed"), encode_request({kFirst, 1, prewrite("k", 5)}),
                              encode_request({kUnknown, 1, get("k", 5)})}) {
    EXPECT_EQ(record(1, other), Term());
  }
}

TEST_F(ReplicaReadsTest, WaitsForACommitInProgress) {
  start(2);
  put("a");
  const Timestamp ts = timestamp();
  nodes[0].disk_delay = nodes[1].disk_delay = 5ms;
  begin(request_at("k", one_phase_commit("k", ts)));
  EXPECT_EQ(await(begin(read_at(timestamp()), 2)).transactional().rows.size(), 1U);
}

TEST_F(ReplicaReadsTest, TheLeaderRefusesAReadThatCannotWaitForACommit) {
  start(2);
  put("a");
  const Timestamp ts = timestamp();
  begin(request_at("k", one_phase_commit("k", ts)));
  for (std::size_t count = 1; count < kMaxPending; ++count) {
    begin(read_at(ts + 1));
  }
  EXPECT_EQ(record(1, encode_request(read_at(ts + 1))), Term());
}

TEST_F(ReplicaReadsTest, ReadsShareMessagesOfALimitedSize) {
  start(2);
  const Request read = read_at(timestamp(), {ReadFrom::any_replica}, std::string(6000, 'k'));
  member(1).drops_messages = true;
  for (int count = 0; count < 50; ++count) {
    begin(read, 2);
  }
  run(1ms);
  EXPECT_EQ(asked(), 2U);
}

TEST_F(ReplicaReadsTest, EndsAtItsDeadlineOrWithItsClientOrNode) {
  start(2);
  submit("k", prewrite("k", timestamp()));
  const Request stale = read_at(await_safe_timestamp(), {ReadFrom::applied_state});
  member(2).key_space.abandon(begin(stale, 2).ticket);
  run(5ms);
  EXPECT_EQ(asked(), 0U);
  network.cut = {1};
  EXPECT_EQ(await(begin(read_at(mvcc::kLatest), 2, process(2).now() + 20ms)).code, ReplyCode::unavailable);
  member(2).shut_down();
  EXPECT_EQ(await(begin(stale, 2)).code, ReplyCode::unavailable);
}

}  // namespace
}  // namespace quorate::ranges::test
