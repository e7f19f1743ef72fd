#pragma once
// A key-value service whose responses the test chooses, for tests of frontends.
//
// Requests are recorded in order and wait until respond(). Not part of the server. Owned by a test.

#include <algorithm>
#include <string>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/standby.h"

namespace quorate::etcd::testing {

class FakeStore final : public store::Store {
 public:
  std::int64_t revision_now = 1;
  LogIndex applied_now{41};
  auth::AuthState auth_now;
  std::int64_t compact_now = 0;
  std::vector<store::Alarm> alarms_now;
  std::map<NodeId, Buffer> members_now;
  std::map<NodeId, Buffer> member_urls_now;
  store::StoreStats stats_now;
  store::RecordsSize stored_revisions_now;
  store::Failure permission_now = store::Failure::none;
  bool has_large_leases = false;
  bool has_restriction_in_log = false;

  Result<LogIndex> recover(Generation) override { return LogIndex(0); }
  void begin_restore(Generation) override {}
  Status restore(ByteView, ByteView) override { return {}; }
  Result<LogIndex> finish_restore() override { return LogIndex(0); }
  void adopt_restored() override {}
  void abandon_restore() override {}
  group::WorkStatus apply(const EntryId&, const Buffer&, group::Work&, Callback<>) override {
    return group::WorkStatus::done;
  }
  void skip(LogIndex) override {}
  LogIndex applied() const override { return applied_now; }
  LogIndex collect(LogIndex durable, env::RecordBatch&) override { return durable; }
  void hash_into(Hasher&) const override {}
  group::WorkStatus range(ByteView, store::Reply&, Callback<>) override { return group::WorkStatus::done; }
  group::WorkStatus read_txn(ByteView, store::Reply&, Callback<>) override { return group::WorkStatus::done; }
  std::shared_ptr<store::IncrementalScan> scan(Buffer) override { return nullptr; }
  std::shared_ptr<store::IncrementalScan> scan_txn(Buffer) override { return nullptr; }
  group::WorkStatus hash_kv(std::int64_t, store::Reply&, Callback<>) override { return group::WorkStatus::done; }
  store::HistoryPage history(const store::HistoryQuery&, Callback<>) override { return {}; }
  env::Lookup record_at(store::Revision, std::int64_t, Callback<>) override { return {}; }
  std::shared_ptr<store::IncrementalScan> pin(std::int64_t) override { return nullptr; }
  std::int64_t revision() const override { return revision_now; }
  std::int64_t compact_revision() const override { return compact_now; }
  std::vector<store::LeaseInfo> leases() const override { return {}; }
  std::vector<Buffer> lease_keys(std::int64_t) const override { return {}; }
  bool is_large_lease(std::int64_t) const override { return has_large_leases; }
  bool has_unapplied_restriction() const override { return has_restriction_in_log; }
  std::shared_ptr<store::IncrementalScan> scan_lease(std::int64_t, Buffer, Callback<>) override { return nullptr; }
  std::vector<store::Alarm> alarms() const override { return alarms_now; }
  const store::StandbyState& standby() const override {
    static const store::StandbyState none;
    return none;
  }
  [[nodiscard]] const std::map<NodeId, Buffer>& members() const override { return members_now; }
  [[nodiscard]] const std::map<NodeId, Buffer>& member_urls() const override { return member_urls_now; }
  [[nodiscard]] Version cluster_version() const override { return 1; }
  [[nodiscard]] const auth::AuthState& auth() const override { return auth_now; }
  [[nodiscard]] store::Failure check_permission(const auth::Caller&, store::CommandKind, ByteView) const override {
    return permission_now;
  }
  [[nodiscard]] store::Failure may_use_lease(const auth::Caller&, std::int64_t, auth::Access) const override {
    return store::Failure::none;
  }
  bool compact_step(std::size_t) override { return false; }
  store::RecordsSize max_stored_revisions() const override { return stored_revisions_now; }
  std::uint64_t size_bytes() const override { return 12'345; }
  std::uint64_t key_count() const override { return 0; }
  const store::StoreStats& stats() const override { return stats_now; }
};

class FakeHub final : public WatchHub {
 public:
  struct Watcher {
    WatcherId id = 0;
    WatchSpec spec;
    WatchSink* sink = nullptr;
  };

