#include "service/znode/group_znode_service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/injected_bug.h"
#include "codec/jute.h"
#include "state/znode/read.h"

namespace quorate::service {

using znode::CommandKind;
using znode::Decided;

/// Most messages of clients are pings of quiet sessions. Their renewals share a message to the leader and its read
/// round. ZooKeeper's servers wait for up to half a tick.
constexpr Duration kRenewalDelay = std::chrono::milliseconds(100);

namespace {

bool is_client_write(std::uint8_t kind) {
  return kind == std::to_underlying(CommandKind::write) || kind == std::to_underlying(CommandKind::write_batch);
}

}  // namespace

std::unique_ptr<ZnodeService> ZnodeService::make(const ZnodeConfig& config, const ServicePlace& place) {
  return std::make_unique<GroupZnodeService>(config, place);
}

GroupZnodeService::GroupZnodeService(const ZnodeConfig& config, const ServicePlace& place)
    : config_(config),
      parts_(config, place.group, place.self, place.incarnation, place.clock, place.loop, place.traces, *this),
      engine_(parts_),
      store_(place.group, place.records, *this, config.version, config.hash_key),
      watches_(config.hash_key),
      cleaner_(parts_, engine_, store_, config_),
      config_node_(parts_, engine_, store_, config_),
      reconfiguration_(parts_, engine_, store_, config_,
                       [this](std::uint64_t connection, const Reconfiguration::Result& result) {
                         on_reconfigured(connection, result);
                       }) {}

GroupZnodeService::~GroupZnodeService() {
  parts_.is_stopped = true;
  parts_.loop.cancel(read_timer_);
  parts_.loop.cancel(renewal_timer_);
  cleaner_.shut_down();
  config_node_.shut_down();
  reconfiguration_.shut_down();
}

void GroupZnodeService::attach(group::Replica& replica) {
  attached_ = now();
  leadership_record_ = LeadershipRecord(attached_);
  engine_.attach(replica);
  cleaner_.look();
  config_node_.start();
}

void GroupZnodeService::shut_down() {
  end_all(ZnodeClosed::unavailable);
  cleaner_.shut_down();
  config_node_.shut_down();
  reconfiguration_.shut_down();
  engine_.shut_down();
}

ZnodeStats GroupZnodeService::stats() const {
  ZnodeStats stats{.zxid = store_.zxid(),
                   .nodes = store_.tree().nodes().size() + 1,  // ZooKeeper counts the root twice
                   .ephemerals = store_.tree().ephemerals(),
                   .sessions = store_.sessions().size(),
                   .data_bytes = store_.tree().nodes().data_bytes(),
                   .connections = sessions_.size(),
                   .watches = watches_.size(),
                   .watched_paths = watches_.paths(),
                   .is_leader = parts_.leadership.is_leader(),
                   .has_leader = parts_.leadership.has_leader(),
                   .is_serving = is_serving(),
                   .is_read_only = is_read_only()};
  stats.proposals = proposals_;
  stats.proposed = proposed_;
  stats.expired_sessions = parts_.stats.expired;
  stats.sent_snapshots = parts_.stats.sent_snapshots;
  stats.watchers = watchers_;
  stats.saved = saved_;
  if (parts_.replica != nullptr) {
    stats.leadership = leadership_record_.stats(parts_.replica->committed(), now());
    stats.leadership.commits += additional_commits_;
  }
  for (const auto& [number, connection] : connections_) {
    stats.pending += connection->pending();
  }
  return stats;
}

bool GroupZnodeService::is_serving() const {
  return parts_.leadership.has_leader() && parts_.catch_up_state() == Outcome::ok &&
         !parts_.replica->receives_snapshot_since();
}

bool GroupZnodeService::is_busy() const {
  const group::Replica& replica = *parts_.replica;
  return parts_.requests.size() > config_.max_pending_requests / 2 ||
         std::cmp_greater(writes_in_log_, config_.max_pending_requests / 2) ||
         parts_.requests.bytes() > config_.max_pending_bytes / 2 ||
         replica.committed().value() > replica.executed().value() + config_.max_unexecuted_entries / 2;
}

bool GroupZnodeService::has_root(const std::vector<znode::Identity>& identities) const {
  using enum znode::Permission;
  const std::string encoded = znode::Caller::encode(identities);
  const znode::Caller caller(encoded, config_.skips_acl);
  return std::ranges::all_of(std::array{read, write, create, erase, admin}, [&](znode::Permission permission) {
    return store_.tree().allows(caller, permission, znode::kRoot);
  });
}

std::vector<ZnodeSessionReport> GroupZnodeService::report_sessions() const {
  const znode::Tree& tree = store_.tree();
  std::vector<ZnodeSessionReport> reports;
  reports.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    ZnodeSessionReport& report = reports.emplace_back(
        ZnodeSessionReport{.id = id, .timeout_ms = session.timeout_ms, .remaining = engine_.expiry().remaining(id)});
    for (const znode::NodeIndex node : tree.owned_by(id)) {
      report.ephemerals.push_back(tree.nodes().path(node));
    }
    std::ranges::sort(report.ephemerals);
  }
  return reports;
}

