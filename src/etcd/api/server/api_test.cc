// Unary calls: requests are passed on unchanged, responses get a header, failures get etcd's codes and texts.

#include "etcd/api/server/api.h"

#include <gtest/gtest.h>

#include "etcd/api/server/api_fixture_for_test.h"
#include "etcd/store/records/version_record.h"
#include "quorate/membership.pb.h"

namespace quorate::etcd {
namespace {

using service::Outcome;

TEST_F(ApiTest, PassesARequestUnchangedAndPutsTheHeaderBeforeTheResponse) {
  pb::RangeRequest request;
  request.set_key("k");
  request.set_limit(5);
  const auto stream = unary("/etcdserverpb.KV/Range", request);
  ASSERT_EQ(service.submitted.size(), 1U);
  EXPECT_EQ(service.submitted[0].what, "range");
  EXPECT_EQ(service.submitted[0].request, request.SerializeAsString());
  EXPECT_EQ(service.submitted[0].deadline, Instant::max());
  pb::RangeResponse body;
  body.set_count(1);
  auto& kv = *body.add_kvs();
  kv.set_key("k");
  kv.set_value("v");
  respond(0, ok(17, body));
  const auto got = message<pb::RangeResponse>(stream);
  EXPECT_EQ(got.header().cluster_id(), 0xC1U);
  EXPECT_EQ(got.header().member_id(), 7U);
  EXPECT_EQ(got.header().revision(), 17);
  EXPECT_EQ(got.header().raft_term(), 3U);
  EXPECT_EQ(got.kvs(0).value(), "v");
  EXPECT_EQ(got.count(), 1);
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(ApiTest, AsksTheServiceForEachMethod) {
  const std::pair<const char*, const char*> rows[] = {
      {"/etcdserverpb.KV/Put", "put"},
      {"/etcdserverpb.KV/DeleteRange", "delete_range"},
      {"/etcdserverpb.KV/Txn", "txn"},
      {"/etcdserverpb.KV/Compact", "compact"},
      {"/etcdserverpb.Lease/LeaseGrant", "lease_grant"},
      {"/etcdserverpb.Lease/LeaseRevoke", "lease_revoke"},
      {"/etcdserverpb.Lease/LeaseTimeToLive", "lease_time_to_live"},
      {"/etcdserverpb.Lease/LeaseLeases", "lease_leases"},
      {"/etcdserverpb.Maintenance/Alarm", "alarm"},
      {"/etcdserverpb.Maintenance/HashKV", "hash_kv"},
      {"/etcdserverpb.Maintenance/Hash", "hash_kv"},
  };
  for (const auto& [path, what] : rows) {
    const std::size_t before = service.submitted.size();
    const auto stream = unary(path, pb::StatusRequest());
    ASSERT_EQ(service.submitted.size(), before + 1) << path;
    EXPECT_EQ(service.submitted.back().what, what);
    respond(before, ok(static_cast<std::int64_t>(before) + 2, pb::StatusResponse()));
    EXPECT_EQ(response(stream).status(), "0") << path;
    EXPECT_EQ(message<pb::PutResponse>(stream).header().revision(), static_cast<std::int64_t>(before) + 2);
  }
}

TEST_F(ApiTest, GivesFailuresEtcdsCodesAndTexts) {
  struct Row {
    Outcome outcome;
    store::Failure failure;
    const char* code;
    const char* text;
  };
  const Row rows[] = {
      {Outcome::failed, store::Failure::empty_key, "3", "etcdserver: key is not provided"},
      {Outcome::failed, store::Failure::key_not_found, "3", "etcdserver: key not found"},
      {Outcome::failed, store::Failure::value_provided, "3", "etcdserver: value is provided"},
      {Outcome::failed, store::Failure::lease_provided, "3", "etcdserver: lease is provided"},
      {Outcome::failed, store::Failure::too_many_ops, "3", "etcdserver: too many operations in txn request"},
      {Outcome::failed, store::Failure::duplicate_key, "3", "etcdserver: duplicate key given in txn request"},
      {Outcome::failed, store::Failure::invalid_sort_option, "3", "etcdserver: invalid sort option"},
      {Outcome::failed, store::Failure::compacted, "11", "etcdserver: mvcc: required revision has been compacted"},
      {Outcome::failed, store::Failure::future_revision, "11",
       "etcdserver: mvcc: required revision is a future revision"},
      {Outcome::failed, store::Failure::no_space, "8", "etcdserver: mvcc: database space exceeded"},
      {Outcome::failed, store::Failure::lease_not_found, "5", "etcdserver: requested lease not found"},
      {Outcome::failed, store::Failure::lease_exists, "9", "etcdserver: lease already exists"},
      {Outcome::failed, store::Failure::lease_ttl_too_large, "11", "etcdserver: too large lease TTL"},
      {Outcome::failed, store::Failure::member_not_found, "5", "etcdserver: member not found"},
      {Outcome::no_leader, store::Failure::none, "14", "etcdserver: no leader"},
      {Outcome::leader_changed, store::Failure::none, "14", "etcdserver: leader changed"},
      {Outcome::timed_out, store::Failure::none, "14", "etcdserver: request timed out"},
      {Outcome::timed_out_leader_lost, store::Failure::none, "14",
       "etcdserver: request timed out, possibly due to previous leader failure"},
      {Outcome::timed_out_connection, store::Failure::none, "14",
       "etcdserver: request timed out, possibly due to connection lost"},
      {Outcome::too_many_requests, store::Failure::none, "8", "etcdserver: too many requests"},
      {Outcome::request_too_large, store::Failure::none, "3", "etcdserver: request is too large"},
      {Outcome::no_space, store::Failure::none, "8", "etcdserver: mvcc: database space exceeded"},
      {Outcome::corrupt, store::Failure::none, "15", "etcdserver: corrupt cluster"},
      {Outcome::not_leader, store::Failure::none, "9", "etcdserver: not leader"},
      {Outcome::bad_transferee, store::Failure::none, "9", "etcdserver: bad leader transferee"},
      {Outcome::timed_out_transfer, store::Failure::none, "2",
       "etcdserver: request timed out, leader transfer took too long"},
      {Outcome::stopped, store::Failure::none, "14", "etcdserver: server stopped"},
  };
  for (const Row& row : rows) {
    const auto stream = unary("/etcdserverpb.KV/Put", pb::PutRequest());
    respond(service.submitted.size() - 1, {.outcome = row.outcome, .failure = row.failure});
    EXPECT_EQ(response(stream).status(), row.code) << row.text;
    EXPECT_EQ(response(stream).text(), row.text);
    EXPECT_TRUE(response(stream).messages.empty());
  }
}

TEST_F(ApiTest, PassesTheClientsDeadlineAndReportsIt) {
  const auto stream = unary("/etcdserverpb.KV/Put", pb::PutRequest(), {{"grpc-timeout", "500m"}});
  EXPECT_EQ(service.submitted[0].deadline, time.instant + std::chrono::milliseconds(500));
  time.pass(std::chrono::milliseconds(500));
  respond(0, {.outcome = Outcome::timed_out});
  EXPECT_EQ(response(stream).status(), "4");
  EXPECT_EQ(response(stream).text(), "context deadline exceeded");
}

TEST_F(ApiTest, AbandonsRequestsOfDisconnectedClients) {
  const auto stream = unary("/etcdserverpb.KV/Put", pb::PutRequest());
  unary("/etcdserverpb.KV/Range", pb::RangeRequest());
  wire->client.reset(stream);
  run();
  EXPECT_EQ(service.abandoned, std::vector<Ticket>{1});
  const auto third = unary("/etcdserverpb.KV/Put", pb::PutRequest());  // uses the slot that became free
  respond(1, ok(5, pb::RangeResponse()));
  respond(2, ok(6, pb::PutResponse()));
  EXPECT_EQ(message<pb::PutResponse>(third).header().revision(), 6);
  unary("/etcdserverpb.KV/Put", pb::PutRequest());
  wire.reset();
  EXPECT_EQ(service.abandoned, (std::vector<Ticket>{1, 4}));
}

TEST_F(ApiTest, FailsAtOnceWithoutALeaderIfTheClientRequiresOne) {
  service.without_leader = std::chrono::seconds(1);
  const auto stream = unary("/etcdserverpb.KV/Range", pb::RangeRequest(), {{"hasleader", "true"}});
  EXPECT_EQ(response(stream).status(), "14");
  EXPECT_EQ(response(stream).text(), "etcdserver: no leader");
  EXPECT_TRUE(service.submitted.empty());
  unary("/etcdserverpb.KV/Range", pb::RangeRequest());
  EXPECT_EQ(service.submitted.size(), 1U);
}

/// The same as etcd 3.7.3.
TEST_F(ApiTest, ALearnerServesItsStatusItsOwnStateAndBackups) {
  service.learns = true;
  pb::RangeRequest serializable;
  serializable.set_key("k");
  serializable.set_serializable(true);
  const auto status = unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest());
  EXPECT_EQ(response(status).status(), "0");
  EXPECT_TRUE(message<pb::StatusResponse>(status).islearner());
  unary("/etcdserverpb.KV/Range", serializable);
  EXPECT_EQ(service.submitted.size(), 1U);
  unary("/etcdserverpb.Maintenance/Snapshot", pb::SnapshotRequest());
  EXPECT_EQ(service.pins.size(), 1U);
  for (const char* path :
       {"/etcdserverpb.KV/Range", "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Txn", "/etcdserverpb.Cluster/MemberList",
        "/etcdserverpb.Maintenance/HashKV", "/etcdserverpb.Maintenance/Alarm", "/etcdserverpb.Lease/LeaseLeases",
        "/etcdserverpb.Auth/AuthStatus", "/grpc.health.v1.Health/Check"}) {
    const auto refused = unary(path, pb::RangeRequest());
    EXPECT_EQ(response(refused).status(), "9") << path;
    EXPECT_EQ(response(refused).text(), "etcdserver: rpc not supported for learner") << path;
  }
  for (const char* path : {"/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive"}) {
    const auto refused = wire->client.open(path);
    run();
    EXPECT_EQ(response(refused).status(), "9") << path;
  }
  EXPECT_EQ(service.submitted.size(), 1U);
}

TEST_F(ApiTest, RefusesAnApiVersionThatIsNotUtf8) {
  const auto stream = unary("/etcdserverpb.KV/Range", pb::RangeRequest(), {{"client-api-version", "3.\xC0\x80"}});
  EXPECT_EQ(response(stream).status(), "3");
  EXPECT_EQ(response(stream).text(), "etcdserver: invalid client api version");
  unary("/etcdserverpb.KV/Range", pb::RangeRequest(), {{"client-api-version", "3.6"}});
  EXPECT_EQ(service.submitted.size(), 1U);
}

TEST_F(ApiTest, ListsTheMembersById) {
  pb::Member published;
  published.set_name("n1");
  published.add_clienturls("http://c1");
  service.fake_store.members_now[NodeId(7)] = store::with_version(Buffer::adopt(published.SerializeAsString()), 1);
  const auto stream = unary("/etcdserverpb.Cluster/MemberList", pb::MemberListRequest());
  const auto list = message<pb::MemberListResponse>(stream);
  ASSERT_EQ(list.members_size(), 3);
  EXPECT_EQ(list.members(0).name(), "n1");
  EXPECT_EQ(list.members(0).clienturls(0), "http://c1");
  EXPECT_TRUE(list.members(0).GetReflection()->GetUnknownFields(list.members(0)).empty()) << "etcd has no such field";
  EXPECT_EQ(list.members(1).id(), 8U);
  EXPECT_EQ(list.members(2).peerurls(0), "http://p3:1");
  EXPECT_EQ(list.header().revision(), 0);
  EXPECT_EQ(list.header().raft_term(), 3U);
  pb::MemberListRequest linearizable;
  linearizable.set_linearizable(true);
  const auto later = unary("/etcdserverpb.Cluster/MemberList", linearizable);
  EXPECT_FALSE(response(later).is_closed);
  EXPECT_EQ(service.submitted.at(0).what, "barrier_read");
  service.core.membership.voters = {NodeId(8)};
  service.core.term = Term(4);
  respond(0, {.revision = 9, .term = Term(4)});
  EXPECT_EQ(message<pb::MemberListResponse>(later).members_size(), 1);
  EXPECT_EQ(message<pb::MemberListResponse>(later).header().revision(), 0);
  EXPECT_EQ(message<pb::MemberListResponse>(later).header().raft_term(), 4U);
}

TEST_F(ApiTest, ReportsItsStatus) {
  service.fake_store.revision_now = 33;
  service.fake_store.alarms_now = {{7, 1}};
  service.core.leader = NodeId();
  const auto status = message<pb::StatusResponse>(unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest()));
  EXPECT_EQ(status.header().revision(), 33);
  EXPECT_EQ(status.version(), "3.7.5");
  EXPECT_EQ(status.dbsize(), 16'384 + 12'345);  // never 0: clients divide by it
  EXPECT_EQ(status.raftindex(), 42U);
  EXPECT_EQ(status.raftappliedindex(), 41U);
  EXPECT_EQ(status.raftterm(), 3U);
  EXPECT_EQ(status.leader(), 0U);
  ASSERT_EQ(status.errors_size(), 2);
  EXPECT_EQ(status.errors(0), "etcdserver: no leader");
  EXPECT_EQ(status.errors(1), "memberID:7 alarm:NOSPACE");
  EXPECT_EQ(status.dbsizequota(), 2LL << 30);
  EXPECT_TRUE(status.has_downgradeinfo());
}

TEST_F(ApiTest, ShowsNoStateBeforeTheMemberHasCaughtUp) {
  service.catch_up = Outcome::waits_for_leader;
  const auto watch = wire->client.open("/etcdserverpb.Watch/Watch");
  const auto refused = unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest());
  EXPECT_EQ(response(watch).status(), "14");
  EXPECT_EQ(response(watch).text(), kWaitsForLeader.text);
  ASSERT_EQ(service.submitted.size(), 1U);
  EXPECT_EQ(service.submitted[0].what, "await_catch_up");
  respond(0, {.outcome = Outcome::catching_up});
  EXPECT_EQ(response(refused).status(), "14");
  EXPECT_EQ(response(refused).text(), kCatchingUp.text);
  const auto status = unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest());
  service.fake_store.revision_now = 33;
  service.catch_up = Outcome::ok;
  respond(1, {});
  EXPECT_EQ(message<pb::StatusResponse>(status).header().revision(), 33);
  service.catch_up = Outcome::waits_for_leader;
  const auto members = unary("/etcdserverpb.Cluster/MemberList", pb::MemberListRequest());
  respond(2, {.outcome = Outcome::waits_for_leader});
  EXPECT_EQ(response(members).status(), "0") << "it shows no revision, and an operator needs it for the repair";
}