  WatcherId create(const WatchSpec& spec, WatchSink& sink) override {
    watchers.push_back({++last_id, spec, &sink});
    return last_id;
  }
  void cancel(WatcherId watcher) override {
    std::erase_if(watchers, [&](const Watcher& each) { return each.id == watcher; });
  }
  auth::AuthError check(const WatchSpec&) const override { return auth::AuthError::none; }
  bool all_synced(std::span<const WatcherId>, std::int64_t& revision) const override {
    revision = synced_revision;
    return is_synced;
  }
  void on_sink_ready(WatchSink&) override { ++ready; }
  std::size_t watcher_count() const override { return watchers.size(); }
  std::size_t slow_watcher_count() const override { return 0; }

  std::vector<Watcher> watchers;
  WatcherId last_id = 100;
  bool is_synced = true;
  std::int64_t synced_revision = 1;
  int ready = 0;
};

class FakeService final : public KvService {
 public:
  struct Submitted {
    std::string what;
    std::string request;
    Instant deadline;
    service::ResponseCallback to;
    Ticket ticket = 0;
    bool waits = true;
  };

  /// Completes the `index`-th request.
  void respond(std::size_t index, const service::Response& response) {
    submitted.at(index).waits = false;
    const service::ResponseCallback to = submitted[index].to;
    to(response);
  }

  std::vector<Submitted> submitted;
  std::vector<Ticket> abandoned;
  std::vector<Callback<group::PinnedRecords>> pins;
  consensus::CoreStatus core;
  FakeStore fake_store;
  FakeHub hub;
  SimpleTokens known_tokens{std::chrono::minutes(5)};
  service::Outcome catch_up = service::Outcome::ok;
  service::ServingState serving_state{Instant(), std::chrono::seconds(1), std::chrono::seconds(3)};
  Callback<> serving_listener;
  WriteObserver* write_observer = nullptr;