std::vector<ZnodeWatchReport> GroupZnodeService::report_watches() const {
  std::vector<ZnodeWatchReport> reports;
  watches_.for_each([&](WatchTable::Watcher watcher, const std::string& path, WatchKinds kinds) {
    if (kinds != std::to_underlying(WatchKind::children)) {
      reports.push_back({connections_.at(watcher)->session(), path});
    }
  });
  return reports;
}

std::map<std::string, QuotaReport> GroupZnodeService::report_quotas() const {
  return store_.is_readable() ? service::report_quotas(store_.tree()) : std::map<std::string, QuotaReport>();
}

namespace {

/// The first names behind `after`, sorted. A node may have a million children, so they are not all copied.
std::vector<std::string> first_children(const znode::Tree& tree, znode::NodeIndex node, ByteView after,
                                        std::size_t most) {
  std::vector<ByteView> names;
  const auto keep_first = [&names, most] {
    std::ranges::sort(names);
    names.resize(std::min(names.size(), most));
  };
  for (znode::NodeIndex child = tree.nodes().extra(node).first_child; child != znode::kNoNode;
       child = tree.nodes().at(child).next) {
    if (const ByteView name = tree.nodes().name(child); name > after) {
      names.push_back(name);
    }
    if (names.size() >= 16 * most) {
      keep_first();
    }
  }
  keep_first();
  return {names.begin(), names.end()};
}

}  // namespace

std::optional<ZnodeNodeReport> GroupZnodeService::report_node(ByteView path, ByteView after, std::size_t most) const {
  if (!store_.is_readable()) {
    return std::nullopt;
  }
  codec::JuteWriter question;
  question.string(path);
  question.boolean(false);  // no watch
  const std::string nobody = znode::Caller::encode({});
  const znode::ReadResult found = execute_read(store_.tree(), znode::Operation::exists, question.view(),
                                               znode::Caller(nobody, config_.skips_acl), 0);
  if (found.error != znode::ErrorCode::ok) {
    return ZnodeNodeReport{.error = found.error};
  }
  const znode::Tree& tree = store_.tree();
  const znode::NodeIndex node = tree.nodes().find(path);
  return ZnodeNodeReport{.stat = tree.stat(node),
                         .data = std::string(tree.nodes().data(node).value_or(ByteView())),
                         .children = first_children(tree, node, after, most)};
}

// ---- without a client -----------------------------------------------------------------------------------------

Ticket GroupZnodeService::execute(Buffer command, Instant deadline, AnswerTo to) {
  return engine_.write(std::to_underlying(CommandKind::tool), std::move(command), deadline, to);
}

Ticket GroupZnodeService::read(Buffer query, Instant deadline, AnswerTo to) {
  return engine_.read(0, std::move(query), RequestEngine::ReadFrom::newest, deadline, to);
}