TEST_F(ApiTest, AMemberThatIsBehindServesOnlyItsOperator) {
  service.serving_state.on_caught_up({}, {});
  const auto watch = wire->client.open("/etcdserverpb.Watch/Watch");
  EXPECT_EQ(response(unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest())).status(), "0");
  service.serving_state.on_tick({.snapshot_time = std::chrono::hours(1)}, {});
  service.serving_listener();
  const auto range = unary("/etcdserverpb.KV/Range", pb::RangeRequest());
  const auto put = unary("/etcdserverpb.KV/Put", pb::PutRequest());
  for (const auto call : {watch, range, put}) {
    EXPECT_EQ(response(call).status(), "14");
    EXPECT_EQ(response(call).text(),
              "quorate: this member does not serve clients: it is behind the other members; use another member");
  }
  for (const char* const method : {"/etcdserverpb.KV/Put", "/etcdserverpb.Auth/Authenticate"}) {
    const auto call = unary(method, pb::PutRequest(), {{"client-api-version", "3.6"}});
    EXPECT_EQ(response(call).text(), "there is no connection available") << "the Go client retries only this";
  }
  EXPECT_TRUE(service.submitted.empty());
  EXPECT_EQ(response(unary("/etcdserverpb.Maintenance/Status", pb::StatusRequest())).status(), "0");
}

