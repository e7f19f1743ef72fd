#include "zookeeper/service/group_znode_service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "service/node_groups.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_answer.h"
#include "zookeeper/tree/read.h"

namespace quorate::service {

using znode::CommandKind;
using znode::Decided;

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
      config_node_(parts_, engine_, store_, config_, Callback<>::to<&GroupZnodeService::welcome_clients>(this)),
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

bool GroupZnodeService::is_serving() const {
  return parts_.leadership.has_leader() && parts_.catch_up_state() == Outcome::ok &&
         !parts_.replica->receives_snapshot_since() && !lacks_votes();
}

bool GroupZnodeService::lacks_votes() const {
  return config_.node_groups != nullptr && config_.node_groups->lacks_votes();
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

std::optional<std::string> GroupZnodeService::data_of(ByteView path) const {
  const znode::NodeTable& nodes = store_.tree().nodes();
  const znode::NodeIndex node = nodes.find(path);
  const std::optional<ByteView> data = node == znode::kNoNode ? std::nullopt : nodes.data(node);
  return data.transform([](ByteView bytes) { return std::string(bytes); });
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
  if (result.long_body != nullptr) {
    result.body = result.long_body->read_all();
    result.error = result.long_body->error();
  }
  parts_.finish(read, Answer{.revision = revision(), .body = tool_reply(result.error, result.body)});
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