namespace {

/// The error, then the response.
Buffer tool_reply(znode::ErrorCode error, ByteView body) {
  codec::JuteWriter out;
  out.int32(std::to_underlying(error));
  out.encoded(body);
  return Buffer::adopt(out.take());
}

}  // namespace

void GroupZnodeService::serve(Request& read) {
  if (!store_.is_readable()) {
    paused_reads_.push_back(read.number);
    return;
  }
  znode::ReadResult result{.error = znode::ErrorCode::marshalling_error};
  if (const std::optional<znode::ToolCommand> query = znode::decode_tool(read.bytes.view())) {
    result.error = znode::ErrorCode::unimplemented;
    if (znode::is_read(query->operation)) {
      result = execute_read(store_.tree(), static_cast<znode::Operation>(query->operation), query->body,
                            znode::Caller({}, true), 0);
    }
  }
  parts_.finish(read, Answer{.revision = revision(), .body = tool_reply(result.error, result.body)});
}

// ---- connections ----------------------------------------------------------------------------------------------

ZnodeConnection& GroupZnodeService::connect(const ZnodeConnect& request, std::vector<znode::Identity> identities,
                                            ZnodeClient& client) {
  if (ZnodeConnection* const reader = connect_read_only(request, identities, client)) {
    return *reader;
  }
  const std::uint64_t number = ++last_connection_;
  std::string password = request.session == 0 ? new_password() : request.password;
  password.resize(znode::kPasswordBytes);
  auto& place = connections_[number];
  place = std::make_unique<ClientConnection>(static_cast<ConnectionHost&>(*this), number, request, std::move(password),
                                             identities, client);
  return *place;
}

bool GroupZnodeService::is_read_only() const {
  return !parts_.leadership.has_leader() && now() - attached_ >= config_.read_only_after &&
         parts_.leadership.time_without_leader(now()) >= config_.read_only_after;
}

ZnodeConnection* GroupZnodeService::connect_read_only(const ZnodeConnect& request,
                                                      const std::vector<znode::Identity>& identities,
                                                      ZnodeClient& client) {
  const znode::Session* const known = store_.find_session(request.session);
  const bool is_welcome =
      request.session == 0 || (known != nullptr && std::ranges::equal(known->password, request.password));
  const bool is_behind = request.last_zxid_seen > store_.zxid() && !QUORATE_INJECTED_BUG(znode_reader_goes_back);
  if (!request.may_be_read_only || !is_read_only() || !is_welcome || is_behind) {
    return nullptr;
  }
  const auto timeout = std::clamp(std::chrono::milliseconds(request.timeout_ms), config_.min_session_timeout,
                                  config_.max_session_timeout);
  ZnodeSession session{.id = request.session,
                       .timeout_ms = static_cast<std::int32_t>(timeout.count()),
                       .password = request.password,
                       .is_read_only = true};
  if (request.session == 0) {
    session.id = static_cast<std::int64_t>(config_.entropy->next() >> 2U) + 1;
    session.password = new_password();
  }
  const std::uint64_t number = ++last_connection_;
  auto& place = read_only_[number];
  place =
      std::make_unique<ReadOnlyConnection>(parts_, store_, config_.skips_acl, std::move(session), identities, client,
                                           Callback<>::to<&GroupZnodeService::release_read_only>(this, number));
  return place.get();
}