TEST_F(ApiTest, DescribesOnlyItselfWhileItCatchesUp) {
  const auto describe = [this] {
    return message<v1::DescribeResponse>(unary("/quorate.v1.Membership/Describe", v1::DescribeRequest()));
  };
  EXPECT_EQ(describe().members_size(), 3);
  service.catch_up = Outcome::catching_up;
  const v1::DescribeResponse description = describe();
  EXPECT_EQ(description.members_size(), 0);
  EXPECT_EQ(description.node().not_ready(), "it is catching up");
}

TEST_F(ApiTest, ServesHashAndDefragment) {
  const auto hash = unary("/etcdserverpb.Maintenance/Hash", pb::HashRequest());
  pb::HashKVResponse whole;
  whole.set_hash(77);
  whole.set_compact_revision(4);
  respond(0, ok(9, whole));
  EXPECT_EQ(message<pb::HashResponse>(hash).hash(), 77U);
  auto expected = message<pb::HashResponse>(hash);  // only header and hash
  expected.set_hash(77);
  EXPECT_EQ(expected.SerializeAsString(), response(hash).messages[0]);
  EXPECT_EQ(message<pb::HashKVResponse>(hash).compact_revision(), 0);
  const auto defragment = unary("/etcdserverpb.Maintenance/Defragment", pb::DefragmentRequest());
  EXPECT_EQ(response(defragment).messages, std::vector<std::string>{""});
  EXPECT_EQ(response(defragment).status(), "0");
}

