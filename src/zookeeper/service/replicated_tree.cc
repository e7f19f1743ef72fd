#include "zookeeper/service/replicated_tree.h"

#include <algorithm>
#include <utility>

#include "service/node_groups.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_response.h"
#include "zookeeper/tree/read.h"

namespace quorate::zookeeper {

using tree::CommandKind;
using tree::LeaderFlags;

namespace {

/// Encodes the error code, followed by the response body.
Buffer tool_reply(tree::ErrorCode error, ByteView body) {
  tree::JuteWriter out;
  out.int32(std::to_underlying(error));
  out.encoded(body);
  return Buffer::adopt(out.take());
}

}  // namespace

ReplicatedTree::ReplicatedTree(const ZnodeConfig& config, const service::GroupContext& context,
                               tree::StoreObserver& observer, Callback<> group_changed, Callback<> serving_tick)
    : config_(config),
      context_(config, context.group, context.self, context.incarnation, context.clock, context.loop, context.traces,
               *this),
      engine_(context_),
      store_(context.group, context.records, observer, config.version, config.hash_key, config.max_deferred_saves),
      group_changed_(group_changed),
      serving_tick_(serving_tick) {}

void ReplicatedTree::attach(group::Replica& replica) {
  attached_ = now();
  leadership_tracker_ = LeadershipTracker(attached_);
  engine_.attach(replica);
}

void ReplicatedTree::on_group_changed() {
  if (context_.replica != nullptr) {
    const consensus::CoreStatus status = context_.replica->status();
    leadership_tracker_.update(context_.leadership, status.last, status.commit, now());
  }
  group_changed_();
}

bool ReplicatedTree::lacks_votes() const {
  return config_.node_groups != nullptr && config_.node_groups->lacks_votes();
}

service::ServingMode ReplicatedTree::mode() const {
  const Duration leaderless = std::min(now() - attached_, context_.leadership.time_without_leader(now()));
  return service::serving_mode_of(
      {.lacks_votes = lacks_votes(),
       .has_leader = context_.leadership.has_leader(),
       .is_current = context_.serving().is_serving(),
       .sends_clients_away = context_.sends_clients_away(),
       .has_untrusted_state = context_.replica != nullptr && context_.replica->has_untrusted_state(),
       .is_leader_overdue = leaderless >= config_.read_only_after});
}

ZnodeStats ReplicatedTree::stats() const {
  const service::ServingMode current = mode();
  ZnodeStats stats{.zxid = store_.zxid(),
                   .nodes = store_.tree().nodes().size() + 1,  // ZooKeeper counts the root twice
                   .ephemerals = store_.tree().ephemerals(),
                   .sessions = store_.sessions().size(),
                   .data_bytes = store_.tree().nodes().data_bytes(),
                   .is_leader = context_.leadership.is_leader(),
                   .has_leader = context_.leadership.has_leader(),
                   .is_serving = current == service::ServingMode::serving,
                   .is_read_only = current == service::ServingMode::read_only,
                   .lacks_votes = lacks_votes()};
  stats.proposals = proposals_;
  stats.proposed = proposed_;
  stats.expired_sessions = context_.stats.expired;
  stats.sent_snapshots = context_.stats.sent_snapshots;
  stats.saved = saved_;
  if (context_.replica != nullptr) {
    stats.leadership = leadership_tracker_.stats(context_.replica->committed(), now());
    stats.leadership.commits += additional_commits_;
  }
  return stats;
}

void ReplicatedTree::on_saved(std::int64_t zxid) {
  constexpr std::int64_t kMsPerSecond = 1000;
  saved_ = {.zxid = zxid, .unix_s = context_.clock.wall().unix_ms / kMsPerSecond};
}

// ---- tools ----------------------------------------------------------------------------------------------------

void ReplicatedTree::respond_to_tool(const group::RequestOrigin& origin, const tree::Reply& reply) {
  if (service::Request* const request = engine_.on_applied(origin)) {
    engine_.complete(*request,
                     service::Response{.revision = revision(), .body = tool_reply(reply.error, reply.body.view())});
  }
}

void ReplicatedTree::serve(service::Request& read) {
  if (!store_.is_readable()) {
    paused_queries_.push_back(read.number);
    return;
  }
  tree::ReadResult result{.error = tree::ErrorCode::marshalling_error};
  if (const std::optional<tree::ToolCommand> query = tree::decode_tool(read.bytes.view())) {
    result.error = tree::ErrorCode::unimplemented;
    if (tree::is_read(query->operation)) {
      result = execute_read(store_.tree(), static_cast<tree::Operation>(query->operation), query->body,
                            tree::Caller({}, true), 0);
    }
  }
  if (result.long_body != nullptr) {
    result.body = result.long_body->read_all();
    result.error = result.long_body->error();
  }
  context_.finish(read, service::Response{.revision = revision(), .body = tool_reply(result.error, result.body)});
}

void ReplicatedTree::resume_queries() {
  for (const Ticket ticket : std::exchange(paused_queries_, {})) {
    if (service::Request* const read = engine_.find_waiting(ticket)) {
      serve(*read);
    }
  }
}

// ---- leader flags ---------------------------------------------------------------------------------------------

/// Counts each write of a batch as a separate proposal, to match ZooKeeper's metrics.
void ReplicatedTree::count_proposal(std::uint8_t kind, ByteView request) const {
  std::optional<tree::WriteBatchCommand> batch =
      kind == std::to_underlying(CommandKind::write_batch) ? tree::decode_write_batch(request) : std::nullopt;
  do {
    proposals_.count(batch ? batch->take_first().body.size() : request.size());
    ++proposed_;
  } while (batch && !batch->writes.empty());
}

std::uint64_t ReplicatedTree::decide(std::uint8_t kind, ByteView request) const {
  count_proposal(kind, request);
  if (const auto command = static_cast<CommandKind>(kind);
      command != CommandKind::write && command != CommandKind::write_batch && command != CommandKind::tool) {
    return 0;
  }
  return PackedBudget::pack(config_.command_budget) |
         (config_.allows_ttl ? std::to_underlying(LeaderFlags::allows_ttl) : 0U) |
         (config_.enforces_quota ? std::to_underlying(LeaderFlags::enforces_quota) : 0U) |
         (config_.skips_acl ? std::to_underlying(LeaderFlags::skips_acl) : 0U);
}

std::vector<service::Expiring> ReplicatedTree::expiring() const {
  std::vector<service::Expiring> sessions;
  sessions.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    sessions.push_back({id, session_time_to_live(session.timeout_ms), session.idle_ms});
  }
  return sessions;
}

Buffer ReplicatedTree::describe(const service::Request& /*question*/, std::int64_t /*id*/,
                                const service::LeaseExpiryTimes::View& times) const {
  const char state = static_cast<char>(times.state);
  return Buffer::copy_of({&state, 1});
}

service::ServiceState::InternalCommand ReplicatedTree::revoke_command(std::int64_t id) const {
  const tree::Session* const session = store_.find_session(id);
  return {std::to_underlying(CommandKind::expire),
          encode(tree::ExpireCommand{id, session == nullptr ? 0 : session->connect_index})};
}

}  // namespace quorate::zookeeper
