#pragma once
// The znode service of one group on one node: connections, watches and sessions on top of the request engine.
//
// Invariants: those of client.h.
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "service/next_version_mark.h"
#include "service/request_engine.h"
#include "zookeeper/service/cleaner.h"
#include "zookeeper/service/client_connection.h"
#include "zookeeper/service/config_node.h"
#include "zookeeper/service/connection_host.h"
#include "zookeeper/service/leadership_record.h"
#include "zookeeper/service/read_only_connection.h"
#include "zookeeper/service/reconfiguration.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/tree/store.h"

namespace quorate::service {

class GroupZnodeService final : public ZnodeService,
                                private ServiceState,
                                private ConnectionHost,
                                private znode::StoreObserver {
 public:
  GroupZnodeService(const ZnodeConfig& config, const ServicePlace& place);
  ~GroupZnodeService() override;
  GroupZnodeService(const GroupZnodeService&) = delete;
  GroupZnodeService& operator=(const GroupZnodeService&) = delete;

  // ReplicatedService
  [[nodiscard]] state::StateMachine& machine() override { return store_; }
  [[nodiscard]] group::GroupEvents& events() override { return engine_; }
  void attach(group::Replica& replica) override;
  Ticket execute(Buffer command, Instant deadline, AnswerTo to) override;
  Ticket read(Buffer query, Instant deadline, AnswerTo to) override;
  Ticket change_members(MemberChange change, Instant deadline, AnswerTo to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override { return parts_.requests.size(); }
  void shut_down() override;

  // ZnodeService
  ZnodeConnection& connect(const ZnodeConnect& request, std::vector<znode::Identity> identities,
                           ZnodeClient& client) override;
  [[nodiscard]] ZnodeStats stats() const override;
  void pin_records(Callback<group::PinnedRecords> to) override { parts_.replica->pin_records(to); }
  [[nodiscard]] bool has_root(const std::vector<znode::Identity>& identities) const override;
  [[nodiscard]] std::optional<std::string> data_of(ByteView path) const override;
  [[nodiscard]] std::vector<ZnodeSessionReport> report_sessions() const override;
  [[nodiscard]] ZnodeListSlice list_watches(ZnodeListPlace& place) const override;
  [[nodiscard]] ZnodeListSlice list_ephemerals(ZnodeListPlace& place) const override;
  [[nodiscard]] std::map<std::string, QuotaReport> report_quotas() const override;
  [[nodiscard]] std::optional<ZnodeNodeReport> report_node(ByteView path, ByteView after,
                                                           std::size_t most) const override;

 private:
  // ServiceState
  [[nodiscard]] std::int64_t revision() const override { return static_cast<std::int64_t>(store_.executed().value()); }
  void serve(Request& read) override;
  [[nodiscard]] std::optional<Version> first_version_of(std::uint8_t kind, ByteView /*request*/) const override {
    return znode::first_version_of(kind);
  }
  /// See is_busy(). A refused write would end the connection: ZooKeeper's clients do not expect "try again".
  [[nodiscard]] bool slows_clients() const override { return true; }
  [[nodiscard]] std::uint64_t decide(std::uint8_t kind, ByteView request) const override;
  void on_group_changed() override;
  [[nodiscard]] std::vector<Expiring> expiring() const override;
  [[nodiscard]] std::optional<std::int64_t> id_in(ByteView question) const override;
  [[nodiscard]] Buffer describe(const Request& question, std::int64_t id,
                                const ExpiryTimes::View& times) const override;
  [[nodiscard]] OwnCommand end_of(std::int64_t id) const override;

  // ConnectionHost
  Ticket write(std::uint64_t connection, znode::CommandKind kind, Buffer command) override;
  void send_soon(std::uint64_t connection) override;
  [[nodiscard]] bool allows_batches() const override;
  void count_writes(std::int64_t more) override { writes_in_log_ += more; }
  [[nodiscard]] bool may_welcome(std::uint64_t connection) override;
  Ticket sync(std::uint64_t connection) override;
  void reconfigure(std::uint64_t connection, const std::string& identities, Buffer body) override {
    reconfiguration_.ask(connection, identities, std::move(body));
  }
  Ticket renew(std::uint64_t connection, std::int64_t session, Duration patience) override;
  void renew_soon(std::uint64_t connection) override;
  [[nodiscard]] bool has_failed(Ticket ticket) const override;
  void abandon_for_client(Ticket ticket) override;
  void release(std::uint64_t connection) override;
  [[nodiscard]] bool may_read(std::uint64_t connection) override;
  [[nodiscard]] bool has_time_to_read(std::uint64_t connection) override;
  void count_read(std::uint64_t work) override { read_work_ += work; }
  [[nodiscard]] const znode::Store& store() const override { return store_; }
  [[nodiscard]] WatchTable& watches() override { return watches_; }
  [[nodiscard]] const ZnodeConfig& config() const override { return config_; }
  [[nodiscard]] Instant now() const override { return parts_.clock.now(); }
  /// At half of the limits above which writes.h refuses a write, and so ends its connection.
  [[nodiscard]] bool is_busy() const override;

  // znode::StoreObserver
  [[nodiscard]] bool wants_reply(const state::RequestOrigin& origin) const override {
    return engine_.wants_reply(origin);
  }
  void on_changes(std::int64_t zxid, std::span<const znode::Change> changes) override;
  void on_quota_exceeded(const znode::ExceededQuota& quota) override;
  void on_session_connected(std::int64_t id, const znode::Session& session) override;
  void on_session_ended(std::int64_t id) override;
  void on_reply(const state::RequestOrigin& origin, znode::Reply reply) override;
  void on_replaced() override;
  void on_saved(std::int64_t zxid) override;

  // Answers of the engine; `connection` is its number.
  void on_written(std::uint64_t connection, const Answer& answer);
  void on_synced(std::uint64_t connection, const Answer& answer);
  void on_renewed(std::uint64_t connection, const Answer& answer);
  void on_renewals_due(std::uint64_t);
  void on_send_due(std::uint64_t connection);
  void on_reconfigured(std::uint64_t connection, const Reconfiguration::Result& result);

  [[nodiscard]] ClientConnection* find(std::uint64_t connection);
  /// The connection of a session on this node.
  [[nodiscard]] ClientConnection* find_session(std::int64_t session);
  void end_all(ZnodeClosed why);
  void welcome_clients(std::uint64_t);
  /// Null if this client must wait for a leader.
  [[nodiscard]] ZnodeConnection* connect_read_only(const ZnodeConnect& request,
                                                   const std::vector<znode::Identity>& identities, ZnodeClient& client);
  [[nodiscard]] bool is_read_only() const;
  [[nodiscard]] bool is_serving() const;
  [[nodiscard]] bool lacks_votes() const;
  void end_read_only();
  void release_read_only(std::uint64_t connection);
  void destroy_later(std::unique_ptr<ZnodeConnection> connection);
  /// The store has executed a transaction completely: serves what waited for that.
  void resume_readers();
  void count_watchers();
  void count_proposal(std::uint8_t kind, ByteView request) const;
  /// Called in the loop iteration after many reads.
  void read_again(std::uint64_t);
  void destroy_released(std::uint64_t);
  [[nodiscard]] std::string new_password();

  const ZnodeConfig config_;
  Parts parts_;
  RequestEngine engine_;
  znode::Store store_;
  WatchTable watches_;
  Cleaner cleaner_;
  ConfigNode config_node_;
  Reconfiguration reconfiguration_;
  NextVersionMark mark_{parts_, engine_, std::to_underlying(znode::CommandKind::next_version_mark)};
  std::unordered_map<std::uint64_t, std::unique_ptr<ClientConnection>> connections_;  ///< by number
  std::unordered_map<std::int64_t, std::uint64_t> sessions_;                ///< connections with an open session
  std::map<std::uint64_t, std::unique_ptr<ReadOnlyConnection>> read_only_;  ///< by number
  std::vector<std::unique_ptr<ZnodeConnection>> released_;  ///< destroyed at the end of the loop iteration
  std::vector<std::uint64_t> paused_;                       ///< connections to resume
  std::vector<std::uint64_t> to_welcome_;                   ///< connections that wait for the ConfigNode
  std::uint64_t read_work_ = 0;                             ///< since read_again()
  env::TimerId read_timer_ = 0;                             ///< for read_again()
  std::vector<std::uint64_t> to_renew_;                     ///< connections that called renew_soon()
  env::TimerId renewal_timer_ = 0;
  std::vector<Ticket> paused_reads_;      ///< the same, without a client
  std::vector<WatchTable::Event> fired_;  ///< kept for its memory
  Instant attached_;                      ///< when the service began
  std::uint64_t last_connection_ = 0;
  std::int64_t writes_in_log_ = 0;  ///< of all connections; a batch is one request of the engine, but counts fully here
  // For stats().
  mutable SizeRange proposals_;  ///< counted where the leader decides
  mutable std::uint64_t proposed_ = 0;
  std::uint64_t additional_commits_ = 0;  ///< writes of batches beyond the first, executed while this node led
  LeadershipRecord leadership_record_{Instant()};
  WatcherCounts watchers_;
  SavedState saved_;
};

}  // namespace quorate::service
