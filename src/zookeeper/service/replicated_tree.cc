#include "zookeeper/service/replicated_tree.h"

#include <utility>

#include "service/node_groups.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/long_answer.h"
#include "zookeeper/tree/read.h"

namespace quorate::service {

using znode::CommandKind;
using znode::Decided;

namespace {

/// The error, then the response.
Buffer tool_reply(znode::ErrorCode error, ByteView body) {
  codec::JuteWriter out;
  out.int32(std::to_underlying(error));
  out.encoded(body);
  return Buffer::adopt(out.take());
}

}  // namespace

ReplicatedTree::ReplicatedTree(const ZnodeConfig& config, const GroupContext& context, znode::StoreObserver& observer,
                               Callback<> group_changed)
    : config_(config),
      parts_(config, context.group, context.self, context.incarnation, context.clock, context.loop, context.traces,
             *this),
      engine_(parts_),
      store_(context.group, context.records, observer, config.version, config.hash_key, config.most_saves_put_off),
      group_changed_(group_changed) {}

void ReplicatedTree::attach(group::Replica& replica) {
  attached_ = now();
  leadership_record_ = LeadershipRecord(attached_);
  engine_.attach(replica);
}

void ReplicatedTree::on_group_changed() {
  if (parts_.replica != nullptr) {
    const consensus::CoreStatus status = parts_.replica->status();
    leadership_record_.look(parts_.leadership, status.last, status.commit, now());
  }
  group_changed_();
}

bool ReplicatedTree::lacks_votes() const {
  return config_.node_groups != nullptr && config_.node_groups->lacks_votes();
}

bool ReplicatedTree::is_read_only() const {
  return !parts_.leadership.has_leader() && !lacks_votes() && now() - attached_ >= config_.read_only_after &&
         parts_.leadership.time_without_leader(now()) >= config_.read_only_after;
}

ZnodeStats ReplicatedTree::stats() const {
  const bool is_serving = parts_.leadership.has_leader() && parts_.catch_up_state() == Outcome::ok &&
                          !parts_.replica->receives_snapshot_since() && !lacks_votes();
  ZnodeStats stats{.zxid = store_.zxid(),
                   .nodes = store_.tree().nodes().size() + 1,  // ZooKeeper counts the root twice
                   .ephemerals = store_.tree().ephemerals(),
                   .sessions = store_.sessions().size(),
                   .data_bytes = store_.tree().nodes().data_bytes(),
                   .is_leader = parts_.leadership.is_leader(),
                   .has_leader = parts_.leadership.has_leader(),
                   .is_serving = is_serving,
                   .is_read_only = is_read_only(),
                   .lacks_votes = lacks_votes()};
  stats.proposals = proposals_;
  stats.proposed = proposed_;
  stats.expired_sessions = parts_.stats.expired;
  stats.sent_snapshots = parts_.stats.sent_snapshots;
  stats.saved = saved_;
  if (parts_.replica != nullptr) {
    stats.leadership = leadership_record_.stats(parts_.replica->committed(), now());
    stats.leadership.commits += additional_commits_;
  }
  return stats;
}

void ReplicatedTree::on_saved(std::int64_t zxid) {
  constexpr std::int64_t kMsPerSecond = 1000;
  saved_ = {.zxid = zxid, .unix_s = parts_.clock.wall().unix_ms / kMsPerSecond};
}

// ---- tools ----------------------------------------------------------------------------------------------------

void ReplicatedTree::answer_tool(const state::RequestOrigin& origin, const znode::Reply& reply) {
  if (Request* const request = engine_.on_applied(origin)) {
    engine_.complete(*request, Answer{.revision = revision(), .body = tool_reply(reply.error, reply.body.view())});
  }
}

void ReplicatedTree::serve(Request& read) {
  if (!store_.is_readable()) {
    paused_queries_.push_back(read.number);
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

void ReplicatedTree::resume_queries() {
  for (const Ticket ticket : std::exchange(paused_queries_, {})) {
    if (Request* const read = engine_.find_waiting(ticket)) {
      serve(*read);
    }
  }
}

// ---- decisions of the leader ----------------------------------------------------------------------------------

/// In ZooKeeper's metrics each write is a proposal.
void ReplicatedTree::count_proposal(std::uint8_t kind, ByteView request) const {
  std::optional<znode::WriteBatchCommand> batch =
      kind == std::to_underlying(CommandKind::write_batch) ? znode::decode_write_batch(request) : std::nullopt;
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
  return (config_.allows_ttl ? std::to_underlying(Decided::allows_ttl) : 0U) |
         (config_.enforces_quota ? std::to_underlying(Decided::enforces_quota) : 0U) |
         (config_.skips_acl ? std::to_underlying(Decided::skips_acl) : 0U);
}

std::vector<Expiring> ReplicatedTree::expiring() const {
  std::vector<Expiring> sessions;
  sessions.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    sessions.push_back({id, session_time_to_live(session.timeout_ms)});
  }
  return sessions;
}

Buffer ReplicatedTree::describe(const Request& /*question*/, std::int64_t /*id*/,
                                const ExpiryTimes::View& times) const {
  const char state = static_cast<char>(times.state);
  return Buffer::copy_of({&state, 1});
}

ServiceState::OwnCommand ReplicatedTree::end_of(std::int64_t id) const {
  const znode::Session* const session = store_.find_session(id);
  return {std::to_underlying(CommandKind::expire),
          encode(znode::ExpireCommand{id, session == nullptr ? 0 : session->attachment})};
}

}  // namespace quorate::service