void GroupZnodeService::end_read_only() {
  while (!read_only_.empty()) {
    read_only_.begin()->second->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::release_read_only(std::uint64_t number) {
  const auto found = read_only_.find(number);
  destroy_later(std::move(found->second));
  read_only_.erase(found);
}

void GroupZnodeService::on_group_changed() {
  if (parts_.replica != nullptr) {
    const consensus::CoreStatus status = parts_.replica->status();
    leadership_record_.look(parts_.leadership, status.last, status.commit, now());
  }
  cleaner_.look();
  mark_.look();
  if (parts_.leadership.has_leader()) {
    end_read_only();
  }
}

/// ZooKeeper computes it from the session's id, which everybody can see.
std::string GroupZnodeService::new_password() {
  std::string password;
  while (password.size() < znode::kPasswordBytes) {
    password += znode::session_key(static_cast<std::int64_t>(config_.entropy->next()));
  }
  return password;
}

ClientConnection* GroupZnodeService::find(std::uint64_t connection) {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? nullptr : found->second.get();
}

ClientConnection* GroupZnodeService::find_session(std::int64_t session) {
  const auto found = sessions_.find(session);
  return found == sessions_.end() ? nullptr : find(found->second);
}

void GroupZnodeService::end_all(ZnodeClosed why) {
  end_read_only();
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, connection] : connections_) {
    numbers.push_back(number);
  }
  std::ranges::sort(numbers);  // the order of a hash table must not reach a client
  for (const std::uint64_t number : numbers) {
    if (ClientConnection* const connection = find(number)) {
      connection->end(why);
    }
  }
}

void GroupZnodeService::release(std::uint64_t number) {
  const auto found = connections_.find(number);
  if (const auto session = sessions_.find(found->second->session());
      session != sessions_.end() && session->second == number) {
    sessions_.erase(session);
  }
  destroy_later(std::move(found->second));
  connections_.erase(found);
}

void GroupZnodeService::destroy_later(std::unique_ptr<ZnodeConnection> connection) {
  if (released_.empty()) {
    parts_.loop.defer(Callback<>::to<&GroupZnodeService::destroy_released>(this));
  }
  released_.push_back(std::move(connection));
}

void GroupZnodeService::destroy_released(std::uint64_t) { released_.clear(); }

bool GroupZnodeService::may_read(std::uint64_t connection) {
  if (store_.is_readable()) {
    return true;
  }
  paused_.push_back(connection);
  return false;
}

bool GroupZnodeService::has_time_to_read(std::uint64_t connection) {
  constexpr std::uint64_t kWorkAtOnce = 20'000;  // some 10 ms; then everything else has its turn
  if (read_work_ < kWorkAtOnce) {
    return true;
  }
  if (read_timer_ == 0) {
    read_timer_ = parts_.loop.arm(now(), Callback<>::to<&GroupZnodeService::read_again>(this));
  }
  paused_.push_back(connection);
  return false;
}

void GroupZnodeService::read_again(std::uint64_t) {
  read_timer_ = 0;
  read_work_ = 0;
  if (store_.is_readable()) {
    resume_readers();
  }
}

void GroupZnodeService::resume_readers() {
  for (const std::uint64_t number : std::exchange(paused_, {})) {
    if (ClientConnection* const connection = find(number)) {
      connection->resume();
    }
  }
  for (const Ticket ticket : std::exchange(paused_reads_, {})) {
    if (Request* const read = parts_.requests.find_waiting(ticket)) {
      serve(*read);
    }
  }
}

// ---- requests of connections ----------------------------------------------------------------------------------

Ticket GroupZnodeService::write(std::uint64_t connection, CommandKind kind, Buffer command) {
  if (kind == CommandKind::write_batch) {
    parts_.trace(TracePoint::writes_batched, command.size());
  }
  const Instant deadline = kind == CommandKind::connect ? now() + config_.time_to_connect : Instant::max();
  return engine_.write(std::to_underlying(kind), std::move(command), deadline,
                       AnswerTo::to<&GroupZnodeService::on_written>(this, connection));
}

void GroupZnodeService::send_soon(std::uint64_t connection) {
  parts_.loop.defer(Callback<>::to<&GroupZnodeService::on_send_due>(this, connection));
}

void GroupZnodeService::on_send_due(std::uint64_t number) {
  if (ClientConnection* const connection = find(number)) {
    connection->send_collected();
  }
}

bool GroupZnodeService::allows_batches() const {
  return parts_.knows_command(std::to_underlying(CommandKind::write_batch), {}, parts_.replica->cluster_version());
}