  void attach(group::Replica&, store::Store&) override {}
  group::GroupEvents& events() override { QUORATE_UNREACHABLE("a fake has no replica"); }
  Ticket range(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("range", r, c.deadline, to);
  }
  Ticket put(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("put", r, c.deadline, to);
  }
  Ticket delete_range(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("delete_range", r, c.deadline, to);
  }
  Ticket txn(Buffer r, const Client& c, service::ResponseCallback to) override {
    if (write_observer != nullptr) {
      write_observer->on_submitted(c.audited_call, submitted.size() + 1);
    }
    return record_call("txn", r, c.deadline, to);
  }
  Ticket compact(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("compact", r, c.deadline, to);
  }
  Ticket lease_grant(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_grant", r, c.deadline, to);
  }
  Ticket lease_revoke(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_revoke", r, c.deadline, to);
  }
  Ticket lease_keep_alive(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_keep_alive", r, c.deadline, to);
  }
  Ticket lease_time_to_live(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_time_to_live", r, c.deadline, to);
  }
  Ticket lease_keys(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_keys", r, c.deadline, to);
  }
  Ticket lease_leases(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("lease_leases", r, c.deadline, to);
  }
  Ticket alarm(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("alarm", r, c.deadline, to);
  }
  Ticket hash_kv(Buffer r, const Client& c, service::ResponseCallback to) override {
    return record_call("hash_kv", r, c.deadline, to);
  }
  Ticket auth(auth::Operation operation, const auth::Request& request, const Client& c,
              service::ResponseCallback to) override {
    return record_call("auth " + std::to_string(static_cast<int>(operation)), auth::encode_request(request), c.deadline,
                       to);
  }
  void serve_standby_call(const Buffer&, service::OperatorCall::Done) override {}
  SimpleTokens& tokens() override { return known_tokens; }
  Ticket barrier_read(Instant d, service::ResponseCallback to) override {
    return record_call("barrier_read", {}, d, to);
  }
  const service::ServingState& serving() const override { return serving_state; }
  void set_serving_listener(Callback<> listener) override { serving_listener = listener; }
  void set_write_observer(WriteObserver* observer) override { write_observer = observer; }
  service::Outcome catch_up_state() const override { return catch_up; }
  Ticket await_catch_up(Instant d, service::ResponseCallback to) override {
    return record_call("await_catch_up", {}, d, to);
  }
  Ticket publish_member(Buffer r, Instant d, service::ResponseCallback to) override {
    return record_call("publish_member", std::move(r), d, to);
  }
  Ticket move_leader(NodeId to, Instant d, service::ResponseCallback to_whom) override {
    return record_call("move_leader", Buffer::copy_of(std::to_string(to.value())), d, to_whom);
  }
  void pin_records(Callback<group::PinnedRecords> to) override { pins.push_back(to); }
  Ticket change_members(service::MemberChange change, Instant d, service::ResponseCallback to) override {
    return record_call("change_members", service::encode_member_change(change), d, to);
  }
  Version cluster_version() const override { return 1; }
  std::vector<consensus::MemberUrls> member_urls() const override { return member_urls_now; }
  std::vector<consensus::MemberProgress> progress() const override { return {}; }
  bool is_linked(NodeId) const override { return true; }
  void abandon(Ticket ticket) override { abandoned.push_back(ticket); }
  WatchHub& watches() override { return hub; }
  quorum::PhaseSizes quorum_sizes() const override { return {}; }
  Duration time_without_leader() const override { return without_leader; }
  bool is_learner() const override { return learns; }
  consensus::CoreStatus status() const override { return core; }
  Term term() const override { return core.term; }
  const store::Store& store() const override { return fake_store; }
  KvStats stats() const override { return {}; }
  void shut_down() override {}

  std::vector<consensus::MemberUrls> member_urls_now;
  Duration without_leader{};
  bool learns = false;

  bool wants_reply(const store::RequestOrigin&) const override { return false; }
  void on_reply(const store::RequestOrigin&, store::Reply) override {}
  void on_events(std::int64_t, std::span<const store::Event>) override {}
  void on_lease_granted(const store::LeaseInfo&) override {}
  void on_lease_revoked(std::int64_t) override {}
  void on_compacted(std::int64_t) override {}
  void on_replaced(std::int64_t) override {}

 private:
  Ticket record_call(std::string what, const Buffer& request, Instant deadline, service::ResponseCallback to) {
    submitted.push_back({std::move(what), std::string(request.view()), deadline, to, submitted.size() + 1});
    return submitted.back().ticket;
  }
};

/// A clock that the test moves, with its timers.
class FakeTime final : public env::Clock, public env::Loop {
 public:
  Instant now() const override { return instant; }
  WallTime wall() const override { return {}; }
  env::TimerId arm(Instant deadline, Callback<> fired) override {
    timers.push_back({++last_timer, deadline, fired});
    return last_timer;
  }
  void cancel(env::TimerId timer) override {
    std::erase_if(timers, [&](const Timer& each) { return each.id == timer; });
  }
  void defer(Callback<> work) override { work(); }

  void pass(Duration time) {
    instant += time;
    for (std::size_t i = 0; i < timers.size();) {
      if (timers[i].deadline <= instant) {
        const Callback<> fired = timers[i].fired;
        timers.erase(timers.begin() + static_cast<std::ptrdiff_t>(i));
        fired();
        i = 0;
      } else {
        ++i;
      }
    }
  }

  struct Timer {
    env::TimerId id = 0;
    Instant deadline;
    Callback<> fired;
  };
  std::vector<Timer> timers;
  env::TimerId last_timer = 0;
  Instant instant = Instant{} + std::chrono::seconds(1000);
};

}  // namespace quorate::etcd::testing