TEST_F(ApiTest, TransfersLeadership) {
  pb::MoveLeaderRequest request;
  request.set_targetid(77);
  const auto stream = unary("/etcdserverpb.Maintenance/MoveLeader", request);
  respond(0, {});  // the ReadIndex
  EXPECT_EQ(service.submitted.at(1).what, "move_leader");
  EXPECT_EQ(service.submitted.at(1).request, "77");
  respond(1, {});
  EXPECT_EQ(response(stream).messages, std::vector<std::string>{""});
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(ApiTest, ChangesTheMembers) {
  pb::MemberAddRequest request;
  request.add_peerurls("http://e:1");
  request.set_islearner(true);
  const auto stream = unary("/etcdserverpb.Cluster/MemberAdd", request);
  respond(0, {});  // the ReadIndex
  ASSERT_EQ(service.submitted.size(), 2U);
  const auto change = service::decode_member_change(service.submitted[1].request);
  ASSERT_TRUE(change.has_value());
  EXPECT_EQ(change->kind, service::MemberChange::Kind::add_learner);
  EXPECT_EQ(change->max_learners, 1U);
  EXPECT_EQ(change->urls, "http://e:1");
  service.core.membership.learners = {NodeId(9)};
  service.core.membership.voters = {NodeId(7), NodeId(8)};
  respond(1, {.term = Term(3), .body = service::encode_member_response(NodeId(9))});
  const auto added = message<pb::MemberAddResponse>(stream);
  EXPECT_EQ(added.member().id(), 9U);
  EXPECT_TRUE(added.member().islearner());
  EXPECT_EQ(added.members_size(), 3);
  EXPECT_FALSE(added.members(0).islearner());
}

TEST_F(ApiTest, RefusesInvalidMemberUrls) {
  for (const auto& [url, words] : {std::pair("e:1", "etcdserver: given member URLs are invalid"),
                                   std::pair("http://e", "etcdserver: given member URLs are invalid"),
                                   std::pair("http://e:1/x", "etcdserver: given member URLs are invalid"),
                                   std::pair("http://e:99999", "etcdserver: given member URLs are invalid"),
                                   std::pair("https://e", "etcdserver: given member URLs are invalid"),
                                   std::pair("unix://e:1", "etcdserver: given member URLs are invalid")}) {
    pb::MemberAddRequest request;
    request.add_peerurls(url);
    const auto stream = unary("/etcdserverpb.Cluster/MemberAdd", request);
    EXPECT_EQ(response(stream).status(), "3") << url;
    EXPECT_TRUE(response(stream).text().starts_with(words)) << response(stream).text();
  }
  EXPECT_TRUE(service.submitted.empty());
}

TEST_F(ApiTest, NamesUnknownMethods) {
  const auto stream = unary("/etcdserverpb.KV/RangeBack", pb::RangeRequest());
  EXPECT_EQ(response(stream).status(), "12");
  EXPECT_EQ(response(stream).text(), "unknown method RangeBack for service etcdserverpb.KV");
}

TEST_F(ApiTest, HasNoOlderVersionToGoTo) {
  pb::DowngradeRequest request;
  for (const auto& [version, text] :
       std::map<std::string, std::string>{{"", "etcdserver: wrong downgrade target version format"},
                                          {"3.x", "etcdserver: wrong downgrade target version format"},
                                          {"3.5", "etcdserver: invalid downgrade target version"},
                                          {"3.7", "etcdserver: invalid downgrade target version"},
                                          {"3.6", "quorate: members cannot be downgraded"},
                                          {"3.6.0", "quorate: members cannot be downgraded"}}) {
    for (const auto action : {pb::DowngradeRequest::VALIDATE, pb::DowngradeRequest::ENABLE}) {
      request.set_version(version);
      request.set_action(action);
      const auto stream = unary("/etcdserverpb.Maintenance/Downgrade", request);
      EXPECT_TRUE(response(stream).text().starts_with(text)) << version << ": " << response(stream).text();
    }
  }
  request.set_action(pb::DowngradeRequest::CANCEL);
  const auto cancelled = message<pb::DowngradeResponse>(unary("/etcdserverpb.Maintenance/Downgrade", request));
  EXPECT_EQ(cancelled.version(), "3.7");
  EXPECT_EQ(cancelled.header().member_id(), 7U);
}

TEST_F(ApiTest, StreamsASmallRangeInOneMessage) {
  pb::RangeRequest request;
  request.set_key("a");
  const auto stream = unary("/etcdserverpb.KV/RangeStream", request);
  pb::RangeResponse found;
  found.add_kvs()->set_key("a");
  found.set_count(1);
  respond(0, ok(12, found));
  EXPECT_EQ(response(stream).status(), "0");
  EXPECT_EQ(response(stream).messages.size(), 1U);
  const auto part = message<pb::RangeStreamResponse>(stream).range_response();
  EXPECT_EQ(part.header().revision(), 12);
  EXPECT_EQ(part.kvs(0).key(), "a");
  EXPECT_EQ(part.count(), 1);
}

TEST_F(ApiTest, StreamsRangesOnlyInKeyOrder) {
  pb::RangeRequest request;
  request.set_key("a");
  request.set_sort_order(pb::RangeRequest::DESCEND);
  const auto sorted = unary("/etcdserverpb.KV/RangeStream", request);
  EXPECT_EQ(response(sorted).status(), "12");
  EXPECT_EQ(response(sorted).text(), "RangeStream does not support custom sort orders");
  request.set_sort_order(pb::RangeRequest::ASCEND);
  request.set_min_mod_revision(2);
  const auto filtered = unary("/etcdserverpb.KV/RangeStream", request);
  EXPECT_EQ(response(filtered).text(), "RangeStream does not support revision filters");
  EXPECT_TRUE(service.submitted.empty());
}

TEST_F(ApiTest, ListsTheHealthOfItsServices) {
  const auto list = unary("/grpc.health.v1.Health/List", pb::StatusRequest());
  EXPECT_EQ(response(list).messages.at(0), std::string("\x0A\x06\x0A\x00\x12\x02\x08\x01", 8)) << "as etcd 3.7.3";
}

TEST_F(ApiTest, ServesHealthChecks) {
  const auto good = unary("/grpc.health.v1.Health/Check", pb::StatusRequest());
  EXPECT_EQ(response(good).messages.at(0), "\x08\x01");
  const auto unknown = wire->client.unary("/grpc.health.v1.Health/Check", "\x0A\x01x");
  const auto watch = wire->client.unary("/grpc.health.v1.Health/Watch", "");
  run();
  EXPECT_EQ(response(unknown).status(), "5");
  EXPECT_EQ(response(unknown).text(), "unknown service");
  EXPECT_EQ(response(watch).messages.size(), 1U);
  api.set_serving(false);
  api.set_serving(false);
  run();
  ASSERT_EQ(response(watch).messages.size(), 2U);
  EXPECT_EQ(response(watch).messages[1], "\x08\x02");
  wire->client.reset(watch);
  run();
  api.set_serving(true);
}

TEST_F(ApiTest, EndsItsStreamsWhenItShutsDown) {
  const auto watch = wire->client.open("/etcdserverpb.Watch/Watch");
  const auto keep_alive = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  run();
  api.shut_down();
  run();
  EXPECT_EQ(response(watch).text(), "etcdserver: server stopped");
  EXPECT_EQ(response(keep_alive).text(), "etcdserver: server stopped");
  const auto late = unary("/etcdserverpb.KV/Put", pb::PutRequest());
  EXPECT_EQ(response(late).text(), "etcdserver: server stopped");
}

TEST_F(ApiTest, CountsCallsByMethodAndCode) {
  unary("/etcdserverpb.KV/Put", pb::PutRequest());
  unary("/etcdserverpb.KV/Put", pb::PutRequest());
  respond(0, ok(2, pb::PutResponse()));
  respond(1, {.outcome = Outcome::no_leader});
  const auto stats = api.method_stats();
  const auto put = std::find_if(stats.begin(), stats.end(), [](const MethodStats& row) { return row.method == "Put"; });
  ASSERT_NE(put, stats.end());
  EXPECT_EQ(put->service, "etcdserverpb.KV");
  EXPECT_EQ(put->type, "unary");
  EXPECT_EQ(put->started, 2U);
  EXPECT_EQ(put->sent, 1U);
  EXPECT_EQ(put->handled[0], 1U);
  EXPECT_EQ(put->handled[14], 1U);
  EXPECT_EQ(name_of(rpc::Code::unavailable), "Unavailable");
}

// Leases: a stream of keep-alives.

std::string renewal(std::int64_t id) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(id);
  return request.SerializeAsString();
}

