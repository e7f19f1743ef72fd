#include "group/host/host.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "group/host/runtime.h"
#include "group/snapshot/message.h"

namespace quorate::group {
namespace {

ReplicaLimits limits_of(const HostConfig& config) {
  ReplicaLimits limits;
  limits.max_uncommitted_bytes = config.max_uncommitted_bytes;
  limits.uncommitted_share_bytes = config.max_uncommitted_bytes;
  // Even a follower that is not behind may have this much in flight.
  limits.throttle.near_bytes = config.max_uncommitted_bytes + config.max_uncommitted_bytes / 2;
  limits.throttle.snapshot_bytes = config.log_catch_up_bytes / 2;
  // A message with its entries must fit into one frame of the links, so leave room for the rest of the message.
  limits.max_attached_bytes = std::min(limits.max_attached_bytes, config.mesh.max_frame_bytes / 4);
  limits.tail_entries = config.log_tail_entries;
  limits.slice_work = config.execution_slice_work;
  limits.tail_bytes = config.log_tail_bytes;
  limits.catch_up_entries = config.log_catch_up_entries;
  limits.catch_up_bytes = config.log_catch_up_bytes;
  limits.snapshots = config.snapshots;
  limits.snapshots.chunk_bytes = std::min(limits.snapshots.chunk_bytes, config.mesh.max_frame_bytes / 4);
  return limits;
}

EngineWriterConfig writer_config_of(const HostConfig& config) {
  return {.write_interval = config.engine_write_interval,
          .flush_interval = config.engine_flush_interval,
          .flush_after_log_bytes = 4 * config.log.segment_bytes};
}

}  // namespace

Result<std::unique_ptr<Host>> Host::open(HostConfig config, Environment environment, HostEvents& events) {
  if (config.mesh.self.is_none() || config.mesh.instance.incarnation.is_none()) {
    return fail(ErrorCode::invalid, "a node needs an id and an incarnation, neither of them 0");
  }
  config.log.recovered_kind = static_cast<std::uint8_t>(consensus::EntryKind::configuration);
  storage::Recovery recovery;
  Result<std::unique_ptr<storage::Log>> log =
      storage::Log::open(environment.files, environment.loop, environment.clock, environment.entropy,
                         config.log_directory, config.log, recovery);
  if (!log) {
    return std::unexpected<Error>(std::move(log).error());
  }
  Result<std::unique_ptr<peer::KnownIncarnations>> met =
      peer::KnownIncarnations::open(environment.files, config.known_incarnations_file);
  if (!met) {
    return std::unexpected<Error>(std::move(met).error());
  }
  return std::make_unique<HostRuntime>(std::move(config), environment, events, std::move(*log), std::move(*met),
                                       std::move(recovery));
}

HostRuntime::HostRuntime(HostConfig config, Environment environment, HostEvents& events,
                         std::unique_ptr<storage::Log> log, std::unique_ptr<peer::KnownIncarnations> met,
                         storage::Recovery recovery)
    : config_(std::move(config)),
      environment_(environment),
      events_(events),
      log_(std::move(log)),
      met_(std::move(met)),
      recovery_(std::move(recovery)),
      limits_(limits_of(config_)),
      rate_limiter_(config_.snapshot_bytes_per_second),
      node_{.clock = environment.clock,
            .loop = environment.loop,
            .entropy = environment.entropy,
            .traces = environment.traces,
            .log = *log_,
            .records = environment.records,
            .rate_limiter = rate_limiter_,
            .owner = *this,
            .version = config_.mesh.version},
      engine_(writer_config_of(config_), environment.clock, environment.loop, environment.records, *log_,
              environment.traces, Callback<const Error&>::to<&HostRuntime::on_engine_failed>(this)),
      scrubber_(config_.scrub_interval, environment.clock, environment.loop, *log_, environment.records,
                environment.traces, Callback<const Scrubber::Damage&>::to<&HostRuntime::on_damage_found>(this)),
      payload_repair_({config_.mesh.heartbeat_interval, config_.mesh.silence_limit}, node_, *this),
      removals_(node_, Callback<GroupId>::to<&HostRuntime::on_removal_ended>(this)) {
  log_->set_events(this);
  met_->set_events(Callback<NodeId>::to<&HostRuntime::on_incarnation_noted>(this),
                   Callback<const Error&>::to<&HostRuntime::on_incarnations_failed>(this));
  for (const consensus::MemberUrls& member : config_.member_urls) {
    book_.learn(member);
  }
}

HostRuntime::~HostRuntime() {
  log_->set_events(nullptr);
  environment_.loop.cancel(recovered_timer_);
}

Status HostRuntime::start() {
  QUORATE_ASSERT(!started_, "a host starts once");
  learn_member_urls(std::exchange(logged_member_urls_, {}));
  for (const NodeId node : std::exchange(former_members_, {})) {
    part_with_former_member(node);
  }
  for (const consensus::MemberUrls& member : book_.all()) {
    if (member.node != config_.mesh.self) {
      std::erase_if(config_.mesh.peers, [&](const peer::Peer& peer) { return peer.node == member.node; });
      config_.mesh.peers.push_back({member.node, address_of(member)});
    }
  }
  config_.mesh.cluster_version = node_.cluster_version;
  Result<std::unique_ptr<peer::Mesh>> mesh =
      peer::Mesh::start(config_.mesh, environment_.loop, environment_.clock, environment_.entropy,
                        environment_.transport, *met_, *this, environment_.traces);
  if (!mesh) {
    return std::unexpected<Error>(std::move(mesh).error());
  }
  mesh_ = std::move(*mesh);
  node_.mesh = mesh_.get();
  started_at_ = environment_.clock.now();
  started_ = true;
  if (config_.mesh.peers.empty()) {
    repairing_.clear();
    payload_repair_.forget();
  }
  for (const auto& [group, hosted] : groups_) {
    if (!payload_repair_.is_repairing(group)) {
      hosted.runtime->start();
    }
  }
  is_tail_open_ = recovery_.uncertain_tail;
  is_damage_open_ = !recovery_.damage.empty();
  check_recovered(0);
  payload_repair_.start();
  scrubber_.start();
  for (const storage::RecoveredGroup& group : recovery_.groups) {
    if (group.is_removed && !groups_.contains(group.group) && !removals_.contains(group.group)) {
      removals_.resume(group.group);
    }
  }
  return {};
}

Replica& HostRuntime::replica(GroupId group) {
  const Hosted* found = find(group);
  QUORATE_ASSERT(found != nullptr && found->replica != nullptr, "the group was added, and has a log", group);
  return *found->replica;
}

CellReplica& HostRuntime::cells(GroupId group) {
  const Hosted* found = find(group);
  QUORATE_ASSERT(found != nullptr && found->cells != nullptr, "the group was added, and has no log", group);
  return *found->cells;
}

consensus::CoreStatus HostRuntime::status(GroupId group) const {
  const auto found = groups_.find(group);
  QUORATE_ASSERT(found != groups_.end(), "the group was added", group);
  return found->second.runtime->core().status();
}

HostRuntime::Hosted* HostRuntime::find(GroupId group) {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

std::vector<peer::LinkStatus> HostRuntime::links() const {
  return mesh_ == nullptr ? std::vector<peer::LinkStatus>{} : mesh_->links();
}

bool HostRuntime::pushes_back() const {
  return stopped_ || environment_.records.stalled() || log_->unsynced_bytes() > config_.max_unsynced_bytes;
}

bool HostRuntime::is_log_full() const {
  const storage::LogStats& stats = log_->stats();
  return stats.live_segments * config_.log.segment_bytes >= config_.log_catch_up_bytes ||
         stats.live_records >= config_.log_catch_up_entries;
}

bool HostRuntime::is_away(NodeId node) const {
  if (mesh_ == nullptr || mesh_->is_up(node)) {
    return false;
  }
  const auto lost = lost_.find(node);
  return environment_.clock.now() - (lost == lost_.end() ? started_at_ : lost->second) >= config_.away_after;
}

// ---- links ----------------------------------------------------------------------------------------------

void HostRuntime::on_message(NodeId from, peer::Channel channel, GroupId group, Buffer message) {
  const Hosted* hosted = find(group);
  if (hosted == nullptr || stopped_) {
    environment_.traces.trace({"group.message_for_unknown_group", group.value(), from.value()});
    return;
  }
  codec::UnknownField unknown;
  switch (channel) {
    case peer::Channel::consensus:
      if (decode_message(message, received_, &unknown)) {
        hosted->runtime->on_message(from, received_.core_bytes, received_.entries);
        received_.entries.clear();
        return;
      }
      received_.entries.clear();
      break;
    case peer::Channel::service:
      if (hosted->replica != nullptr) {
        hosted->replica->events().on_service_message(from, std::move(message));
        return;
      }
      break;
    case peer::Channel::snapshot:
      if (const auto decoded = decode_snapshot_message(message, &unknown); decoded && hosted->replica != nullptr) {
        hosted->replica->on_snapshot_message(from, *decoded);
        return;
      }
      break;
    case peer::Channel::repairing:
      if (const auto decoded = decode_payload_repair_message(message, &unknown)) {
        payload_repair_.on_message(from, group, *decoded);
        return;
      }
      break;
  }
  if (unknown.is_there()) {
    environment_.traces.trace({"group.critical_field_unknown", from.value(), unknown.number});
  } else {
    environment_.traces.trace({"group.message_malformed", group.value(), from.value()});
  }
}

void HostRuntime::on_peer_up(NodeId node, Incarnation incarnation) {
  Incarnation& latest = peers_[node];
  if (incarnation < latest) {
    environment_.traces.trace({"group.peer_up_outdated", node.value(), incarnation.value()});
    return;
  }
  latest = incarnation;
  for (const auto& [group, hosted] : groups_) {
    hosted.runtime->on_peer_up(node, incarnation);
  }
  payload_repair_.on_peer_up(node);
}

void HostRuntime::on_peer_down(NodeId node, Incarnation incarnation, std::string_view /*why*/) {
  if (incarnation < peers_[node]) {
    environment_.traces.trace({"group.peer_down_outdated", node.value(), incarnation.value()});
    return;
  }
  lost_[node] = environment_.clock.now();
  for (const auto& [group, hosted] : groups_) {
    hosted.runtime->on_peer_down(node, incarnation);
  }
}

void HostRuntime::on_incarnation_noted(std::uint64_t, NodeId node) {
  if (mesh_ != nullptr && !stopped_) {
    mesh_->on_incarnation_noted(node);
  }
}

void HostRuntime::on_peer_rejected(NodeId node, std::string_view why) { events_.on_peer_rejected(node, why); }

// ---- log and engine ---------------------------------------------------------------------------------------

void HostRuntime::on_durable(GroupId group, WriteSeq write_seq) {
  if (stopped_) {
    return;
  }
  if (const Hosted* hosted = find(group)) {
    hosted->runtime->on_durable(write_seq);
  } else {
    removals_.on_durable(group);
  }
}

void HostRuntime::on_log_failed(const Error& error) {
  on_fatal({error.code, "the write-ahead log failed, so this node stops; nothing it acknowledged is lost. " +
                            error.text + ". Check the disk, then start the node again."});
}

void HostRuntime::on_incarnations_failed(std::uint64_t, const Error& why) {
  on_fatal({why.code, why.text + ". So this node stops; nothing it acknowledged is lost. Check the disk, then start "
                                 "the node again."});
}

void HostRuntime::on_engine_failed(std::uint64_t, const Error& why) {
  found_damaged_records_ = why.code == ErrorCode::corrupt;
  on_fatal({why.code,
            "the record store failed, so this node stops; the write-ahead log has everything it "
            "acknowledged. " +
                why.text + ". Check the disk, then start the node again."});
}

void HostRuntime::on_damage_found(std::uint64_t, const Scrubber::Damage& damage) {
  found_damaged_records_ = damage.in_records;
  on_fatal(damage.why);
}

void HostRuntime::on_fatal(const Error& why) {
  if (stopped_) {
    return;
  }
  stopped_ = true;
  scrubber_.stop();
  payload_repair_.stop();
  engine_.stop();
  removals_.stop();
  for (const auto& [group, hosted] : groups_) {
    hosted.runtime->stop();
  }
  environment_.traces.trace({"group.host_stopped"});
  const Error copy = why;
  events_.on_stopped(copy);
}

}  // namespace quorate::group
