#pragma once
// The key-value service of one group on one node: it implements the store's requests on top of the request engine.
//
// Invariants: those of kv_service.h.
// Owned by `server` or `sim`, on the node's loop.

#include <memory>
#include <optional>
#include <vector>

#include "etcd/service/compaction_pacing.h"
#include "etcd/service/kv_context.h"
#include "etcd/service/kv_reads.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/standby_calls.h"
#include "etcd/service/storage_quota.h"
#include "etcd/service/version_monitor.h"
#include "etcd/service/watch_event_delivery.h"
#include "service/engine/request_engine.h"

namespace quorate::etcd {

class KvServiceImpl final : public KvService, private service::ServiceState {
 public:
  KvServiceImpl(const KvConfig& config, GroupId group, NodeId self, Incarnation incarnation, const env::Clock& clock,
                env::Loop& loop, TraceSink& traces);
  KvServiceImpl(const KvServiceImpl&) = delete;
  KvServiceImpl& operator=(const KvServiceImpl&) = delete;

  void attach(group::Replica& replica, store::Store& store) override;
  [[nodiscard]] group::GroupEvents& events() override { return engine_; }

  Ticket range(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket put(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket delete_range(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket txn(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket compact(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket lease_grant(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket lease_revoke(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket lease_keep_alive(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket lease_time_to_live(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket lease_keys(Buffer times, const Client& client, service::ResponseCallback to) override;
  Ticket lease_leases(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket alarm(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket hash_kv(Buffer request, const Client& client, service::ResponseCallback to) override;
  Ticket auth(auth::Operation operation, const auth::Request& request, const Client& client,
              service::ResponseCallback to) override;
  void serve_standby_call(const Buffer& request, service::OperatorCall::Done done) override {
    standby_calls_.serve(request, std::move(done));
  }
  [[nodiscard]] SimpleTokens& tokens() override { return tokens_; }
  Ticket publish_member(Buffer member, Instant deadline, service::ResponseCallback to) override;
  Ticket barrier_read(Instant deadline, service::ResponseCallback to) override {
    return engine_.barrier_read(ReadConsistency::linearizable, deadline, to);
  }
  Ticket await_catch_up(Instant deadline, service::ResponseCallback to) override {
    return engine_.barrier_read(ReadConsistency::serializable, deadline, to);
  }
  Ticket move_leader(NodeId to, Instant deadline, service::ResponseCallback to_whom) override {
    return engine_.move_leader(to, deadline, to_whom);
  }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override;
  void shut_down() override;

  void after_compaction(std::function<void()> then) override { compaction_.after_removal(std::move(then)); }
  void pin_records(Callback<group::PinnedRecords> to) override { context_.replica->pin_records(to); }
  [[nodiscard]] const service::ServingState& serving() const override { return context_.serving(); }
  void set_serving_listener(Callback<> listener) override { serving_listener_ = listener; }
  void set_write_observer(WriteObserver* observer) override { write_observer_ = observer; }
  void set_memory_gates(MemoryGates gates) override { context_.memory = gates; }
  [[nodiscard]] service::Outcome catch_up_state() const override { return context_.serving().catch_up_state(); }
  [[nodiscard]] Version cluster_version() const override { return context_.replica->cluster_version(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override {
    return context_.replica->member_urls();
  }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override {
    return context_.replica->progress();
  }
  [[nodiscard]] bool is_linked(NodeId node) const override {
    return node == context_.self || context_.replica->linked_since(node).has_value();
  }
  [[nodiscard]] WatchHub& watches() override { return watchers_; }
  [[nodiscard]] quorum::PhaseSizes quorum_sizes() const override { return context_.config.quorum_sizes; }
  [[nodiscard]] Duration time_without_leader() const override {
    return context_.leadership.time_without_leader(context_.clock.now());
  }
  [[nodiscard]] bool is_learner() const override { return engine_.is_learner(); }
  [[nodiscard]] consensus::CoreStatus status() const override { return context_.replica->status(); }
  /// Without a leader, a vote can raise the term without any event.
  [[nodiscard]] Term term() const override {
    return context_.leadership.has_leader() ? context_.leadership.term() : status().term;
  }
  [[nodiscard]] const store::Store& store() const override { return *context_.store; }
  [[nodiscard]] KvStats stats() const override;

  // store::StoreObserver
  [[nodiscard]] bool wants_reply(const store::RequestOrigin& request) const override {
    return engine_.wants_reply(request);
  }
  [[nodiscard]] std::uint64_t max_reply_bytes() const override { return context_.memory.reads->max_item_bytes(); }
  void on_reply(const store::RequestOrigin& request, store::Reply reply) override;
  [[nodiscard]] store::EffectObserver* effect_observer(const store::RequestOrigin& request) const override;
  void on_events(std::int64_t revision, std::span<const store::Event> events) override;
  void on_first_events(std::int64_t revision, std::span<const store::Event> events) override;
  void on_lease_granted(const store::LeaseInfo& lease) override;
  void on_lease_revoked(std::int64_t lease) override;
  void on_compacted(std::int64_t revision) override;
  void on_versions_changed() override { versions_.check(); }
  void on_auth_changed(ByteView logged_out) override;
  void on_token(ByteView user, ByteView token, WallTime since) override;
  void on_standby_ended() override { engine_.expiry().restart(); }
  void on_replaced(std::int64_t revision) override;

 private:
  using ReadConsistency = service::RequestEngine::ReadConsistency;

  // ServiceState
  [[nodiscard]] std::int64_t revision() const override { return context_.store->revision(); }
  void serve(service::Request& read) override;
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override {
    return store::first_version_of(kind, request);
  }
  [[nodiscard]] service::FailureCode members_too_old() const override {
    return store::failure_of(auth::AuthError::members_too_old);
  }
  [[nodiscard]] service::Outcome check_write(std::uint8_t kind, ByteView request) override;
  [[nodiscard]] std::size_t growth_of(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::uint64_t work_of(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::optional<service::Growth> admit(std::uint8_t kind, ByteView request,
                                                     const service::GrowthInFlight& in_flight) override;
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::optional<service::FailureCode> check_caller(const service::Request& request) const override;
  [[nodiscard]] bool has_started(NodeId member) const override { return context_.store->members().contains(member); }
  void on_group_changed() override { versions_.check(); }
  void on_serving_tick() override {
    if (serving_listener_) {
      serving_listener_();
    }
  }
  [[nodiscard]] std::vector<service::Expiring> expiring() const override;
  [[nodiscard]] std::optional<std::int64_t> id_in(ByteView query) const override;
  [[nodiscard]] Buffer describe(const service::Request& query, std::int64_t id,
                                const service::LeaseExpiryTimes::View& times) const override;
  [[nodiscard]] InternalCommand revoke_command(std::int64_t id) const override;
  [[nodiscard]] std::uint8_t checkpoint_kind() const override {
    return std::to_underlying(store::CommandKind::lease_checkpoint);
  }

  Ticket write(store::CommandKind kind, Buffer request, store::Failure invalid, const Client& client,
               service::ResponseCallback to);
  Ticket read(ReadKind kind, Buffer request, ReadConsistency from, const Client& client, service::ResponseCallback to);
  Ticket query_lease(service::RequestKind how, Buffer request, const Client& client, service::ResponseCallback to);
  [[nodiscard]] bool is_standby() const { return context_.store->standby().is_active(); }
  [[nodiscard]] Buffer lease_list() const;
  [[nodiscard]] Buffer alarm_list(ByteView request) const;

  Callback<> serving_listener_;
  WriteObserver* write_observer_ = nullptr;
  KvContext context_;
  service::RequestEngine engine_;
  KvReads reads_;
  CompactionPacer compaction_;
  Watchers watchers_;
  VersionMonitor versions_;
  SimpleTokens tokens_;
  StorageQuota quota_{context_, engine_};
  StandbyCalls standby_calls_{context_, engine_};
};

}  // namespace quorate::etcd