TEST_F(ApiTest, RespondsToRenewalsInTheOrderOfTheRequests) {
  const auto stream = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  for (const std::int64_t id : {1, 2, 3}) {
    wire->client.send(stream, renewal(id));
  }
  run();
  ASSERT_EQ(service.submitted.size(), 3U);
  EXPECT_EQ(service.submitted[1].request, renewal(2));
  pb::LeaseKeepAliveResponse body;
  body.set_id(2);
  body.set_ttl(0);
  respond(1, ok(8, body));
  EXPECT_TRUE(response(stream).messages.empty());
  body.set_id(1);
  body.set_ttl(60);
  respond(0, ok(7, body));
  EXPECT_EQ(message<pb::LeaseKeepAliveResponse>(stream, 0).ttl(), 60);
  EXPECT_EQ(message<pb::LeaseKeepAliveResponse>(stream, 0).header().revision(), 7);
  EXPECT_EQ(message<pb::LeaseKeepAliveResponse>(stream, 1).id(), 2);
  wire->client.half_close(stream);
  run();
  EXPECT_FALSE(response(stream).is_closed);
  body.set_id(3);
  respond(2, ok(8, body));
  EXPECT_EQ(response(stream).messages.size(), 3U);
  EXPECT_EQ(response(stream).status(), "0");
}