Ticket GroupZnodeService::sync(std::uint64_t connection) {
  const auto from =
      QUORATE_INJECTED_BUG(znode_sync_without_leader) ? RequestEngine::ReadFrom::here : RequestEngine::ReadFrom::newest;
  return engine_.barrier_read(from, Instant::max(), AnswerTo::to<&GroupZnodeService::on_synced>(this, connection));
}

Ticket GroupZnodeService::renew(std::uint64_t connection, std::int64_t session, Duration patience) {
  return engine_.ask_expiry(RequestKind::renew, Buffer::adopt(znode::session_key(session)), now() + patience,
                            AnswerTo::to<&GroupZnodeService::on_renewed>(this, connection));
}

void GroupZnodeService::renew_soon(std::uint64_t connection) {
  to_renew_.push_back(connection);
  if (renewal_timer_ == 0) {
    renewal_timer_ = parts_.loop.arm(now() + kRenewalDelay, Callback<>::to<&GroupZnodeService::on_renewals_due>(this));
  }
}

void GroupZnodeService::on_renewals_due(std::uint64_t) {
  renewal_timer_ = 0;
  for (const std::uint64_t number : std::exchange(to_renew_, {})) {
    if (ClientConnection* const connection = find(number)) {
      connection->renew_if_due();
    }
  }
}

bool GroupZnodeService::has_failed(Ticket ticket) const {
  const Request* const request = parts_.requests.find(ticket);
  return request != nullptr && request->stage == Stage::answered && request->result.outcome != Outcome::ok;
}

void GroupZnodeService::abandon_for_client(Ticket ticket) { engine_.abandon(ticket); }

/// Successful writes were reported by on_reply().
void GroupZnodeService::on_written(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number); connection != nullptr && answer.outcome != Outcome::ok) {
    connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_synced(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number)) {
    answer.outcome == Outcome::ok ? connection->on_synced() : connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_reconfigured(std::uint64_t number, const Reconfiguration::Result& result) {
  if (ClientConnection* const connection = find(number)) {
    result ? connection->on_reconfigured(result->error, Buffer::copy_of(result->body))
           : connection->end(ZnodeClosed::unavailable);
  }
}

void GroupZnodeService::on_renewed(std::uint64_t number, const Answer& answer) {
  if (ClientConnection* const connection = find(number)) {
    const bool is_answer = answer.outcome == Outcome::ok && !answer.body.empty();
    connection->on_renewed(is_answer ? std::optional(static_cast<ExpiryTimes::State>(answer.body.view().front()))
                                     : std::nullopt);
  }
}

// ---- decisions of the leader ----------------------------------------------------------------------------------

/// In ZooKeeper's metrics each write is a proposal.
void GroupZnodeService::count_proposal(std::uint8_t kind, ByteView request) const {
  std::optional<znode::WriteBatchCommand> batch =
      kind == std::to_underlying(CommandKind::write_batch) ? znode::decode_write_batch(request) : std::nullopt;
  do {
    proposals_.count(batch ? batch->take_first().body.size() : request.size());
    ++proposed_;
  } while (batch && !batch->writes.empty());
}

std::uint64_t GroupZnodeService::decide(std::uint8_t kind, ByteView request) const {
  count_proposal(kind, request);
  if (!is_client_write(kind) && kind != std::to_underlying(CommandKind::tool)) {
    return 0;
  }
  return (config_.allows_ttl ? std::to_underlying(Decided::allows_ttl) : 0U) |
         (config_.enforces_quota ? std::to_underlying(Decided::enforces_quota) : 0U) |
         (config_.skips_acl ? std::to_underlying(Decided::skips_acl) : 0U);
}

std::vector<Expiring> GroupZnodeService::expiring() const {
  std::vector<Expiring> sessions;
  sessions.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    sessions.push_back({id, ClientConnection::time_to_live(session.timeout_ms)});
  }
  return sessions;
}

std::optional<std::int64_t> GroupZnodeService::id_in(ByteView question) const { return znode::session_of(question); }

