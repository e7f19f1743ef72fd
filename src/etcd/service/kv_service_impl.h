#pragma once
// The key-value service of one group on one node: the store's requests on top of the request engine.
//
// Invariants: those of kv_service.h.
// Owned by `server` or `sim`, on the node's loop.

#include <memory>
#include <optional>
#include <vector>

#include "etcd/service/compaction.h"
#include "etcd/service/kv_parts.h"
#include "etcd/service/kv_reads.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/quota.h"
#include "etcd/service/version_keeper.h"
#include "etcd/service/watchers.h"
#include "service/request_engine.h"

namespace quorate::service {

class KvServiceImpl final : public KvService, private ServiceState {
 public:
  KvServiceImpl(const KvConfig& config, GroupId group, NodeId self, Incarnation incarnation, const env::Clock& clock,
                env::Loop& loop, TraceSink& traces);
  KvServiceImpl(const KvServiceImpl&) = delete;
  KvServiceImpl& operator=(const KvServiceImpl&) = delete;

  void attach(group::Replica& replica, kv::Store& store) override;
  [[nodiscard]] group::GroupEvents& events() override { return engine_; }

  Ticket range(Buffer request, const Client& client, AnswerTo to) override;
  Ticket put(Buffer request, const Client& client, AnswerTo to) override;
  Ticket delete_range(Buffer request, const Client& client, AnswerTo to) override;
  Ticket txn(Buffer request, const Client& client, AnswerTo to) override;
  Ticket compact(Buffer request, const Client& client, AnswerTo to) override;
  Ticket lease_grant(Buffer request, const Client& client, AnswerTo to) override;
  Ticket lease_revoke(Buffer request, const Client& client, AnswerTo to) override;
  Ticket lease_keep_alive(Buffer request, const Client& client, AnswerTo to) override;
  Ticket lease_time_to_live(Buffer request, const Client& client, AnswerTo to) override;
  Ticket lease_keys(Buffer times, const Client& client, AnswerTo to) override;
  Ticket lease_leases(Buffer request, const Client& client, AnswerTo to) override;
  Ticket alarm(Buffer request, const Client& client, AnswerTo to) override;
  Ticket hash_kv(Buffer request, const Client& client, AnswerTo to) override;
  Ticket hash_kv_of(NodeId member, Buffer request, Instant deadline, AnswerTo to) override {
    return engine_.ask_member(member, std::move(request), deadline, to);
  }
  Ticket auth(auth::Operation operation, const auth::Request& request, const Client& client, AnswerTo to) override;
  [[nodiscard]] SimpleTokens& tokens() override { return tokens_; }
  Ticket publish_member(Buffer member, Instant deadline, AnswerTo to) override;
  Ticket barrier_read(Instant deadline, AnswerTo to) override {
    return engine_.barrier_read(ReadFrom::newest, deadline, to);
  }
  Ticket await_catch_up(Instant deadline, AnswerTo to) override {
    return engine_.barrier_read(ReadFrom::here, deadline, to);
  }
  Ticket move_leader(NodeId to, Instant deadline, AnswerTo to_whom) override {
    return engine_.move_leader(to, deadline, to_whom);
  }
  Ticket change_members(MemberChange change, Instant deadline, AnswerTo to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  void shut_down() override;

  void pin_records(Callback<group::PinnedRecords> to) override { parts_.replica->pin_records(to); }
  [[nodiscard]] Outcome catch_up_state() const override { return parts_.catch_up_state(); }
  [[nodiscard]] Version cluster_version() const override { return parts_.replica->cluster_version(); }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override {
    return parts_.replica->member_urls();
  }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return parts_.replica->progress(); }
  [[nodiscard]] bool is_linked(NodeId node) const override {
    return node == parts_.self || parts_.replica->linked_since(node).has_value();
  }
  [[nodiscard]] WatchHub& watches() override { return watchers_; }
  [[nodiscard]] quorum::PhaseSizes quorum_sizes() const override { return parts_.config.quorum_sizes; }
  [[nodiscard]] Duration time_without_leader() const override {
    return parts_.leadership.time_without_leader(parts_.clock.now());
  }
  [[nodiscard]] bool is_learner() const override { return engine_.is_learner(); }
  [[nodiscard]] consensus::CoreStatus status() const override { return parts_.replica->status(); }
  [[nodiscard]] const kv::Store& store() const override { return *parts_.store; }
  [[nodiscard]] KvStats stats() const override;

  // kv::StoreObserver
  [[nodiscard]] bool wants_reply(const kv::RequestOrigin& request) const override {
    return engine_.wants_reply(request);
  }
  void on_reply(const kv::RequestOrigin& request, kv::Reply reply) override;
  void on_events(std::int64_t revision, std::span<const kv::Event> events) override;
  void on_first_events(std::int64_t revision, std::span<const kv::Event> events) override;
  void on_lease_granted(const kv::LeaseInfo& lease) override;
  void on_lease_revoked(std::int64_t lease) override;
  void on_compacted(std::int64_t revision) override;
  void on_versions_changed() override { versions_.check(); }
  void on_auth_changed(ByteView logged_out) override;
  void on_token(ByteView user, ByteView token, WallTime since) override;
  void on_replaced(std::int64_t revision) override;

 private:
  using ReadFrom = RequestEngine::ReadFrom;

  // ServiceState
  [[nodiscard]] std::int64_t revision() const override { return parts_.store->revision(); }
  void serve(Request& read) override;
  bool answer_member(Request& question) override;
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView request) const override {
    return kv::first_version_of(kind, request);
  }
  [[nodiscard]] FailureCode members_too_old() const override { return kv::failure_of(auth::Refusal::members_too_old); }
  [[nodiscard]] Outcome check_write(std::uint8_t kind, ByteView request) override;
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  [[nodiscard]] std::optional<FailureCode> check_caller(const Request& request) const override;
  [[nodiscard]] bool has_started(NodeId member) const override { return parts_.store->members().contains(member); }
  void on_group_changed() override { versions_.check(); }
  [[nodiscard]] std::vector<Expiring> expiring() const override;
  [[nodiscard]] std::optional<std::int64_t> id_in(ByteView question) const override;
  [[nodiscard]] Buffer describe(const Request& question, std::int64_t id,
                                const ExpiryTimes::View& times) const override;
  [[nodiscard]] OwnCommand end_of(std::int64_t id) const override;

  Ticket write(kv::CommandKind kind, Buffer request, kv::Failure invalid, const Client& client, AnswerTo to);
  Ticket read(ReadKind kind, Buffer request, ReadFrom from, const Client& client, AnswerTo to);
  Ticket ask_lease(RequestKind how, Buffer request, const Client& client, AnswerTo to);
  [[nodiscard]] Buffer lease_list() const;
  [[nodiscard]] Buffer alarm_list(ByteView request) const;

  KvParts parts_;
  RequestEngine engine_;
  KvReads reads_;
  Compaction compaction_;
  Watchers watchers_;
  VersionKeeper versions_;
  SimpleTokens tokens_;
  StorageQuota quota_{parts_, engine_};
};

}  // namespace quorate::service
