// The implementation of znode_service.h. It wires the service's components together (README.md), opens connections, and
// dispatches the store's events.

#include "zookeeper/service/znode_service.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "zookeeper/service/connection_context.h"
#include "zookeeper/service/container_manager.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/service/tree_reports.h"

namespace quorate::zookeeper {
namespace {

class ZnodeServiceImpl final : public ZnodeService, private tree::StoreObserver {
 public:
  ZnodeServiceImpl(const ZnodeConfig& config, const service::GroupContext& context);
  ~ZnodeServiceImpl() override {
    tree_.context().is_stopped = true;
    stop_timers();
  }

  // ReplicatedService
  group::StateMachine& state_machine() override { return store_; }
  group::GroupEvents& events() override { return tree_.engine(); }
  void attach(group::Replica& replica) override;
  Ticket propose(Buffer command, Instant deadline, service::ResponseCallback to) override {
    return tree_.engine().write(std::to_underlying(tree::CommandKind::tool), std::move(command), deadline, to);
  }
  Ticket read(Buffer query, Instant deadline, service::ResponseCallback to) override {
    return tree_.engine().read(0, std::move(query), service::RequestEngine::ReadConsistency::linearizable, deadline,
                               to);
  }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return tree_.engine().change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { tree_.engine().abandon(ticket); }
  [[nodiscard]] std::size_t pending() const override { return tree_.engine().pending(); }
  void shut_down() override;

  // ZnodeService
  ZnodeConnection& connect(const ZnodeConnect& request, std::vector<tree::Identity> identities,
                           ZnodeClient& client) override;
  [[nodiscard]] ZnodeStats stats() const override;
  void pin_records(Callback<group::PinnedRecords> to) override { tree_.context().replica->pin_records(to); }
  [[nodiscard]] group::RecordSpace record_space() const override { return store_.record_space(); }
  [[nodiscard]] bool has_root(const std::vector<tree::Identity>& identities) const override;
  [[nodiscard]] std::optional<std::string> data_of(ByteView path) const override;
  [[nodiscard]] std::vector<ZnodeSessionReport> report_sessions() const override;
  ZnodeListSlice list_watches(ZnodeListCursor& cursor) const override {
    return zookeeper::list_watches(watches_, table_, cursor);
  }
  ZnodeListSlice list_ephemerals(ZnodeListCursor& cursor) const override {
    return zookeeper::list_ephemerals(store_.tree().nodes(), cursor);
  }
  [[nodiscard]] std::map<std::string, QuotaReport> report_quotas() const override {
    return store_.is_readable() ? zookeeper::report_quotas(store_.tree()) : std::map<std::string, QuotaReport>();
  }
  [[nodiscard]] std::optional<ZnodeNodeReport> report_node(ByteView path, ByteView after,
                                                           std::size_t max) const override {
    return store_.is_readable()
               ? std::optional(zookeeper::report_node(store_.tree(), config_.skips_acl, path, after, max))
               : std::nullopt;
  }

 private:
  // tree::StoreObserver
  [[nodiscard]] bool wants_reply(const group::RequestOrigin& origin) const override {
    return tree_.engine().wants_reply(origin);
  }
  void on_write(const group::RequestOrigin& origin, const tree::WriteCommand& write,
                const tree::Reply& reply) override {
    if (auditor_ != nullptr) {
      auditor_->on_write(origin, write, reply);
    }
  }
  void on_changes(std::int64_t zxid, std::span<const tree::Change> changes) override;
  [[nodiscard]] bool must_send_events() override;
  void on_quota_exceeded(const tree::ExceededQuota& quota) override;
  void on_session_connected(std::int64_t id, const tree::Session& session) override;
  void on_session_ended(std::int64_t id) override;
  void on_reply(const group::RequestOrigin& origin, tree::Reply reply) override;
  void on_replaced() override;
  void on_saved(std::int64_t zxid) override { tree_.on_saved(zxid); }

  void on_group_changed(std::uint64_t);
  /// Sends clients away that would wait in vain. They resume their sessions and watches on another server.
  void on_serving_tick(std::uint64_t);
  void stop_timers();
  /// Opens a read-only connection. Returns null if this client cannot be served in read-only mode.
  [[nodiscard]] ZnodeConnection* connect_read_only(const ZnodeConnect& request,
                                                   const std::vector<tree::Identity>& identities, ZnodeClient& client);
  [[nodiscard]] std::string new_password() const;
  void count_watchers();

