#include "group/conditions/condition_monitor.h"

#include <algorithm>
#include <utility>

#include "consensus/quorum/quorum.h"
#include "group/conditions/leader_policy.h"
#include "group/engine_writer.h"

namespace quorate::group {
namespace {

constexpr int kSlowDiskFactor = 5;
/// The free space is measured again after this part of the reserve was written. It is also the size of a ration.
constexpr std::uint64_t kPartsOfTheReserve = 32;
constexpr std::uint64_t kRationWithoutReserveBytes = 8U << 20;
constexpr std::uint64_t kTicksToReleaseLog = 5;

}  // namespace

ConditionMonitor::ConditionMonitor(const HostConfig& config, HostContext& node, env::FileSystem& files)
    : config_(config),
      node_(node),
      files_(files),
      admission_(config.mesh.self, config.mesh.quorum_sizes.phase_2, [this](NodeId id) { return find_or_assume(id); }) {
  own_.leader_priority = config.leader_priority.value_or(own_.leader_priority);
  if (config.mesh.gossips) {  // otherwise no tick follows, and a first measurement would hold forever
    measure_space();
  }
}

// ---- measuring ----------------------------------------------------------------------------------------------

void ConditionMonitor::tick(ProgressReport progress) {
  const NodeCondition before = own_;
  own_.progress = std::move(progress.replicas);
  measure_space();
  for (std::uint32_t& penalty : own_.move_penalties) {
    penalty -= penalty > 0 ? 1 : 0;
  }
  loop_load_.measure(node_.clock.now(), node_.loop.cpu_times());
  const bool has_slow_log = measure_writes();
  own_.has_slow_disk = slow_disk_.update(measure_engine() || has_slow_log);
  own_.is_slow = slow_responses_.update(compares_round_trips() && responds_slowly());
  if (own_.has_slow_disk && !before.has_slow_disk) {
    node_.traces.trace({"group.disk_slow"});
  }
  const bool has_disk_changed = own_.shortages() != before.shortages() || own_.has_slow_disk != before.has_slow_disk;
  const bool has_speed_changed =
      own_.is_slow != before.is_slow || (own_.write_stall > Duration()) != (before.write_stall > Duration());
  // The peers must not compare their disks with an outdated, better value.
  const bool has_slowed_down = own_.write_latency >= slow_write() && own_.write_latency > before.write_latency;
  publish(progress.has_news || has_disk_changed || has_speed_changed || has_slowed_down);
  // Deleted records take space until the engine compacts them, and without new writes it may never do that.
  const bool is_critical = is_below_reserve() || inodes_.pressure != Pressure::none;
  if (++ticks_ % (is_critical ? 2 : 10) == 0) {
    const env::FreeSpace above_reserve = is_space_ample(own_.disk) ? env::FreeSpace::ample : env::FreeSpace::low;
    node_.records.reclaim_space(is_critical ? env::FreeSpace::critical : above_reserve);
  }
  admission_.tick();
}

void ConditionMonitor::note_written(std::uint64_t bytes) {
  // A short entry can make the engine write much.
  const std::uint64_t before_bytes = std::exchange(engine_bytes_, node_.records.size_bytes());
  unmeasured_bytes_ += std::max(bytes, engine_bytes_ - std::min(engine_bytes_, before_bytes));
  if (own_.disk.reserve_bytes != 0 && unmeasured_bytes_ > own_.disk.reserve_bytes / kPartsOfTheReserve) {
    const auto before = own_.shortages();
    measure_space();
    publish(own_.shortages() != before);
  }
}

void ConditionMonitor::note_data_memory(std::uint64_t bytes) {
  const auto lacks_memory = [](const auto& peer) { return peer.second.memory_pressure == Pressure::exhausted; };
  own_.data_memory_bytes = has_pressure_ && std::ranges::any_of(peers_, lacks_memory) ? bytes : 0;
  const std::uint64_t max_bytes = config_.max_data_memory_bytes;
  if (max_bytes == 0) {
    return;
  }
  const std::uint64_t lent_bytes = std::min(lent_memory_bytes_, max_bytes - 1);  // a limit of 0 would mean none
  const Pressure before = data_memory_.pressure;
  data_memory_ = {.pressure = memory_pressure_of(bytes + lent_bytes, max_bytes, before),
                  .used = bytes,
                  .limit = max_bytes - lent_bytes};
  if (data_memory_.pressure != before) {
    measure_space();
    publish(/*is_urgent=*/true);
  } else if (before == Pressure::exhausted) {
    update_pressure();  // the admission follows the growth of the data
  }
}

/// The log may be on a disk of its own. The one that is closer to its reserve counts.
void ConditionMonitor::measure_space() {
  // Entries that are on their way to the log and the engine count as written. The limit is for groups that rarely use
  // the engine.
  const std::uint64_t pending_bytes =
      2 * node_.log.unsynced_bytes() + std::min(node_.engine->unflushed_log_bytes(), 8 * config_.log.segment_bytes);
  const auto state_of = [&](env::DiskSpace space, std::uint64_t released_bytes) {
    space.free_bytes = space.free_bytes - std::min(space.free_bytes, pending_bytes) + released_bytes;
    return disk_state_of(space, config_.disk_reserve_bytes, own_.disk.pressure);
  };
  const auto urgency = [](const DiskState& disk) {
    return std::pair(disk.pressure,
                     static_cast<double>(disk.reserve_bytes + 1) / static_cast<double>(disk.free_bytes + 1));
  };
  const env::DiskSpace data_space = files_.space("");
  const env::DiskSpace log_space = files_.space(config_.log_directory);
  const std::uint64_t released_bytes = release_log_if_low(state_of(log_space, 0));
  data_disk_ = state_of(data_space, data_space.total_bytes == log_space.total_bytes ? released_bytes : 0);
  const DiskState log = state_of(log_space, released_bytes);
  own_.disk = log.total_bytes != 0 && urgency(log) > urgency(data_disk_) ? log : data_disk_;
  measure_inodes();
  own_.inode_pressure = inodes_.pressure;
  own_.memory_pressure = data_memory_.pressure;
  unmeasured_bytes_ = 0;
  update_pressure();
}

/// Returns the bytes that the log is about to free. They count as free for a moment, so that no write is refused
/// meanwhile if another program has suddenly taken the space.
std::uint64_t ConditionMonitor::release_log_if_low(const DiskState& log_disk) {
  if (!is_space_low(log_disk)) {
    low_space_at_.reset();
    return 0;
  }
  if (!low_space_at_) {
    low_space_at_ = ticks_;
    node_.engine->discard_soon();
  }
  if (ticks_ >= *low_space_at_ + kTicksToReleaseLog || log_disk.pressure >= Pressure::exhausted) {
    return 0;
  }
  const std::uint64_t log_bytes = node_.log.stats().live_segments * config_.log.segment_bytes;
  return log_bytes - std::min(log_bytes, config_.log_tail_bytes);
}

void ConditionMonitor::measure_inodes() {
  const auto state_of = [this](std::string_view directory) {
    return inode_state_of(files_.space(directory), config_.disk_reserve_bytes, inodes_.pressure);
  };
  const auto urgency = [](const Occupancy& inodes) {
    return std::pair(inodes.pressure,
                     static_cast<double>(inodes.used) / static_cast<double>(std::max<std::uint64_t>(inodes.limit, 1)));
  };
  inodes_ = std::ranges::max({state_of(""), state_of(config_.log_directory)}, {}, urgency);
}

/// Returns true if the log's writes since the last tick were much slower than those of at least half the peers.
bool ConditionMonitor::measure_writes() {
  const Instant now = node_.clock.now();
  const wal::LogStats& log = node_.log.stats();
  const std::uint64_t writes = log.syncs - log_at_tick_.syncs;
  if (node_.log.durable_frames() == node_.log.added_frames()) {
    waits_since_.reset();
  } else if (writes > 0 || !waits_since_) {
    waits_since_ = now;
  }
  own_.write_stall = now - waits_since_.value_or(now);
  const Duration latency =
      writes == 0 ? own_.write_stall : (log.write_time - log_at_tick_.write_time) / static_cast<Duration::rep>(writes);
  log_at_tick_ = log;
  // The report errs on the slow side. A peer whose ticks are shifted against ours may see the end of a common stall one
  // tick later, and must not take this disk for a better one then.
  const Duration reported =
      std::max({latency, now - log.writing_since.value_or(now), writes == 0 ? write_latency_at_tick_ : Duration()});
  own_.write_latency = std::max(reported, std::exchange(write_latency_at_tick_, reported));
  const auto is_faster = [latency](const auto& peer) { return kSlowDiskFactor * peer.second.write_latency <= latency; };
  const auto faster = static_cast<std::size_t>(std::ranges::count_if(peers_, is_faster));
  if (loop_load_.lacks_cpu() && writes > 0) {
    return false;  // only a disk that finishes no write can be told from a lack of CPU
  }
  // A busy loop learns late that a write has ended.
  const Duration min_latency = loop_load_.is_busy() ? kSlowDiskFactor * slow_write() : slow_write();
  return latency >= min_latency && faster > 0 && 2 * faster >= peers_.size();
}

Duration ConditionMonitor::slow_write() const { return std::max(config_.mesh.silence_limit / 10, kMinLatencyGain); }

/// Returns true if the engine hangs, and that of a peer does not. The probe waits for all earlier reads and flushes.
bool ConditionMonitor::measure_engine() {
  if (probe_ticks_++ == 0) {
    node_.records.drain(Callback<>::to<&ConditionMonitor::on_probed>(this));
  }
  // Without CPU, compactions fall behind on any disk. The probe still finds one that hangs.
  stalled_ticks_ = node_.records.stalled() && !loop_load_.lacks_cpu() ? stalled_ticks_ + 1 : 0;
  if (engine_stall() >= own_.engine_stall || ticks_ >= engine_stall_at_ + kTicksToRecover) {
    own_.engine_stall = engine_stall();
    engine_stall_at_ = ticks_;
  }
  const bool is_behind =
      std::ranges::any_of(peers_, [this](const auto& peer) { return is_engine_behind(peer.second); });
  own_.write_stall = std::max(own_.write_stall, is_behind ? engine_stall() : Duration());
  return is_behind;
}

bool ConditionMonitor::poll_engine_stalled() {
  const bool is_stalled = node_.records.stalled();
  stalled_ticks_ = is_stalled ? stalled_ticks_ : 0;
  return is_stalled;
}

/// Counted in ticks, so that a pause of the process is no stall.
Duration ConditionMonitor::engine_stall() const {
  return (std::max({probe_ticks_, stalled_ticks_, 1}) - 1) * config_.mesh.silence_limit;
}

/// If all engines hang, a peer may notice that only at its next flush.
Duration ConditionMonitor::stall_limit() const {
  return std::max(config_.engine_flush_interval, 5 * config_.mesh.silence_limit) + config_.mesh.silence_limit;
}

bool ConditionMonitor::is_engine_behind(const NodeCondition& peer) const {
  const bool has_working_disk = peer.write_latency < config_.mesh.silence_limit;  // its engine may merely be idle
  return has_working_disk && engine_stall() >= stall_limit() + kSlowDiskFactor * peer.engine_stall;
}

/// True if even this node's nearest peer is much further away than two other nodes are from each other.
bool ConditionMonitor::responds_slowly() const {
  const Duration limit = std::max(config_.mesh.silence_limit / 12, kMinLatencyGain);
  const peer::Gossip own = node_.mesh->own_gossip();
  Duration nearest = Duration::max();
  for (const peer::LinkSummary& link : own.links) {
    nearest = std::min(nearest, round_trip(own, config_.mesh.self, link.node).value_or(link.round_trip));
  }
  if (nearest < limit) {
    return false;
  }
  return std::ranges::any_of(own.links, [&](const peer::LinkSummary& one) {
    return std::ranges::any_of(own.links, [&](const peer::LinkSummary& other) {
      const std::optional<Duration> between =
          one.node < other.node ? round_trip(own, one.node, other.node) : std::nullopt;
      return between && is_much_faster(*between, nearest);
    });
  });
}

void ConditionMonitor::set_leader_state(MovePause pause, std::vector<ChosenLeader> chosen_leaders) {
  if (pause != own_.move_pause || chosen_leaders != own_.chosen_leaders) {
    own_.move_pause = pause;
    own_.chosen_leaders = std::move(chosen_leaders);
    publish(/*is_urgent=*/true);
  }
}

void ConditionMonitor::note_move(MoveReason reason, std::uint32_t penalty) {
  std::uint32_t& own = own_.move_penalties[std::to_underlying(reason)];
  own = std::max(own, std::min(penalty, kMaxPenalty));
  publish(/*is_urgent=*/true);
}

void ConditionMonitor::publish(bool is_urgent) {
  if (node_.mesh != nullptr) {
    node_.mesh->set_condition(encode_condition(own_), is_urgent);
  }
}

// ---- the nodes ----------------------------------------------------------------------------------------------

void ConditionMonitor::on_gossip(NodeId peer) {
  if (std::optional<NodeCondition> condition = decode_condition(node_.mesh->gossip_of(peer)->condition)) {
    NodeCondition& known = peers_[peer];
    if (condition->write_stall > known.write_stall) {
      node_.log.probe_disk();  // the peer compares its disk with ours, which may have stalled unnoticed
    }
    known = std::move(*condition);
    update_pressure();
  }
}

void ConditionMonitor::on_peer_down(NodeId peer) {
  peers_.erase(peer);
  update_pressure();
}

const NodeCondition* ConditionMonitor::find(NodeId node) const {
  const auto found = peers_.find(node);
  if (node == config_.mesh.self) {
    return &own_;
  }
  if (found == peers_.end()) {
    return nullptr;
  }
  return &found->second;
}

HeadroomMeter::Situation ConditionMonitor::situation() const {
  return {.rank = static_cast<std::size_t>(std::distance(peers_.begin(), peers_.lower_bound(config_.mesh.self))),
          .members = peers_.size() + 1,
          .lacks_space = own_.pressure() != Pressure::none || !is_space_ample(own_.disk)};
}

std::int64_t ConditionMonitor::ticks_linked_to(NodeId node) const {
  const Instant now = node_.clock.now();
  return (now - node_.mesh->up_since(node).value_or(now)) / config_.mesh.silence_limit;
}

std::uint32_t ConditionMonitor::move_penalty(MoveReason reason) const {
  std::uint32_t highest = own_.move_penalties[std::to_underlying(reason)];
  for (const auto& [peer, condition] : peers_) {
    highest = std::max(highest, condition.move_penalties[std::to_underlying(reason)]);
  }
  return highest;
}

bool ConditionMonitor::is_reachable_only_for_others(NodeId node) const {
  return node != config_.mesh.self && node_.mesh != nullptr && !node_.mesh->is_up(node) &&
         std::ranges::any_of(peers_, [&](const auto& peer) {
           const peer::Gossip* const gossip = node_.mesh->gossip_of(peer.first);
           return gossip != nullptr && gossip->find(node) != nullptr;
         });
}

/// Takes the longer of the times that the two ends report, because only one of them may notice a starved process.
std::optional<Duration> ConditionMonitor::round_trip(const peer::Gossip& own, NodeId from, NodeId to) const {
  std::optional<Duration> longer;
  for (const auto& [one, other] : {std::pair(from, to), std::pair(to, from)}) {
    if (const peer::Gossip* const gossip = one == config_.mesh.self ? &own : node_.mesh->gossip_of(one)) {
      const peer::LinkSummary* const link = gossip->find(other);
      if (link == nullptr) {
        return std::nullopt;
      }
      longer = std::max(longer.value_or(Duration()), link->round_trip);
    }
  }
  return longer;
}

// ---- disk space, inodes and memory --------------------------------------------------------------------------

void ConditionMonitor::update_pressure() {
  std::uint64_t reserve_bytes = own_.pressure() == Pressure::none ? UINT64_MAX : own_.disk.reserve_bytes;
  min_free_bytes_ = own_.disk.reserve_bytes == 0 ? UINT64_MAX : own_.disk.free_bytes;
  for (const auto& [peer, condition] : peers_) {
    if (const DiskState& disk = condition.disk; disk.reserve_bytes != 0) {  // an exhausted peer protects itself
      min_free_bytes_ = std::min(min_free_bytes_, std::max(disk.free_bytes, disk.reserve_bytes / 3));
    }
    if (condition.pressure() != Pressure::none) {
      reserve_bytes = std::min(reserve_bytes, condition.disk.reserve_bytes);
    }
  }
  has_pressure_ = reserve_bytes != UINT64_MAX;
  // A node without a reserve has pressure only for lack of memory.
  const std::uint64_t ration_bytes =
      reserve_bytes == 0 ? kRationWithoutReserveBytes : reserve_bytes / kPartsOfTheReserve;
  admission_.update(has_pressure_ ? std::optional(ration_bytes) : std::nullopt, data_memory_);
  own_.drops_data = admission_.drops_data() || (own_.drops_data && has_hung_engine());
}

const NodeCondition* ConditionMonitor::find_or_assume(NodeId node) const {
  static const NodeCondition kHealthy;
  if (const NodeCondition* const condition = find(node)) {
    return condition;
  }
  return node_.mesh != nullptr && node_.mesh->is_up(node) ? &kHealthy : nullptr;
}

Admitted ConditionMonitor::admit_write(const WriteAdmission::Group& group, WriteKind kind, std::uint64_t bytes) {
  const Admitted admitted = admission_.admit_write(group, kind, bytes);
  if (!admitted) {
    node_.traces.trace({"group.write_refused_for_space", group.id.value(), bytes});
  }
  return admitted;
}

bool ConditionMonitor::admit_data(const WriteAdmission::Group& group, std::size_t bytes, bool is_snapshot) {
  // Entries would pile up before a hung engine. One that only waits for a long compaction still has room.
  const auto works = [this](NodeId voter) { return peers_.contains(voter) && is_engine_behind(peers_.at(voter)); };
  const bool is_engine_stuck = has_hung_engine() && !node_.records.accepts_small_writes();
  const consensus::Membership& members = group.members;
  if (is_engine_stuck && config_.mesh.quorum_sizes.are_majorities() &&
      quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, works)) {
    own_.drops_data = true;
    return false;
  }
  if (admission_.admit_data(
          group, {.bytes = bytes, .is_snapshot = is_snapshot, .unsynced_bytes = node_.log.unsynced_bytes()})) {
    return true;
  }
  own_.drops_data = true;
  node_.traces.trace({"group.data_dropped_for_space", group.id.value(), bytes});
  return false;
}

bool ConditionMonitor::is_clear_of_reserve() const {
  const DiskState& disk = own_.disk;
  return !is_below_reserve() && disk.free_bytes > disk.reserve_bytes + disk.reserve_bytes / kPartsOfTheReserve;
}

}  // namespace quorate::group