Buffer GroupZnodeService::describe(const Request& /*question*/, std::int64_t /*id*/,
                                   const ExpiryTimes::View& times) const {
  const char state = static_cast<char>(times.state);
  return Buffer::copy_of({&state, 1});
}

ServiceState::OwnCommand GroupZnodeService::end_of(std::int64_t id) const {
  const znode::Session* const session = store_.find_session(id);
  return {std::to_underlying(CommandKind::expire),
          encode(znode::ExpireCommand{id, session == nullptr ? 0 : session->attachment})};
}

// ---- events of the store --------------------------------------------------------------------------------------

void GroupZnodeService::on_changes(std::int64_t zxid, std::span<const znode::Change> changes) {
  for (const znode::Change& change : changes) {
    if (config_.on_ephemeral_deleted && store_.ending_session() != 0 && change.kind == znode::Change::Kind::erased) {
      config_.on_ephemeral_deleted(store_.ending_session(), zxid, change.path);
    }
    fired_.clear();
    watches_.fire(change, fired_);
    count_watchers();
    for (const WatchTable::Event& event : fired_) {
      if (ClientConnection* const connection = find(event.watcher)) {
        connection->on_event(event.type, zxid, event.path, event.access);
      }
    }
  }
  cleaner_.look();
}

void GroupZnodeService::on_quota_exceeded(const znode::ExceededQuota& quota) {
  if (config_.on_quota_exceeded && parts_.leadership.is_leader()) {
    config_.on_quota_exceeded(quota);
  }
}

/// Events of one type are neighbours.
void GroupZnodeService::count_watchers() {
  for (auto event = fired_.begin(); event != fired_.end();) {
    const auto end =
        std::find_if(event, fired_.end(), [event](const auto& other) { return other.type != event->type; });
    watchers_.of(event->type).add(end - event);
    event = end;
  }
}

void GroupZnodeService::on_session_connected(std::int64_t id, const znode::Session& session) {
  engine_.expiry().on_created({id, ClientConnection::time_to_live(session.timeout_ms)});
  if (ClientConnection* const before = find_session(id)) {
    before->end(ZnodeClosed::session_moved);
  }
}

void GroupZnodeService::on_session_ended(std::int64_t id) {
  engine_.expiry().on_removed(id);
  if (ClientConnection* const connection = find_session(id);
      connection != nullptr && !connection->is_closing_session()) {
    connection->end(ZnodeClosed::session_expired);
  }
  resume_readers();
}

void GroupZnodeService::on_reply(const state::RequestOrigin& origin, znode::Reply reply) {
  additional_commits_ += !reply.is_last && parts_.leadership.is_leader() ? 1 : 0;
  Request* const request = engine_.on_executed(origin);
  if (request == nullptr) {
    return;
  }
  const Ticket ticket = request->number;
  const std::uint8_t kind = request->operation;
  if (kind != std::to_underlying(CommandKind::connect) && !is_client_write(kind)) {  // not from write()
    engine_.complete(*request, Answer{.revision = revision(), .body = tool_reply(reply.error, reply.body.view())});
    return;
  }
  const std::uint64_t number = request->to.token();
  if (reply.is_last) {
    engine_.complete(*request, Answer{});
  }
  if (ClientConnection* const connection = find(number)) {
    if (reply.session != 0) {
      sessions_[reply.session] = number;
    }
    connection->on_executed(ticket, std::move(reply));
  }
}

void GroupZnodeService::on_saved(std::int64_t zxid) {
  constexpr std::int64_t kMsPerSecond = 1000;
  saved_ = {.zxid = zxid, .unix_s = parts_.clock.wall().unix_ms / kMsPerSecond};
}

/// Clients here may have missed events and answers. They connect again, and their setWatches finds what they missed.
void GroupZnodeService::on_replaced() {
  engine_.on_state_replaced();
  end_all(ZnodeClosed::unavailable);
  resume_readers();
  cleaner_.look();
}

}  // namespace quorate::service
