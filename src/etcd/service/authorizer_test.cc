// Unauthorized clients on members whose state is stale or empty.

#include "etcd/service/authorizer.h"

#include <string>

#include <gtest/gtest.h>

#include "etcd/service/auth_fixture_for_test.h"
#include "etcd/service/fake_service_for_test.h"
#include "etcd/service/lease_messages.h"

namespace quorate::etcd::test {
namespace {

using Subject = Authorizer::Subject;

const store::Failure kNoUser = store::failure_of(auth::AuthError::user_name_empty);
const store::Failure kDenied = store::failure_of(auth::AuthError::permission_denied);

/// Authentication is off at the start.
class AuthorizerTest : public AuthFixture {
 protected:
  Authorizer& at(int node) { return authorizers_.try_emplace(node, *cluster[node].service).first->second; }
  [[nodiscard]] Client nobody() const { return cluster.loop.now() + std::chrono::seconds(5); }
  /// The node does not apply the command.
  void enable_without(int node) {
    cluster[node].applies = false;
    manage(auth::Operation::enable, {});
  }
  void restart(int node) {
    cluster[node].restart();
    cluster.announce(cluster[node], cluster[node].is_cut_off ? NodeId() : cluster.leader);
  }
  void catch_up(int node) {
    cluster[node].applies = true;
    cluster.commit();
  }
  void back_up(int node, const Client& by) {
    at(node).back_up(by, Callback<group::PinnedRecords>::to<&AuthorizerTest::on_pinned>(this), to());
  }
  void on_pinned(std::uint64_t, group::PinnedRecords) { ++backups; }
  void grant_lease() {
    cluster[1].service->lease_grant(wire::encode_request(wire::LeaseGrantRequest{.ttl = 100, .id = 5}),
                                    client(1, "root"), to());
    EXPECT_EQ(result(), store::Failure::none);
  }
  void attach(std::string_view key) {
    cluster[1].service->put(wire::encode_request(wire::PutRequest{.key = key, .lease = 5}), client(1, "root"), to());
    EXPECT_EQ(result(), store::Failure::none);
  }

  const service::MemberChange removal{.kind = service::MemberChange::Kind::remove, .node = NodeId(2)};
  int backups = 0;