// etcd's clients renew all their leases at once, however many they have.
TEST_F(ApiTest, DelaysRenewalsAboveTheLimit) {
  const std::size_t limit = ApiConfig{}.max_waiting_keep_alives;
  const auto stream = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  const std::size_t all = 3 * limit + 10;
  for (std::size_t id = 1; id <= all; ++id) {
    wire->client.send(stream, renewal(static_cast<std::int64_t>(id)));
  }
  wire->client.half_close(stream);
  run();
  EXPECT_EQ(service.submitted.size(), limit);
  for (std::size_t i = 0; i < all; ++i) {
    ASSERT_LT(i, service.submitted.size());
    EXPECT_LE(service.submitted.size() - i, limit);
    EXPECT_EQ(service.submitted[i].request, renewal(static_cast<std::int64_t>(i + 1)));
    respond(i, ok(7, pb::LeaseKeepAliveResponse()));
  }
  EXPECT_EQ(response(stream).messages.size(), all);
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(ApiTest, WaitsForTheEndOfAnElectionEvenIfTheClientRequiresALeader) {
  service.without_leader = std::chrono::milliseconds(999);
  unary("/etcdserverpb.KV/Range", pb::RangeRequest(), {{"hasleader", "true"}});
  EXPECT_EQ(service.submitted.size(), 1U);
  service.without_leader = std::chrono::milliseconds(2999);
  const auto stream = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive", {{"hasleader", "true"}});
  wire->client.send(stream, renewal(1));
  run();
  EXPECT_EQ(service.submitted.size(), 2U);
  EXPECT_FALSE(response(stream).is_closed);
  service.without_leader = std::chrono::seconds(3);
  const auto late = wire->client.open("/etcdserverpb.Watch/Watch", {{"hasleader", "true"}});
  run();
  EXPECT_EQ(response(late).text(), "etcdserver: no leader");
}

TEST_F(ApiTest, DrainingEndsStreamsAfterTheirRenewalsAndContinuesUnaryCalls) {
  const auto put = unary("/etcdserverpb.KV/Put", pb::PutRequest());
  const auto waits = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  const auto idle = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  const auto watch = wire->client.open("/etcdserverpb.Watch/Watch");
  wire->client.send(waits, renewal(1));
  run();
  api.drain();
  run();
  for (const auto stream : {idle, watch}) {
    EXPECT_EQ(response(stream).status(), "14");
    EXPECT_EQ(response(stream).text(), "etcdserver: server stopped");
  }
  EXPECT_EQ(api.waiting_calls(), 2U);
  pb::LeaseKeepAliveResponse body;
  body.set_ttl(60);
  respond(1, ok(7, body));
  EXPECT_EQ(message<pb::LeaseKeepAliveResponse>(waits).ttl(), 60);
  EXPECT_TRUE(response(waits).is_closed);
  respond(0, ok(7, pb::PutResponse()));
  EXPECT_EQ(response(put).status(), "0");
  EXPECT_EQ(api.waiting_calls(), 0U);
}

TEST_F(ApiTest, EndsAStreamOfRenewalsAtAFailure) {
  const auto stream = wire->client.open("/etcdserverpb.Lease/LeaseKeepAlive");
  wire->client.send(stream, renewal(1));
  wire->client.send(stream, renewal(2));
  run();
  respond(0, {.outcome = Outcome::no_leader});
  EXPECT_EQ(response(stream).status(), "14");
  EXPECT_EQ(response(stream).text(), "etcdserver: no leader");
  EXPECT_EQ(service.abandoned, std::vector<Ticket>{2});
}

}  // namespace
}  // namespace quorate::etcd