  ReplicatedTree tree_;
  const ZnodeConfig& config_ = tree_.config();
  tree::Store& store_ = tree_.store();
  const std::unique_ptr<WriteAuditor> auditor_ =
      config_.on_audit
          ? std::make_unique<WriteAuditor>(tree_.context(), tree_.engine(), store_, config_.skips_acl, config_.on_audit)
          : nullptr;
  ConnectionTable table_{tree_.context()};
  ClientWrites writes_{tree_, table_};
  ReadScheduler reads_{tree_, table_};
  SessionRenewalTimer renewals_{tree_.context(), table_};
  WatchTable watches_{config_.hash_key};
  ContainerManager container_manager_{tree_.context(), tree_.engine(), store_, config_};
  ConfigNode config_node_{tree_.context(), tree_.engine(), store_, config_,
                          Callback<>::to<&ConnectionTable::complete_deferred_connects>(&table_)};
  Reconfiguration reconfiguration_;
  WatchRemoval watch_removal_{watches_, tree_.context().clock, tree_.context().loop};
  RefusedRestores refused_restores_;
  const ConnectionContext shared_{tree_,         table_,         writes_,      reads_,           renewals_,
                                  watches_,      watch_removal_, config_node_, reconfiguration_, refused_restores_,
                                  auditor_.get()};
  /// The watch events that the current change fires; kept here to avoid reallocating.
  std::vector<WatchTable::Event> fired_;
  std::size_t event_bytes_ = 0;  ///< since must_send_events() was last true
  WatcherCounts watchers_;
};

ZnodeServiceImpl::ZnodeServiceImpl(const ZnodeConfig& config, const service::GroupContext& context)
    : tree_(config, context, *this, Callback<>::to<&ZnodeServiceImpl::on_group_changed>(this),
            Callback<>::to<&ZnodeServiceImpl::on_serving_tick>(this)),
      reconfiguration_(tree_.context(), tree_.engine(), store_, config_, auditor_.get(),
                       [this](std::uint64_t number, const Reconfiguration::Result& result) {
                         if (ClientConnection* const connection = table_.find(number)) {
                           connection->on_reconfigured(result);
                         }
                       }) {}

void ZnodeServiceImpl::attach(group::Replica& replica) {
  tree_.attach(replica);
  container_manager_.check();
  config_node_.start();
}

void ZnodeServiceImpl::on_group_changed(std::uint64_t) {
  container_manager_.check();
  config_node_.check();
  if (tree_.context().leadership.has_leader()) {
    table_.end_read_only();
  }
}

void ZnodeServiceImpl::on_serving_tick(std::uint64_t) {
  if (tree_.context().sends_clients_away()) {
    table_.end_all(DisconnectReason::unavailable);
  } else if (!tree_.context().leadership.has_leader()) {
    table_.end_connecting(config_.time_to_connect);
  }
}

void ZnodeServiceImpl::shut_down() {
  table_.end_all(DisconnectReason::unavailable);
  stop_timers();
  tree_.engine().shut_down();
}

void ZnodeServiceImpl::stop_timers() {
  container_manager_.shut_down();
  config_node_.shut_down();
  reconfiguration_.shut_down();
}

// ---- connections ----------------------------------------------------------------------------------------------

ZnodeConnection& ZnodeServiceImpl::connect(const ZnodeConnect& request, std::vector<tree::Identity> identities,
                                           ZnodeClient& client) {
  if (ZnodeConnection* const reader = connect_read_only(request, identities, client)) {
    return *reader;
  }
  const std::uint64_t number = table_.new_number();
  std::string password = request.session == 0 ? new_password() : request.password;
  password.resize(tree::kPasswordBytes);
  return table_.add(
      number, std::make_unique<ClientConnection>(shared_, number, request, std::move(password), identities, client));
}

ZnodeConnection* ZnodeServiceImpl::connect_read_only(const ZnodeConnect& request,
                                                     const std::vector<tree::Identity>& identities,
                                                     ZnodeClient& client) {
  const tree::Session* const known = store_.find_session(request.session);
  const bool is_welcome =
      request.session == 0 || (known != nullptr && std::ranges::equal(known->password, request.password));
  const bool is_behind = request.last_zxid_seen > store_.zxid();
  if (!request.may_be_read_only || !tree_.is_read_only() || !is_welcome || is_behind) {
    return nullptr;
  }
  const auto timeout = negotiate_session_timeout(config_, request.timeout_ms);
  ZnodeSession session{.id = request.session,
                       .timeout_ms = static_cast<std::int32_t>(timeout.count()),
                       .password = request.password,
                       .is_read_only = true};
  if (request.session == 0) {
    session.id = static_cast<std::int64_t>(config_.entropy->next() >> 2U) + 1;
    session.password = new_password();
  }
  const std::uint64_t number = table_.new_number();
  return &table_.add(number, std::make_unique<ReadOnlyConnection>(
                                 tree_.context(), store_, config_.skips_acl, std::move(session), identities, client,
                                 Callback<>::to<&ConnectionTable::release>(&table_, number)));
}

/// Generates a random session password. ZooKeeper derives it from the session id instead, which is public.
std::string ZnodeServiceImpl::new_password() const {
  std::string password;
  while (password.size() < tree::kPasswordBytes) {
    password += tree::session_key(static_cast<std::int64_t>(config_.entropy->next()));
  }
  return password;
}

// ---- reports --------------------------------------------------------------------------------------------------

ZnodeStats ZnodeServiceImpl::stats() const {
  ZnodeStats stats = tree_.stats();
  stats.connections = table_.sessions();
  stats.pending = table_.pending();
  stats.watches = watches_.size();
  stats.data_watches = watches_.data_watches();
  stats.watchers = watchers_;
  return stats;
}

bool ZnodeServiceImpl::has_root(const std::vector<tree::Identity>& identities) const {
  using enum tree::Permission;
  const std::string encoded = tree::Caller::encode(identities);
  const tree::Caller caller(encoded, config_.skips_acl);
  return std::ranges::all_of(std::array{read, write, create, erase, admin}, [&](tree::Permission permission) {
    return store_.tree().allows(caller, permission, tree::kRoot);
  });
}

std::optional<std::string> ZnodeServiceImpl::data_of(ByteView path) const {
  const tree::NodeTable& nodes = store_.tree().nodes();
  const tree::NodeIndex node = nodes.find(path);
  const std::optional<ByteView> data = node == tree::kNoNode ? std::nullopt : nodes.data(node);
  return data.transform([](ByteView bytes) { return std::string(bytes); });
}

std::vector<ZnodeSessionReport> ZnodeServiceImpl::report_sessions() const {
  std::vector<ZnodeSessionReport> reports;
  reports.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    reports.push_back({.id = id, .timeout_ms = session.timeout_ms, .remaining = tree_.engine().expiry().remaining(id)});
  }
  return reports;
}

// ---- events of the store --------------------------------------------------------------------------------------

void ZnodeServiceImpl::on_changes(std::int64_t zxid, std::span<const tree::Change> changes) {
  constexpr std::size_t kEventBytes = 32;
  for (const tree::Change& change : changes) {
    if (auditor_ != nullptr && store_.closing_session() != 0 && change.kind == tree::Change::Kind::erased) {
      auditor_->on_ephemeral_deleted(store_.closing_session(), zxid, change.path);
    }
    fired_.clear();
    watches_.fire(change, fired_);
    count_watchers();
    for (const WatchTable::Event& event : fired_) {
      if (ClientConnection* const connection = table_.find(event.watcher)) {
        event_bytes_ += kEventBytes + event.path.size();
        connection->on_event(event.type, zxid, event.path, event.acl);
      }
    }
  }
  container_manager_.check();
}

bool ZnodeServiceImpl::must_send_events() {
  constexpr std::size_t kManyEventBytes = 1U << 20;
  if (event_bytes_ < kManyEventBytes) {
    return false;
  }
  event_bytes_ = 0;
  return true;
}

void ZnodeServiceImpl::on_quota_exceeded(const tree::ExceededQuota& quota) {
  if (config_.on_quota_exceeded && tree_.context().leadership.is_leader()) {
    config_.on_quota_exceeded(quota);
  }
}

/// Records in the histograms how many watchers each event has triggered. Events of one type must be adjacent in fired_.
void ZnodeServiceImpl::count_watchers() {
  for (auto event = fired_.begin(); event != fired_.end();) {
    const auto end =
        std::find_if(event, fired_.end(), [event](const auto& other) { return other.type != event->type; });
    watchers_.of(event->type).add(end - event);
    event = end;
  }
}

void ZnodeServiceImpl::on_session_connected(std::int64_t id, const tree::Session& session) {
  tree_.engine().expiry().on_created({id, session_time_to_live(session.timeout_ms)});
  if (ClientConnection* const before = table_.find_session(id)) {
    before->end(DisconnectReason::session_moved);
  }
}

void ZnodeServiceImpl::on_session_ended(std::int64_t id) {
  tree_.engine().expiry().on_removed(id);
  refused_restores_.forget(id);
  if (ClientConnection* const connection = table_.find_session(id);
      connection != nullptr && !connection->is_closing_session()) {
    connection->end(DisconnectReason::session_expired);
  }
  reads_.resume();
  tree_.resume_queries();
}

void ZnodeServiceImpl::on_reply(const group::RequestOrigin& origin, tree::Reply reply) {
  tree_.count_reply(reply);
  const bool is_last = reply.is_last;
  if (!writes_.take_reply(origin, reply)) {
    tree_.respond_to_tool(origin, reply);
  }
  if (auditor_ != nullptr && is_last) {
    auditor_->on_command_applied(origin);  // last, because the reply may have ended its connection
  }
}

/// Called when a snapshot has replaced the tree. This node's clients may have missed events and responses, so they are
/// disconnected. When they reconnect, setWatches delivers the missed events.
void ZnodeServiceImpl::on_replaced() {
  tree_.engine().on_state_replaced();
  refused_restores_.clear();
  table_.end_all(DisconnectReason::unavailable);
  reads_.resume();
  tree_.resume_queries();
  container_manager_.check();
}

}  // namespace

std::unique_ptr<ZnodeService> ZnodeService::make(const ZnodeConfig& config, const service::GroupContext& context) {
  return std::make_unique<ZnodeServiceImpl>(config, context);
}

}  // namespace quorate::zookeeper