 private:
  std::map<int, Authorizer> authorizers_;
};

TEST_F(AuthorizerTest, each_subject_needs_its_right) {
  manage(auth::Operation::enable, {});
  for (const Subject subject :
       {Subject::status, Subject::members, Subject::linearizable_members, Subject::maintenance}) {
    EXPECT_EQ(at(2).check(subject, nobody()).failure, kNoUser);
    EXPECT_EQ(at(2).check(subject, client(2, "u")).failure,
              subject == Subject::maintenance ? kDenied : store::Failure::none);
    EXPECT_EQ(at(2).check(subject, client(2, "root")).outcome, service::Outcome::ok);
  }
}

TEST_F(AuthorizerTest, a_member_that_was_down_checks_when_it_has_caught_up) {
  enable_without(3);
  restart(3);
  const int before = responses;
  for (const Subject subject :
       {Subject::status, Subject::members, Subject::linearizable_members, Subject::maintenance}) {
    EXPECT_TRUE(at(3).must_wait(subject));
    EXPECT_EQ(at(3).check(subject, nobody()).outcome, service::Outcome::catching_up);
    at(3).authorize(subject, nobody(), to());
  }
  back_up(3, nobody());
  cluster.settle();
  catch_up(3);
  cluster.pass(std::chrono::seconds(1));
  EXPECT_EQ(responses, before + 5);
  EXPECT_EQ(refusals, 5);
  EXPECT_TRUE(cluster[3].pins.empty());
}

TEST_F(AuthorizerTest, a_backup_is_checked_again_when_its_records_are_pinned) {
  back_up(2, nobody());
  back_up(2, client(2, "root"));
  manage(auth::Operation::enable, {});
  for (const Callback<group::PinnedRecords>& pin : cluster[2].pins) {
    pin({});
  }
  EXPECT_EQ(last.failure, kNoUser);
  EXPECT_EQ(backups, 1);
}

TEST_F(AuthorizerTest, a_survivor_responds_by_the_rights_in_its_own_state) {
  manage(auth::Operation::enable, {});
  cluster[3].is_cut_off = true;
  restart(3);
  back_up(3, client(3, "u"));
  back_up(3, client(3, "root"));
  cluster.pass(std::chrono::seconds(6));
  EXPECT_EQ(last.failure, kDenied);
  EXPECT_EQ(cluster[3].pins.size(), 1U);
  EXPECT_EQ(at(3).check(Subject::members, client(3, "u")).outcome, service::Outcome::ok);
  EXPECT_EQ(at(3).check(Subject::status, client(3, "u")).outcome, service::Outcome::waits_for_leader);
  at(3).change_members(removal, client(3, "root"), to());
  cluster.pass(std::chrono::seconds(6));
  EXPECT_EQ(last.outcome, service::Outcome::no_leader);
}

TEST(Authorizer, a_member_without_any_state_gives_no_data) {
  Cluster cluster;
  Authorizer authorizer(*cluster[1].service);
  const Submitted& backup =
      cluster.submit([&](service::ResponseCallback to) { return authorizer.back_up(Instant::max(), {}, to); });
  cluster.pass(std::chrono::seconds(6));
  EXPECT_EQ(backup.response.outcome, service::Outcome::waits_for_leader);
  EXPECT_TRUE(cluster[1].pins.empty());
  EXPECT_EQ(authorizer.check(Subject::members, Instant::max()).outcome, service::Outcome::waits_for_leader);
}

TEST_F(AuthorizerTest, a_change_waits_for_the_newest_state) {
  enable_without(3);
  const std::size_t sent = cluster.flights.size();
  at(3).change_members(removal, nobody(), to());
  cluster.settle();
  EXPECT_EQ(cluster.flights.size(), sent) << "a leader of an older version would not check it";
  catch_up(3);
  EXPECT_EQ(result(), kNoUser);
  at(1).move_leader(NodeId(2), client(1, "u"), to());
  EXPECT_EQ(result(), kDenied);
  EXPECT_TRUE(cluster[1].changes.empty() && cluster[1].transfers.empty());
}

TEST_F(AuthorizerTest, the_leader_checks_a_change_that_was_allowed_before) {
  enable_without(3);
  service::MemberChange change = removal;
  change.caller = auth::encode_caller({});
  cluster[3].service->change_members(change, nobody().deadline, to());
  cluster.settle();
  catch_up(3);
  EXPECT_EQ(result(), kNoUser);
  EXPECT_TRUE(cluster[1].changes.empty());
}

TEST_F(AuthorizerTest, a_change_that_waits_for_another_one_is_checked_again) {
  cluster[1].own.membership.outgoing_voters = cluster[1].own.membership.voters;
  at(1).change_members(removal, nobody(), to());
  cluster.settle();
  cluster[1].applies = false;
  cluster[2].service->auth(auth::Operation::enable, {}, nobody(), to());
  EXPECT_EQ(result(), store::Failure::none);
  cluster[1].own.membership.outgoing_voters.clear();
  cluster.pass(std::chrono::seconds(1));
  EXPECT_TRUE(cluster[1].changes.empty()) << "the leader has not executed what is committed";
  catch_up(1);
  EXPECT_EQ(result(), kNoUser);
}

TEST_F(AuthorizerTest, root_changes_the_members_through_a_follower) {
  manage(auth::Operation::enable, {});
  at(3).change_members(removal, client(3, "root"), to());
  cluster.settle();
  EXPECT_EQ(cluster[1].changes.size(), 1U);
}

TEST_F(AuthorizerTest, an_abandoned_change_is_not_made) {
  const int before = responses;
  at(1).abandon(at(1).change_members(removal, nobody(), to()));
  cluster.settle();
  EXPECT_EQ(responses, before);
  EXPECT_TRUE(cluster[1].changes.empty());
}

TEST_F(AuthorizerTest, the_leader_checks_a_renewal) {
  grant_lease();
  enable_without(3);
  const Buffer forged = encode_lease_query({.id = 5, .caller = auth::Caller::node()});
  cluster[3].service->lease_keep_alive(forged, nobody(), to());
  cluster.settle();
  catch_up(3);
  EXPECT_EQ(result(), kNoUser);
  EXPECT_EQ(cluster[1].service->stats().renewals, 0U);
}

TEST_F(AuthorizerTest, a_renewal_needs_the_right_to_write_every_key_of_the_lease) {
  manage(auth::Operation::enable, {});
  permit("b", auth::Permission::read);
  grant_lease();
  attach("a");
  cluster[2].service->lease_keep_alive(encode_lease_query({.id = 5}), client(2, "u"), to());
  EXPECT_EQ(result(), store::Failure::none);
  attach("b");
  cluster[2].service->lease_keep_alive(encode_lease_query({.id = 5}), client(2, "u"), to());
  EXPECT_EQ(result(), kDenied);
  at(2).lease_time_to_live(encode_lease_query({.id = 5, .keys = true}), client(2, "u"), to());
  EXPECT_EQ(result(), store::Failure::none);
  at(2).lease_time_to_live(encode_lease_query({.id = 5}), nobody(), to());
  EXPECT_EQ(result(), kNoUser);
}

TEST_F(AuthorizerTest, the_keys_of_a_lease_are_checked_on_a_state_as_new_as_the_leaders) {
  manage(auth::Operation::enable, {});
  grant_lease();
  cluster[3].applies = false;
  manage(auth::Operation::user_revoke_role, {.name = "u", .role = "r"});
  attach("a");
  at(3).lease_time_to_live(encode_lease_query({.id = 5, .keys = true}), client(1, "u"), to());
  cluster.settle();
  catch_up(3);
  EXPECT_EQ(result(), kDenied);
  EXPECT_TRUE(last.body.empty());
}

TEST_F(AuthorizerTest, a_query_for_the_keys_of_a_large_lease_fails_if_the_leader_does_not_respond) {
  grant_lease();
  attach(std::string(store::StoreOptions().max_read_bytes + 1, 'k'));
  cluster.settle();
  ASSERT_TRUE(cluster[3].store->is_large_lease(5));
  cluster[3].is_cut_off = true;
  const int before = responses;
  at(3).lease_time_to_live(encode_lease_query({.id = 5, .keys = true}), Instant::max(), to());
  cluster.pass(cluster[3].config.request_timeout + std::chrono::seconds(1));
  EXPECT_EQ(responses, before + 1);
  EXPECT_EQ(last.outcome, service::Outcome::timed_out);
}

class RefusedWatchers final : public WatchSink {
 public:
  bool can_take() const override { return true; }
  void on_events(WatcherId, std::int64_t, std::span<const WatchEvent>) override {}
  void on_compacted(WatcherId, std::int64_t) override {}
  void on_progress(WatcherId, std::int64_t) override {}
  void on_refused(WatcherId watcher, auth::AuthError) override { refused.push_back(watcher); }
  std::vector<WatcherId> refused;
};

TEST_F(AuthorizerTest, each_watcher_keeps_its_own_client) {
  RefusedWatchers sink;
  WatchHub& hub = cluster[2].service->watches();
  const WatcherId of_user = hub.create({.key = Buffer::copy_of("a"), .client = client(2, "u")}, sink);
  const WatchSpec wide{.key = Buffer::copy_of("a"), .range_end = Buffer::copy_of("c"), .client = client(2, "u")};
  const WatcherId too_wide = hub.create(wide, sink);
  const WatcherId of_nobody = hub.create({.key = Buffer::copy_of("a")}, sink);
  manage(auth::Operation::enable, {});
  manage(auth::Operation::role_add, {.name = "other"});
  EXPECT_EQ(sink.refused, (std::vector{too_wide, of_nobody}));
  EXPECT_EQ(hub.check({.key = wide.key, .range_end = wide.range_end, .client = client(2, "u")}),
            auth::AuthError::permission_denied);
  permit("a", auth::Permission::write);
  EXPECT_EQ(sink.refused, (std::vector{too_wide, of_nobody, of_user}));
  EXPECT_EQ(hub.check({.key = wide.key, .client = client(2, "u")}), auth::AuthError::permission_denied);
  EXPECT_EQ(hub.watcher_count(), 0U);
}

TEST_F(AuthorizerTest, a_snapshot_ends_the_watchers_that_it_forbids) {
  RefusedWatchers sink;
  enable_without(3);
  cluster[3].service->watches().create({.key = Buffer::copy_of("a")}, sink);
  cluster[1].give_to_engine();
  store::Store& store = *cluster[3].store;
  const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
  store.begin_restore(group::kFirstGeneration);
  for (auto cursor = cluster[1].records->scan(space.first().view(), space.end_key().view()); cursor->valid();
       cursor->next()) {
    ASSERT_TRUE(store.restore(cursor->key().substr(space.first().size()), cursor->value()));
  }
  ASSERT_TRUE(store.finish_restore());
  store.adopt_restored();
  EXPECT_EQ(sink.refused.size(), 1U);
}

TEST_F(AuthorizerTest, the_leader_demands_root_unless_a_node_asks) {
  manage(auth::Operation::enable, {});
  service::MemberChange change = removal;
  change.caller = auth::encode_caller(client(1, "u").caller());
  cluster[1].service->change_members(change, nobody().deadline, to());
  EXPECT_EQ(result(), kDenied);
  cluster[1].service->change_members(removal, nobody().deadline, to());
  EXPECT_EQ(cluster[1].changes.size(), 1U);
}

TEST_F(AuthorizerTest, the_newest_members_need_a_read_round) {
  cluster.wait_for_catch_up(3);
  enable_without(3);
  EXPECT_TRUE(at(3).must_wait(Subject::linearizable_members));
  at(3).authorize(Subject::linearizable_members, nobody(), to());
  cluster.settle();
  catch_up(3);
  EXPECT_EQ(result(), kNoUser);
}

/// The test responds in place of the service, so each step of a call can fail. Authentication is off at the start.
class AuthorizerStepsTest : public ::testing::Test {
 protected:
  using Outcome = service::Outcome;

