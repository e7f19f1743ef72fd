// The Lock and Election services: the requests that they send to the store, and their responses.

#include "etcd/api/recipes/recipe.h"

#include "etcd/api/server/api_fixture_for_test.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"

namespace quorate::etcd {
namespace {

namespace election = v3electionpb;

class RecipeTest : public ApiTest {
 protected:
  /// Runs the next loop iteration, in which recipes receive their responses.
  void next() {
    time.pass({});
    run();
  }
  /// Responds to the latest request to the store.
  void reply(std::int64_t revision, const google::protobuf::Message& body) {
    respond(service.submitted.size() - 1, ok(revision, body));
    next();
  }
  void refuse(service::Outcome outcome, store::Failure failure = store::Failure::none) {
    respond(service.submitted.size() - 1, {.outcome = outcome, .failure = failure});
    next();
  }
  /// Makes the client stop reading while a large response to another call is queued. The latest request stays the same.
  void stop_reading() {
    const auto newest = service.submitted.back();
    nghttp2_session_set_local_window_size(wire->client.session(), NGHTTP2_FLAG_NONE, 0, 10'000'000);
    unary("/etcdserverpb.KV/Range", pb::RangeRequest());
    wire->output.holds_back = true;
    respond(service.submitted.size() - 1, ok(1, one("k", std::string(100'000, 'v'))));
    ASSERT_GT(wire->output.bytes.size(), rpc::kResumeBelowBytes);
    service.submitted.push_back(newest);
  }
  void read_again() {
    wire->output.holds_back = false;
    wire->flush();
    next();
  }
  template <class Message>
  Message submitted(const std::string& what) {
    Message request;
    EXPECT_EQ(service.submitted.back().what, what);
    EXPECT_TRUE(request.ParseFromString(service.submitted.back().request));
    return request;
  }
  void delete_watched(std::int64_t revision) {
    mvccpb::Event event;
    event.set_type(mvccpb::Event::DELETE);
    show(revision, event);
  }
  void show(std::int64_t revision, const mvccpb::Event& event) {
    ASSERT_EQ(service.hub.watchers.size(), 1U);
    const auto& watcher = service.hub.watchers[0];
    const WatchEvent seen{.encoded = Buffer::copy_of(event.SerializeAsString())};
    watcher.sink->on_events(watcher.id, revision, {&seen, 1});
    next();
  }
  /// The response to a contender that has written its key at `revision`, while `owner` was written first.
  static pb::TxnResponse entered(std::int64_t owner) {
    pb::TxnResponse txn;
    txn.set_succeeded(true);
    txn.add_responses()->mutable_response_put();
    txn.add_responses()->mutable_response_range()->add_kvs()->set_create_revision(owner);
    return txn;
  }
  static pb::RangeResponse one(const std::string& key, const std::string& value = "") {
    pb::RangeResponse found;
    found.add_kvs()->set_key(key);
    found.mutable_kvs(0)->set_value(value);
    return found;
  }
  std::int32_t lock(std::int64_t lease = 0x1F) {
    v3lockpb::LockRequest request;
    request.set_name("l");
    request.set_lease(lease);
    return unary("/v3lockpb.Lock/Lock", request);
  }
  std::int32_t campaign() {
    election::CampaignRequest request;
    request.set_name("e");
    request.set_lease(0x1F);
    request.set_value("me");
    return unary("/v3electionpb.Election/Campaign", request);
  }
};

TEST_F(RecipeTest, AFreeLockIsGivenAtOnce) {
  const auto stream = lock();
  const auto txn = submitted<pb::TxnRequest>("txn");
  EXPECT_EQ(txn.compare(0).key(), "l/1f");
  EXPECT_EQ(txn.compare(0).target(), pb::Compare::CREATE);
  EXPECT_EQ(txn.success(0).request_put().key(), "l/1f");
  EXPECT_EQ(txn.success(0).request_put().lease(), 0x1F);
  EXPECT_EQ(txn.success(1).request_range().key(), "l/");
  EXPECT_EQ(txn.success(1).request_range().range_end(), "l0");
  reply(5, entered(5));
  EXPECT_EQ(message<v3lockpb::LockResponse>(stream).key(), "l/1f");
  EXPECT_EQ(message<v3lockpb::LockResponse>(stream).header().revision(), 5);
  EXPECT_EQ(response(stream).status(), "0");
}

TEST_F(RecipeTest, ALockWaitsForAllOlderKeys) {
  const auto stream = lock();
  reply(5, entered(3));
  const auto older = submitted<pb::RangeRequest>("range");
  EXPECT_EQ(older.max_create_revision(), 4);
  EXPECT_EQ(older.sort_order(), pb::RangeRequest::DESCEND);
  reply(5, one("l/other"));
  EXPECT_EQ(service.hub.watchers.at(0).spec.key.view(), "l/other");
  EXPECT_EQ(service.hub.watchers.at(0).spec.start_revision, 5);
  delete_watched(6);
  EXPECT_TRUE(service.hub.watchers.empty());
  reply(6, pb::RangeResponse());  // no older key is left
  EXPECT_EQ(submitted<pb::RangeRequest>("range").key(), "l/1f");
  EXPECT_TRUE(response(stream).messages.empty());
  reply(7, one("l/1f"));
  EXPECT_EQ(message<v3lockpb::LockResponse>(stream).header().revision(), 7);
}

TEST_F(RecipeTest, ALockWithoutALeaseGetsOneOfAMinute) {
  const auto stream = lock(0);
  EXPECT_EQ(submitted<pb::LeaseGrantRequest>("lease_grant").ttl(), 60);
  pb::LeaseGrantResponse granted;
  granted.set_id(0xAB);
  reply(1, granted);
  reply(5, entered(5));
  EXPECT_EQ(message<v3lockpb::LockResponse>(stream).key(), "l/ab");
}

TEST_F(RecipeTest, ALockIsLostWithItsLease) {
  const auto stream = lock();
  reply(5, entered(3));
  reply(5, pb::RangeResponse());
  reply(6, pb::RangeResponse());  // its own key was deleted
  EXPECT_EQ(response(stream).status(), "2");
  EXPECT_EQ(response(stream).text(), "mutex: session is expired");
}

TEST_F(RecipeTest, AClientThatGivesUpLeavesNoKeyBehind) {
  for (const bool has_waited : {false, true}) {
    const auto stream = lock();
    if (has_waited) {
      reply(5, entered(3));
      reply(5, one("l/other"));
    }
    wire->client.reset(stream);
    run();
    if (!has_waited) {
      reply(5, entered(3));  // the key was being written
    }
    EXPECT_TRUE(service.hub.watchers.empty());
    const auto txn = submitted<pb::TxnRequest>("txn");
    EXPECT_EQ(txn.compare(0).create_revision(), 5);
    EXPECT_EQ(txn.success(0).request_delete_range().key(), "l/1f");
    EXPECT_EQ(api.waiting_calls(), 2U) << "the recipe and its request";
    reply(6, pb::TxnResponse());
    EXPECT_EQ(api.waiting_calls(), 0U);
  }
}

TEST_F(RecipeTest, ALockThatComesTooLateDeletesItsKeyFirst) {
  v3lockpb::LockRequest request;
  request.set_name("l");
  request.set_lease(0x1F);
  const auto stream = unary("/v3lockpb.Lock/Lock", request, {{"grpc-timeout", "300m"}});
  reply(5, entered(3));
  reply(5, one("l/other"));
  time.pass(std::chrono::milliseconds(300));
  EXPECT_EQ(submitted<pb::TxnRequest>("txn").success(0).request_delete_range().key(), "l/1f");
  EXPECT_FALSE(response(stream).is_closed);
  reply(6, pb::TxnResponse());
  EXPECT_EQ(response(stream).status(), "4");
  EXPECT_EQ(response(stream).text(), "context deadline exceeded");
}

TEST_F(RecipeTest, FailuresOfTheStoreAreUnknownErrors) {
  const auto stream = lock();
  refuse(service::Outcome::failed, store::Failure::lease_not_found);
  EXPECT_EQ(response(stream).status(), "2");
  EXPECT_EQ(response(stream).text(), "etcdserver: requested lease not found");
}

TEST_F(RecipeTest, AWaitingCallEndsWhenTheNodeStops) {
  const auto stream = lock();
  reply(5, entered(3));
  reply(5, one("l/other"));
  api.drain();
  reply(6, pb::TxnResponse());
  EXPECT_EQ(response(stream).status(), "14");
  const auto later = lock();
  api.shut_down();
  run();
  EXPECT_EQ(response(later).status(), "14");
}

TEST_F(RecipeTest, WaitingLocksDoNotBlockTheirUnlock) {
  for (std::int64_t lease = 1; lease <= 300; ++lease) {
    lock(lease);
  }
  EXPECT_EQ(service.submitted.size(), 300U);
  unary("/v3lockpb.Lock/Unlock", v3lockpb::UnlockRequest());
  EXPECT_EQ(service.submitted.size(), 301U);
  EXPECT_EQ(service.submitted.back().what, "delete_range");
}

TEST_F(RecipeTest, UnlockDeletesTheKey) {
  v3lockpb::UnlockRequest request;
  request.set_key("l/1f");
  const auto stream = unary("/v3lockpb.Lock/Unlock", request);
  EXPECT_EQ(submitted<pb::DeleteRangeRequest>("delete_range").key(), "l/1f");
  reply(8, pb::DeleteRangeResponse());
  EXPECT_EQ(message<v3lockpb::UnlockResponse>(stream).header().revision(), 8);
}

TEST_F(RecipeTest, ACandidateIsElectedWhenNoOlderKeyIsLeft) {
  const auto stream = campaign();
  EXPECT_EQ(submitted<pb::TxnRequest>("txn").success(0).request_put().value(), "me");
  reply(5, entered(5));
  reply(6, pb::RangeResponse());
  const auto elected = message<election::CampaignResponse>(stream);
  EXPECT_EQ(elected.header().revision(), 5);
  EXPECT_EQ(elected.leader().name(), "e");
  EXPECT_EQ(elected.leader().key(), "e/1f");
  EXPECT_EQ(elected.leader().rev(), 5);
  EXPECT_EQ(elected.leader().lease(), 0x1F);
}

TEST_F(RecipeTest, ACandidateThatReturnsChangesItsValue) {
  const auto stream = campaign();
  pb::TxnResponse present;
  *present.add_responses()->mutable_response_range() = one("e/1f", "before");
  present.mutable_responses(0)->mutable_response_range()->mutable_kvs(0)->set_create_revision(3);
  reply(9, present);
  const auto txn = submitted<pb::TxnRequest>("txn");
  EXPECT_EQ(txn.compare(0).create_revision(), 3);
  EXPECT_EQ(txn.success(0).request_put().value(), "me");
  pb::TxnResponse changed;
  changed.set_succeeded(true);
  reply(10, changed);
  reply(10, pb::RangeResponse());
  EXPECT_EQ(message<election::CampaignResponse>(stream).leader().rev(), 3);
}

TEST_F(RecipeTest, EveryCallCompletesWhenASlowClientReadsAgain) {
  for (const std::string_view path : {"/v3lockpb.Lock/Unlock", "/v3electionpb.Election/Proclaim",
                                      "/v3electionpb.Election/Leader", "/v3electionpb.Election/Resign"}) {
    election::ResignRequest request;  // the others have bytes in its place
    request.mutable_leader()->set_key("e/1f");
    const auto stream = unary(path, request);
    stop_reading();
    refuse(service::Outcome::failed, store::Failure::compacted);
    EXPECT_FALSE(response(stream).is_closed);
    read_again();
    EXPECT_EQ(response(stream).status(), "2") << path;
  }
}

TEST_F(RecipeTest, AResponseThatWaitsForASlowClientKeepsTheLoopIdle) {
  const auto stream = unary("/v3lockpb.Lock/Unlock", v3lockpb::UnlockRequest());
  stop_reading();
  respond(service.submitted.size() - 1, ok(8, pb::DeleteRangeResponse()));
  ASSERT_EQ(time.timers.size(), 1U);
  const Callback<> next_iteration = time.timers[0].fired;
  time.timers.clear();
  next_iteration();
  EXPECT_TRUE(time.timers.empty());
  read_again();
  EXPECT_EQ(message<v3lockpb::UnlockResponse>(stream).header().revision(), 8);
}

TEST_F(RecipeTest, ASlowClientThatGivesUpLeavesNoKeyBehind) {
  const auto stream = lock();
  stop_reading();
  reply(5, entered(3));
  wire->client.reset(stream);
  run();
  EXPECT_EQ(submitted<pb::TxnRequest>("txn").success(0).request_delete_range().key(), "l/1f");
}

TEST_F(RecipeTest, OnlyTheLeaderProclaims) {
  election::ProclaimRequest request;
  const auto nobody = unary("/v3electionpb.Election/Proclaim", request);
  EXPECT_EQ(response(nobody).text(), "\"leader\" field must be provided");
  request.mutable_leader()->set_key("e/1f");
  request.mutable_leader()->set_rev(3);
  request.set_value("new");
  const auto leader = unary("/v3electionpb.Election/Proclaim", request);
  pb::TxnResponse done;
  done.set_succeeded(true);
  reply(10, done);
  EXPECT_EQ(message<election::ProclaimResponse>(leader).header().revision(), 10);
  const auto other = unary("/v3electionpb.Election/Proclaim", request);
  reply(11, pb::TxnResponse());
  EXPECT_EQ(response(other).status(), "2");
  EXPECT_EQ(response(other).text(), "election: not leader");
}

TEST_F(RecipeTest, ShowsTheLeader) {
  election::LeaderRequest request;
  request.set_name("e");
  const auto nobody = unary("/v3electionpb.Election/Leader", request);
  reply(4, pb::RangeResponse());
  EXPECT_EQ(response(nobody).text(), "election: no leader");
  const auto leader = unary("/v3electionpb.Election/Leader", request);
  reply(5, one("e/1f", "me"));
  EXPECT_EQ(message<election::LeaderResponse>(leader).kv().value(), "me");
}

TEST_F(RecipeTest, ResigningSucceedsInAnyCase) {
  election::ResignRequest request;
  request.mutable_leader()->set_key("e/1f");
  request.mutable_leader()->set_rev(3);
  const auto stream = unary("/v3electionpb.Election/Resign", request);
  EXPECT_EQ(submitted<pb::TxnRequest>("txn").success(0).request_delete_range().key(), "e/1f");
  reply(12, pb::TxnResponse());
  EXPECT_EQ(message<election::ResignResponse>(stream).header().revision(), 12);
}

TEST_F(RecipeTest, AnObserverSeesEveryLeader) {
  election::LeaderRequest request;
  request.set_name("e");
  const auto stream = unary("/v3electionpb.Election/Observe", request);
  reply(4, pb::RangeResponse());
  EXPECT_EQ(service.hub.watchers.at(0).spec.key.view(), "e/");
  mvccpb::Event event;
  event.mutable_kv()->set_key("e/1f");
  event.mutable_kv()->set_value("first");
  event.mutable_kv()->set_mod_revision(6);
  show(7, event);
  EXPECT_EQ(message<election::LeaderResponse>(stream).kv().value(), "first");
  EXPECT_EQ(message<election::LeaderResponse>(stream).header().revision(), 6);
  EXPECT_EQ(service.hub.watchers.at(0).spec.key.view(), "e/1f");
  EXPECT_EQ(service.hub.watchers.at(0).spec.start_revision, 7);
  event.mutable_kv()->set_value("changed");
  show(8, event);
  EXPECT_EQ(message<election::LeaderResponse>(stream, 1).kv().value(), "changed");
  delete_watched(9);
  reply(9, one("e/2a", "second"));
  EXPECT_EQ(message<election::LeaderResponse>(stream, 2).kv().value(), "second");
  EXPECT_FALSE(response(stream).is_closed);
  wire->client.reset(stream);
  run();
  EXPECT_TRUE(service.hub.watchers.empty());
  EXPECT_EQ(api.waiting_calls(), 0U);
}

/// Leads a contender with a deadline through its stages.
class ContenderTest : public RecipeTest {
 protected:
  enum class Stage : std::uint8_t { entering, changing, looking, waiting, leaving };
  static constexpr std::chrono::milliseconds kTimeout{300};

  /// The response to a contender whose key has existed since revision 3.
  static pb::TxnResponse returned(const std::string& value) {
    pb::TxnResponse txn;
    mvccpb::KeyValue& own = *txn.add_responses()->mutable_response_range()->add_kvs();
    own.set_value(value);
    own.set_create_revision(3);
    return txn;
  }
  std::int32_t reach(Stage stage, bool is_lock) {
    v3lockpb::LockRequest request;  // a CampaignRequest begins with the same fields
    request.set_name("l");
    request.set_lease(0x1F);
    const auto stream =
        unary(is_lock ? "/v3lockpb.Lock/Lock" : "/v3electionpb.Election/Campaign", request, {{"grpc-timeout", "300m"}});
    EXPECT_EQ(submitted<pb::TxnRequest>("txn").success_size(), is_lock ? 2 : 1);
    if (stage >= Stage::changing) {
      reply(5, stage == Stage::changing ? returned("before") : entered(3));
    }
    if (stage == Stage::waiting) {
      reply(5, one("l/other"));
    } else if (stage == Stage::leaving) {
      refuse(service::Outcome::no_leader);
    }
    return stream;
  }
  bool has_deleted_key_since(std::size_t requests) {
    return service.submitted.size() > requests && service.submitted.back().what == "txn" &&
           submitted<pb::TxnRequest>("txn").success(0).has_request_delete_range();
  }
};

TEST_F(ContenderTest, DeletesItsKeyOnceIfItGivesUpInTheQueue) {
  enum class Event : std::uint8_t { failure, deadline, disconnect, drain };
  const struct {
    const char* description;
    bool is_lock;
    Stage stage;
    Event event;
    bool deletes;
  } rows[] = {
      {"a failure before it has a key", true, Stage::entering, Event::failure, false},
      {"a failure in the queue", true, Stage::looking, Event::failure, true},
      {"a candidate keeps its place, as in etcd", false, Stage::looking, Event::failure, false},
      {"a failure of the deletion", true, Stage::leaving, Event::failure, false},
      {"the deadline before it has a key", true, Stage::entering, Event::deadline, false},
      {"the deadline in the queue", false, Stage::looking, Event::deadline, true},
      {"the deadline during the deletion", true, Stage::leaving, Event::deadline, false},
      {"a disconnect before it has a key", true, Stage::entering, Event::disconnect, false},
      {"a disconnect in the queue", true, Stage::looking, Event::disconnect, true},
      {"a disconnect during the deletion", true, Stage::leaving, Event::disconnect, false},
      {"the node stops while a request is pending", true, Stage::looking, Event::drain, false},
  };
  for (const auto& row : rows) {
    const auto stream = reach(row.stage, row.is_lock);
    const std::size_t requests = service.submitted.size();
    switch (row.event) {
      case Event::failure: refuse(service::Outcome::no_leader); break;
      case Event::deadline: time.pass(kTimeout); break;
      case Event::disconnect: wire->client.reset(stream); break;
      case Event::drain: api.drain(); break;
    }
    run();
    EXPECT_EQ(has_deleted_key_since(requests), row.deletes) << row.description;
  }
}

TEST_F(ContenderTest, AnAbandonedCallKeepsTheKeyOfAnEarlierOne) {
  wire->client.reset(reach(Stage::entering, true));
  run();
  reply(5, returned(""));
  EXPECT_EQ(service.submitted.size(), 1U) << "the client may hold the lock";
}

TEST_F(ContenderTest, AnAbandonedCallReleasesAFreeLock) {
  wire->client.reset(reach(Stage::entering, true));
  run();
  reply(5, entered(5));
  EXPECT_TRUE(has_deleted_key_since(1));
}

TEST_F(ContenderTest, ACandidateThatDisconnectsWhileItsValueChangesLeaves) {
  wire->client.reset(reach(Stage::changing, false));
  run();
  reply(6, entered(3));
  EXPECT_TRUE(has_deleted_key_since(2));
}

TEST_F(ContenderTest, ACandidateWhoseKeyVanishesIsNotElected) {
  const auto stream = reach(Stage::changing, false);
  reply(6, pb::TxnResponse());
  EXPECT_EQ(response(stream).text(), "election: not leader");
}

TEST_F(ContenderTest, ACandidateThatReturnsUnchangedKeepsItsPlace) {
  campaign();
  reply(9, returned("me"));
  EXPECT_EQ(submitted<pb::RangeRequest>("range").max_create_revision(), 2);
}

TEST_F(ContenderTest, ACandidateThatEntersAfterItsDeadlineLeaves) {
  const auto stream = reach(Stage::entering, false);
  time.pass(kTimeout);
  reply(5, entered(3));
  refuse(service::Outcome::timed_out);
  ASSERT_TRUE(has_deleted_key_since(1));
  reply(6, pb::TxnResponse());
  EXPECT_EQ(response(stream).status(), "4");
}

TEST_F(ContenderTest, LeavesIfItsWatchIsCompacted) {
  reach(Stage::waiting, true);
  const auto watcher = service.hub.watchers.at(0);
  watcher.sink->on_compacted(watcher.id, 9);
  next();
  EXPECT_TRUE(has_deleted_key_since(2));
}

TEST_F(ContenderTest, AnUnlockReportsItsDeadline) {
  const auto stream = unary("/v3lockpb.Lock/Unlock", v3lockpb::UnlockRequest(), {{"grpc-timeout", "300m"}});
  time.pass(kTimeout);
  refuse(service::Outcome::timed_out);
  EXPECT_EQ(response(stream).status(), "4");
}

}  // namespace
}  // namespace quorate::etcd