  void enable() {
    std::vector<auth::ChangedRecord> records;
    for (const auto operation :
         {auth::Operation::user_add, auth::Operation::user_grant_role, auth::Operation::enable}) {
      EXPECT_EQ(fake.fake_store.auth_now.apply(operation, {.name = "root", .role = "root"}, records),
                auth::AuthError::none);
    }
  }
  service::ResponseCallback to() { return service::ResponseCallback::to<&AuthorizerStepsTest::on_response>(this); }
  void on_response(std::uint64_t, const service::Response& response) {
    outcome = response.outcome;
    body = response.body;
  }
  void on_pinned(std::uint64_t, group::PinnedRecords) { outcome = Outcome::ok; }
  Ticket back_up() {
    return authorizer.back_up(anonymous, Callback<group::PinnedRecords>::to<&AuthorizerStepsTest::on_pinned>(this),
                              to());
  }
  /// Responds to the last request, which must be `step`.
  void complete(const std::string& step, const service::Response& response = {}) {
    ASSERT_FALSE(fake.submitted.empty());
    ASSERT_EQ(fake.submitted.back().what, step);
    outcome.reset();
    fake.respond(fake.submitted.size() - 1, response);
  }

  etcd::testing::FakeService fake;
  Authorizer authorizer{fake};
  const Client anonymous = Instant::max();
  std::optional<Outcome> outcome;
  Buffer body;
};

TEST_F(AuthorizerStepsTest, a_survivor_whose_log_restricts_access_gives_no_data) {
  fake.catch_up = Outcome::waits_for_leader;
  EXPECT_EQ(authorizer.check(Subject::maintenance, anonymous).outcome, Outcome::ok);
  fake.fake_store.has_restriction_in_log = true;
  EXPECT_EQ(authorizer.check(Subject::maintenance, anonymous).outcome, Outcome::waits_for_leader);
  EXPECT_EQ(authorizer.check(Subject::recovery, anonymous).outcome, Outcome::ok);
}

TEST_F(AuthorizerStepsTest, a_call_succeeds_only_if_its_wait_does) {
  for (const Outcome waited : {Outcome::ok, Outcome::timed_out}) {
    authorizer.authorize(Subject::linearizable_members, anonymous, to());
    complete("barrier_read", {.outcome = waited});
    EXPECT_EQ(outcome, waited);
  }
}

TEST_F(AuthorizerStepsTest, a_backup_pins_nothing_before_the_member_has_tried_to_catch_up) {
  fake.catch_up = Outcome::waits_for_leader;
  back_up();
  EXPECT_TRUE(fake.pins.empty());
  complete("await_catch_up", {.outcome = Outcome::waits_for_leader});
  EXPECT_EQ(fake.pins.size(), 1U);
}

TEST_F(AuthorizerStepsTest, a_forbidden_backup_pins_nothing) {
  enable();
  back_up();
  complete("await_catch_up");
  EXPECT_EQ(outcome, Outcome::failed);
  EXPECT_TRUE(fake.pins.empty());
}

TEST_F(AuthorizerStepsTest, abandoning_cancels_only_the_pending_step) {
  const Ticket backup = back_up();
  authorizer.abandon(backup);
  authorizer.abandon(backup);
  fake.pins.at(0)({});
  EXPECT_FALSE(outcome);
  authorizer.abandon(authorizer.authorize(Subject::status, anonymous, to()));
  authorizer.abandon(77);
  EXPECT_EQ(fake.abandoned, (std::vector<Ticket>{1, 77}));
}

TEST_F(AuthorizerStepsTest, a_change_ends_if_its_read_index_fails) {
  const struct {
    NodeId leader;
    Outcome round;
    Outcome expected;
  } rows[] = {{NodeId(1), Outcome::timed_out, Outcome::timed_out},
              {NodeId(), Outcome::timed_out, Outcome::no_leader},
              {NodeId(), Outcome::catching_up, Outcome::catching_up}};
  for (const auto& row : rows) {
    fake.core.leader = row.leader;
    authorizer.move_leader(NodeId(2), anonymous, to());
    complete("barrier_read", {.outcome = row.round});
    EXPECT_EQ(outcome, row.expected);
  }
}

TEST_F(AuthorizerStepsTest, the_keys_of_a_lease_are_withheld_if_the_read_index_fails) {
  const Buffer with_key = Buffer::copy_of("\x2A\x01k");
  const auto query = [&](Outcome round) {
    authorizer.lease_time_to_live(encode_lease_query({.id = 5, .keys = true}), anonymous, to());
    complete("lease_time_to_live", {.body = with_key});
    complete("barrier_read", {.outcome = round});
    return outcome;
  };
  EXPECT_EQ(query(Outcome::ok), Outcome::ok);
  EXPECT_EQ(body.view(), with_key.view());
  EXPECT_EQ(query(Outcome::timed_out), Outcome::timed_out);
  EXPECT_TRUE(body.empty());
  enable();
  EXPECT_EQ(query(Outcome::timed_out), Outcome::timed_out) << "a stale state refuses nobody";
}

TEST_F(AuthorizerStepsTest, the_keys_of_a_large_lease_are_added_only_on_request) {
  fake.fake_store.has_large_leases = true;
  for (const Buffer& without_keys : {encode_lease_query({.id = 5}), Buffer::copy_of("\x08")}) {
    authorizer.lease_time_to_live(without_keys, anonymous, to());
    complete("lease_time_to_live");
    EXPECT_EQ(outcome, Outcome::ok);
  }
  authorizer.lease_time_to_live(encode_lease_query({.id = 5, .keys = true}), anonymous, to());
  complete("lease_time_to_live");
  complete("lease_keys", {.outcome = Outcome::failed});
  EXPECT_EQ(outcome, Outcome::failed);
}

class SmallQuotaTest : public AuthFixture {
 protected:
  SmallQuotaTest() : AuthFixture(config()) {}
  static KvConfig config() {
    KvConfig config;
    config.quota_bytes = 10'000;
    return config;
  }
};

TEST_F(SmallQuotaTest, a_client_without_rights_raises_no_alarm) {
  manage(auth::Operation::enable, {});
  const Buffer large = wire::encode_request(wire::PutRequest{.key = "b", .value = std::string(20'000, 'x')});
  for (const std::string_view user : {"u", "root"}) {
    EXPECT_TRUE(cluster[1].store->alarms().empty());
    cluster[1].service->put(large, client(1, user), to());
    cluster.settle();
  }
  EXPECT_EQ(cluster[1].store->alarms().size(), 1U);
}

TEST_F(SmallQuotaTest, the_alarm_is_raised_once_and_again_after_it_was_cleared) {
  const std::string value(20'000, 'x');
  for (int round = 0; round < 2; ++round) {
    const std::size_t entries = cluster.log.size();
    EXPECT_EQ(cluster.put(1, "a", value).response.outcome, service::Outcome::no_space)
        << "it does not fit the empty store";
    cluster.put(1, "a", value);
    cluster.settle();
    EXPECT_EQ(cluster.log.size(), entries + 1);
    const wire::AlarmRequest clear{
        .action = wire::AlarmRequest::deactivate, .member = 1, .alarm = wire::AlarmRequest::no_space};
    cluster[1].service->alarm(wire::encode_request(clear), Instant::max(), to());
    EXPECT_EQ(result(), store::Failure::none);
  }
}

TEST(Quota, zero_is_none_and_an_alarm_refuses_only_what_it_names) {
  KvConfig config;
  config.quota_bytes = 0;
  Cluster cluster(3, config);
  cluster.elect(1);
  const auto outcome_of = [&](const Submitted& submitted) {
    cluster.settle();
    return submitted.response.outcome;
  };
  const auto alarm = [&](std::int32_t action, std::int32_t type) {
    const Buffer request = wire::encode_request(wire::AlarmRequest{.action = action, .member = 1, .alarm = type});
    return outcome_of(cluster.submit(
        [&](service::ResponseCallback to) { return cluster[1].service->alarm(request, Instant::max(), to); }));
  };
  for (const auto& [type, refusal] :
       {std::pair<std::int32_t, service::Outcome>(wire::AlarmRequest::no_space, service::Outcome::no_space),
        std::pair<std::int32_t, service::Outcome>(wire::AlarmRequest::corrupt, service::Outcome::corrupt)}) {
    EXPECT_EQ(outcome_of(cluster.put(1, "a", "1")), service::Outcome::ok);
    EXPECT_EQ(alarm(wire::AlarmRequest::activate, type), service::Outcome::ok);
    EXPECT_EQ(outcome_of(cluster.put(1, "a", "1")), refusal);
    EXPECT_EQ(alarm(wire::AlarmRequest::deactivate, type), service::Outcome::ok);
  }
}

const Submitted& copy_value(Cluster& cluster, int node) {
  const Buffer request = wire::encode_request(wire::PutRequest{.key = "a", .ignore_value = true});
  return cluster.submit(
      [&](service::ResponseCallback to) { return cluster[node].service->put(request, Instant::max(), to); });
}

TEST(Quota, copies_in_flight_count_even_if_their_value_is_in_flight_too) {
  KvConfig config;
  config.quota_bytes = 100'000;
  Cluster cluster(3, config);
  cluster.elect(1);
  cluster.settle();
  cluster.commits = false;
  cluster.put(1, "a", std::string(10'000, 'x'));
  std::vector<const Submitted*> copies;
  for (int i = 0; i < 30; ++i) {
    copies.push_back(&copy_value(cluster, 1 + i % 3));
  }
  cluster.settle();
  cluster.commits = true;
  cluster.commit();
  cluster.pass(std::chrono::seconds(1));
  EXPECT_GT(cluster[1].store->size_bytes(), 80'000U);
  EXPECT_LT(cluster[1].store->size_bytes(), 111'000U);
  for (const Submitted* copy : copies) {
    EXPECT_TRUE(copy->ok() || copy->response.outcome == service::Outcome::no_space);
  }
}

TEST(Quota, a_store_above_it_takes_deletions_without_an_alarm) {
  KvConfig config;
  config.quota_bytes = 10'000;
  Cluster cluster(3, config);
  cluster.elect(1);
  cluster.commits = false;  // so the copy is compared with the empty store
  cluster.put(1, "a", std::string(4000, 'x'));
  cluster.put(1, "b", std::string(4000, 'x'));
  copy_value(cluster, 1);
  cluster.commits = true;
  cluster.commit();
  const Buffer request = wire::encode_request(wire::DeleteRangeRequest{.key = "a"});
  const Submitted& erased = cluster.submit(
      [&](service::ResponseCallback to) { return cluster[1].service->delete_range(request, Instant::max(), to); });
  cluster.settle();
  EXPECT_TRUE(erased.ok());
  EXPECT_TRUE(cluster[1].store->alarms().empty());
}

}  // namespace
}  // namespace quorate::etcd::test
