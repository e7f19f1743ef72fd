// The implementation of host.h. It connects the host's parts (README.md), adds and removes groups, and stops all
// replicas when the log or the engine fails.
//
// Invariant: on_stopped is called at most once.
// Destroy a host only when the loop runs none of its callbacks.

#include "group/host/host.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "group/apply_time_budget.h"
#include "group/concurrency_limit.h"
#include "group/engine_writer.h"
#include "group/host/defragmenter.h"
#include "group/host/group_recovery.h"
#include "group/host/group_removals.h"
#include "group/host/history_guard.h"
#include "group/host/hosted_groups.h"
#include "group/host/leader_mover.h"
#include "group/host/member_links.h"
#include "group/host/message_router.h"
#include "group/quorum_recovery.h"
#include "group/range_groups.h"
#include "group/repair/scrubber.h"
#include "group/transfer_pacer.h"

namespace quorate::group {
namespace {

ReplicaLimits limits_of(const HostConfig& config) {
  ReplicaLimits limits;
  limits.max_uncommitted_bytes = config.max_uncommitted_bytes;
  limits.uncommitted_share_bytes = config.max_uncommitted_bytes;
  // Even a follower that keeps up may have this many bytes in flight, so a smaller lag must not throttle writes.
  limits.throttle.near_bytes = config.max_uncommitted_bytes + config.max_uncommitted_bytes / 2;
  limits.throttle.snapshot_bytes = config.log_catch_up_bytes / 2;
  // A message with its entries must fit into one frame of the links, so leave room for the rest of the message.
  limits.max_attached_bytes = std::min(limits.max_attached_bytes, config.mesh.max_frame_bytes / 4);
  limits.slice_work = config.apply_slice_work;
  limits.retention = {.max_absence = config.log_retention,
                      .min_snapshot_cost_bytes = config.log_tail_bytes,
                      .absent_follower_entries = config.log_tail_entries};
  limits.snapshots = config.snapshots;
  if (config.max_data_memory_bytes != 0) {
    limits.snapshots.max_data_memory_bytes = config.max_data_memory_bytes;
  }
  limits.snapshots.chunk_bytes = std::min(limits.snapshots.chunk_bytes, config.mesh.max_frame_bytes / 4);
  return limits;
}

EngineWriterConfig writer_config_of(const HostConfig& config) {
  return {.write_interval = config.engine_write_interval,
          .flush_interval = config.engine_flush_interval,
          .flush_after_log_bytes = 4 * config.log.segment_bytes};
}

class HostImpl final : public Host, private ReplicaOwner, private wal::LogEvents {
 public:
  HostImpl(HostConfig config, Environment environment, HostEvents& events, std::unique_ptr<wal::Log> log,
           std::unique_ptr<peer::KnownIncarnations> incarnations, wal::Recovery recovery,
           std::optional<QuorumRecovery> quorum_recovery);
  ~HostImpl() override { log_->set_events(nullptr); }

  Status add_group(GroupConfig config, StateMachine& state_machine, GroupEvents& events) override;
  Status add_cells(GroupConfig config, CellStateMachine& state_machine, CellEvents& events) override;
  Status remove_group(GroupId group, Callback<> removed) override { return leave(group, {removed, false}); }
  Status retire_group(GroupId group, Callback<> removed) override { return leave(group, {removed, true}); }
  [[nodiscard]] std::vector<GroupId> retired_groups() const override {
    return {logged().retired().begin(), logged().retired().end()};
  }
  [[nodiscard]] std::vector<GroupId> groups() const override { return groups_.ids(); }
  [[nodiscard]] bool has_group(GroupId group) const override { return groups_.find(group) != nullptr; }
  [[nodiscard]] Version known_cluster_version() const override { return node_.cluster_version; }
  Status start() override;
  void quarantine(peer::Divergence divergence) override;
  [[nodiscard]] HistoryStatus history() const override { return history_.status(); }
  Replica& replica(GroupId group) override;
  CellReplica& cells(GroupId group) override;
  void learn_member_urls(std::span<const consensus::MemberUrls> member_urls) override {
    members_.learn_stored(member_urls);
  }

  [[nodiscard]] std::vector<GroupId> absent_groups() const override {
    return {logged().absent().begin(), logged().absent().end()};
  }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return members_.urls(); }
  [[nodiscard]] consensus::CoreStatus status(GroupId group) const override {
    return hosted(group).runtime->core().status();
  }
  [[nodiscard]] const PutLatencyStages& put_stages(GroupId group) const override {
    return hosted(group).replica->put_stages();
  }
  [[nodiscard]] std::vector<peer::LinkStatus> links() const override {
    return node_.mesh == nullptr ? std::vector<peer::LinkStatus>{} : node_.mesh->links();
  }
  [[nodiscard]] bool has_known_incarnation(NodeId member) const override {
    return incarnations_->find(member) != nullptr;
  }
  [[nodiscard]] const ConditionMonitor& conditions() const override { return conditions_; }
  void lend_data_memory(std::uint64_t bytes) override { conditions_.set_lent_memory(bytes); }
  void defragment(std::function<void(const Status&)> done) override { defragmenter_.start(std::move(done)); }
  [[nodiscard]] const wal::LogStats& log_stats() const override { return log_->stats(); }
  [[nodiscard]] const Histogram& flush_times() const override { return engine_.flush_times(); }
  [[nodiscard]] const wal::Recovery& recovery() const override { return logged().found(); }
  [[nodiscard]] bool found_damaged_records() const override {
    return found_damaged_records_ || recovery_.found_damaged_records();
  }
  [[nodiscard]] std::size_t groups_in_repair() const override { return recovery_.groups_in_repair(); }

 private:
  struct Leaving {
    Callback<> removed;
    bool leaves_tombstone = false;
  };

  // ReplicaOwner
  void on_applied(ReplicaImpl& replica) override {
    engine_.on_applied(replica);
    if (log_->stats().groups_with_entries != groups_with_entries_) {
      share_limits();
    }
  }
  void on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change) override {
    members_.on_configuration_changed(group, change);
  }
  bool on_snapshot_offered(GroupId group, EntryId id) override {
    return recovery_.payload_repair().on_snapshot_offered(group, id);
  }
  bool replace_payloads(GroupId group, const consensus::SnapshotReceived& snapshot, Buffer base) override {
    return recovery_.payload_repair().replace_payloads(group, snapshot, std::move(base));
  }
  void on_fatal(const Error& reason) override;
  void stop_replicas() override;
  void on_fork(NodeId peer, const peer::Divergence& fork) override { history_.on_fork(peer, fork); }
  [[nodiscard]] bool has_backpressure(std::uint64_t bytes) const override {
    // A compaction may take many seconds. A bulk writer must not stop sessions and locks for that long.
    constexpr std::uint64_t kSmallWriteBytes = 4096;
    const bool waits_for_engine =
        node_.conditions->poll_engine_stalled() && (bytes > kSmallWriteBytes || !node_.records.accepts_small_writes());
    return groups_.is_stopped() || waits_for_engine || log_->unsynced_bytes() > config_.max_unsynced_bytes;
  }
  [[nodiscard]] LogUsage log_usage() const override;
  [[nodiscard]] Duration absence_of(NodeId node) const override { return router_.absence_of(node); }
  void hold_log(GroupId group, const BackupProgress& progress) override;
  [[nodiscard]] std::vector<LogHold> poll_backup_holds(GroupId group) override;
  [[nodiscard]] std::uint64_t data_memory_bytes() const override { return groups_.memory_bytes(); }
  void on_leader_chosen(GroupId group, NodeId node) override { leaders_.on_leader_chosen(group, node); }

  // wal::LogEvents
  void on_durable(GroupId group, WriteSeq write_seq) override;
  void on_log_failed(const Error& error) override;

  [[nodiscard]] const LoggedGroups& logged() const { return recovery_.logged(); }
  [[nodiscard]] const HostedGroups::Hosted& hosted(GroupId group) const;
  /// Checks that the group may be added, and recovers it. `state_machine` is null for a group without a log.
  [[nodiscard]] Result<ReplicaStart> recover(const GroupConfig& config, StateMachine* state_machine);
  void add(GroupId group, HostedGroups::Hosted hosted);
  [[nodiscard]] bool may_purge_log() const {
    return !groups_.is_stopped() && !conditions_.has_low_log_space() && !conditions_.is_below_reserve();
  }
  void share_limits();
  void save_backup_holds();
  void on_tick(std::uint64_t);
  void measure_data_memory();
  [[nodiscard]] Status leave(GroupId group, Leaving how);
  void stop_leaving(std::uint64_t number);
  void on_flushed_for_removal(std::uint64_t number, Status) { stop_leaving(number); }
  /// Starts deleting the group's data. `replica` must be stopped, or null if the group has none. If the removal leaves
  /// a tombstone, `loss` is recorded in it.
  void begin_removal(GroupId group, std::unique_ptr<CoreDriver> replica, const consensus::Loss& loss);
  void on_engine_failed(std::uint64_t, const Error& reason);
  void on_damage_found(std::uint64_t, const Scrubber::Damage& damage);

  const HostConfig config_;
  const std::optional<QuorumRecovery> quorum_recovery_;
  env::Transport& transport_;
  HostEvents& events_;
  std::unique_ptr<wal::Log> log_;
  ReplicaLimits limits_;
  ReplicaLimits shared_limits_;  ///< for the ranges
  std::size_t sharing_groups_ = 0;
  std::uint64_t groups_with_entries_ = 0;  ///< the value of LogStats::groups_with_entries at the last share_limits()
  HeadroomMeter meter_;
  TransferPacer pacer_;
  ApplyTimeBudget slices_;
  SnapshotSlots sending_slots_;
  SnapshotSlots receiving_slots_;
  HostContext node_;
  EngineWriter engine_;
  Scrubber scrubber_;
  GroupRemovals removals_;
  HostedGroups groups_;
  MemberLinks members_;
  std::unique_ptr<peer::KnownIncarnations> incarnations_;
  BackupHolds backup_holds_{incarnations_->own().backup_holds, node_.clock.now()};
  HistoryGuard history_;
  MessageRouter router_;
  GroupRecovery recovery_;
  ConditionMonitor conditions_;
  LeaderMover leaders_{config_, node_, groups_, conditions_, events_};
  Defragmenter defragmenter_{node_.records, engine_, *log_, [this] { return may_purge_log(); }};
  env::Timer tick_timer_{node_.loop, Callback<>::to<&HostImpl::on_tick>(this)};
  std::uint64_t noted_log_bytes_ = 0;   ///< LogStats::bytes_written, as far as `conditions_` knows it
  std::map<GroupId, Leaving> leaving_;  ///< groups whose removal is requested but has not begun
  bool has_failed_ = false;
  bool found_damaged_records_ = false;  ///< damaged records have stopped this host
};

HostImpl::HostImpl(HostConfig config, Environment environment, HostEvents& events, std::unique_ptr<wal::Log> log,
                   std::unique_ptr<peer::KnownIncarnations> incarnations, wal::Recovery recovery,
                   std::optional<QuorumRecovery> quorum_recovery)
    : config_(std::move(config)),
      quorum_recovery_(std::move(quorum_recovery)),
      transport_(environment.transport),
      events_(events),
      log_(std::move(log)),
      limits_(limits_of(config_)),
      shared_limits_(limits_),
      meter_(environment.clock, environment.loop, environment.records),
      pacer_(environment.clock, meter_, config_.snapshots.pacing, config_.snapshot_bytes_per_second),
      slices_(limits_.slice_time, environment.clock, environment.loop),
      sending_slots_(config_.snapshots.at_once, environment.clock, environment.loop),
      receiving_slots_(config_.snapshots.at_once, environment.clock, environment.loop),
      node_{.clock = environment.clock,
            .loop = environment.loop,
            .entropy = environment.entropy,
            .traces = environment.traces,
            .log = *log_,
            .records = environment.records,
            .meter = meter_,
            .pacer = pacer_,
            .owner = *this,
            .compressor = environment.compressor,
            .version = config_.mesh.version,
            .engine = &engine_,
            .slices = &slices_,
            .sending_slots = &sending_slots_,
            .receiving_slots = &receiving_slots_},
      engine_(writer_config_of(config_), environment.clock, environment.loop, environment.records, *log_,
              environment.traces, Callback<const Error&>::to<&HostImpl::on_engine_failed>(this)),
      scrubber_(config_.scrub_interval, environment.clock, environment.loop, *log_, environment.records,
                environment.traces, Callback<const Scrubber::Damage&>::to<&HostImpl::on_damage_found>(this)),
      removals_(node_),
      members_(config_, node_, groups_, events),
      incarnations_(std::move(incarnations)),
      history_(config_, node_, groups_, *incarnations_, events,
               [this] { return logged().absent().empty() && groups_in_repair() == 0 && events_.has_all_groups(); }),
      router_(*incarnations_, history_, node_, groups_, members_, events),
      recovery_(config_, std::move(recovery), node_, groups_, removals_, members_, router_, events),
      conditions_(config_, node_, environment.files) {
  node_.conditions = &conditions_;
  node_.quorum_recovery = quorum_recovery_ ? &*quorum_recovery_ : nullptr;
  log_->set_events(this);
  if (const auto before_rejoin = consensus::decode_configuration(incarnations_->own().member_urls)) {
    members_.learn_stored(before_rejoin->member_urls);
  }
}

Status HostImpl::start() {
  QUORATE_ASSERT(node_.mesh == nullptr, "a host starts once");
  QUORATE_TRY(recovery_.check_tombstones());
  QUORATE_TRY(history_.start());
  const peer::MeshConfig mesh = members_.prepare_mesh();
  if (mesh.peers.empty() && incarnations_->empty()) {  // a damaged log alone may have forgotten the other members
    QUORATE_TRY(recovery_.check_may_start_alone());
  }
  QUORATE_TRY(router_.start(mesh, transport_, recovery_.payload_repair()));
  if (history_.is_quarantined()) {
    return {};
  }
  recovery_.start_all(/*is_alone=*/mesh.peers.empty());
  scrubber_.start();
  recovery_.resume_removals();
  if (mesh.gossips) {
    on_tick(0);
  }
  return {};
}

void HostImpl::on_tick(std::uint64_t) {
  if (!groups_.is_stopped()) {
    tick_timer_.arm(node_.clock.now() + config_.mesh.silence_limit);
    measure_data_memory();
    conditions_.tick(events_.report_progress());
    meter_.tick(conditions_.situation());
    leaders_.tick();
  }
}

void HostImpl::measure_data_memory() {
  if (config_.max_data_memory_bytes != 0 || conditions_.has_pressure()) {
    conditions_.note_data_memory(groups_.memory_bytes());
  }
}

const HostedGroups::Hosted& HostImpl::hosted(GroupId group) const {
  const HostedGroups::Hosted* found = groups_.find(group);
  QUORATE_ASSERT(found != nullptr, "the group was added", group);
  return *found;
}

Replica& HostImpl::replica(GroupId group) {
  ReplicaImpl* found = hosted(group).replica;
  QUORATE_ASSERT(found != nullptr, "the group has a log", group);
  return *found;
}

CellReplica& HostImpl::cells(GroupId group) {
  CellReplicaImpl* found = hosted(group).cells;
  QUORATE_ASSERT(found != nullptr, "the group has no log", group);
  return *found;
}

// ---- groups that are added and removed ----------------------------------------------------------------------

Result<ReplicaStart> HostImpl::recover(const GroupConfig& config, StateMachine* state_machine) {
  QUORATE_ASSERT(!config.group.is_none() && config.core.self == config_.mesh.self, "a group's node is this node",
                 config.group, config.core.self, config_.mesh.self);
  const std::string name = "group " + std::to_string(config.group.value());
  if (leaving_.contains(config.group) || removals_.contains(config.group)) {
    return fail(ErrorCode::busy, name + " is being removed: add it after the removal has finished");
  }
  if (groups_.find(config.group) != nullptr) {
    return fail(ErrorCode::already_exists, name + " was added twice");
  }
  return recovery_.recover(config, state_machine);
}

Status HostImpl::add_group(GroupConfig config, StateMachine& state_machine, GroupEvents& events) {
  QUORATE_ASSERT(config.factory.keeps_log(), "cells are added by add_cells()", config.group);
  Result<ReplicaStart> start = recover(config, &state_machine);
  if (!start) {
    return std::unexpected<Error>(std::move(start).error());
  }
  const LogIndex applied = start->applied;
  const ReplicaLimits& limits = is_range(config.group) ? shared_limits_ : limits_;
  auto replica = std::make_unique<ReplicaImpl>(std::move(*start), node_, limits, state_machine, events);
  engine_.add(*replica, applied, /*may_park=*/is_range(config.group) || config.core.may_quiesce);
  add(config.group, {.replica = replica.get(), .runtime = std::move(replica)});
  return {};
}

Status HostImpl::add_cells(GroupConfig config, CellStateMachine& state_machine, CellEvents& events) {
  QUORATE_ASSERT(!config.factory.keeps_log(), "a group with a log is added by add_group()", config.group);
  Result<ReplicaStart> start = recover(config, nullptr);
  if (!start) {
    return std::unexpected<Error>(std::move(start).error());
  }
  auto cells = std::make_unique<CellReplicaImpl>(std::move(*start), node_, state_machine, events);
  add(config.group, {.cells = cells.get(), .runtime = std::move(cells)});
  return {};
}

void HostImpl::add(GroupId group, HostedGroups::Hosted hosted) {
  history_.on_replica_added(*hosted.runtime);
  groups_.add(group, std::move(hosted));
  sharing_groups_ += is_range(group) ? 1U : 0U;
  share_limits();
  if (node_.mesh != nullptr) {
    node_.loop.defer(Callback<>::to<&GroupRecovery::start_added>(&recovery_, group.value()));
  }
}

/// Divides the node's limits among the groups. Groups that share limits get the same budget as all others together.
/// They take no share while they have no log entries, as most idle ones do.
void HostImpl::share_limits() {
  const auto share = [this](ReplicaLimits& limits, std::uint64_t groups) {
    const std::uint64_t count = std::max<std::uint64_t>(groups, 1);
    limits.uncommitted_share_bytes = static_cast<std::size_t>(config_.max_uncommitted_bytes / count);
    limits.retention.tail_bytes = config_.log_tail_bytes / count;
    limits.retention.share = {config_.log_catch_up_entries / count, config_.log_catch_up_bytes / count};
  };
  groups_with_entries_ = log_->stats().groups_with_entries;
  share(limits_, groups_.all().size() - sharing_groups_);
  share(shared_limits_, groups_with_entries_);
}

/// Requests the removal of a group. The caller may be the group's own service, so the removal begins only in the next
/// loop iteration.
Status HostImpl::leave(GroupId group, Leaving how) {
  const std::string name = "group " + std::to_string(group.value());
  if (leaving_.contains(group) || removals_.contains(group)) {
    return fail(ErrorCode::busy, name + " is already being removed");
  }
  const HostedGroups::Hosted* found = groups_.find(group);
  if (found == nullptr && !logged().absent().contains(group) && !logged().retired().contains(group)) {
    return fail(ErrorCode::not_found, "this node has no " + name);
  }
  if (found != nullptr && found->replica == nullptr && how.leaves_tombstone) {
    return fail(ErrorCode::invalid, name + " has no log, so it cannot leave a tombstone");
  }
  leaving_.emplace(group, how);
  node_.loop.defer(Callback<>::to<&HostImpl::stop_leaving>(this, group.value()));
  return {};
}

void HostImpl::stop_leaving(std::uint64_t number) {
  const GroupId group(number);
  if (groups_.is_stopped()) {
    return;
  }
  const HostedGroups::Hosted* found = groups_.find(group);
  if (found == nullptr) {
    begin_removal(group, nullptr, recovery_.loss_of_absent(group));
    return;
  }
  if (found->replica != nullptr && found->replica->awaits_persisted_commit()) {
    node_.traces.trace({"group.removal_waits", number});
    engine_.flush_soon(Callback<Status>::to<&HostImpl::on_flushed_for_removal>(this, number));
    return;
  }
  found->runtime->drop_requests();
  found->runtime->stop();
  if (groups_.is_stopped()) {
    return;
  }
  router_.announce_change(group);
  HostedGroups::Hosted hosted = groups_.take(group);
  consensus::Loss loss;
  if (hosted.replica != nullptr) {
    engine_.remove(*hosted.replica);
    loss = hosted.replica->loss_without_entries();
  }
  recovery_.cancel_repair(group);
  members_.remove_group(group);
  sharing_groups_ -= is_range(group) ? 1U : 0U;
  share_limits();
  begin_removal(group, std::move(hosted.runtime), loss);
}

void HostImpl::begin_removal(GroupId group, std::unique_ptr<CoreDriver> replica, const consensus::Loss& loss) {
  const Leaving how = leaving_.extract(group).mapped();
  const Generation last = replica == nullptr ? recovery_.last_generation_of_absent(group) : replica->last_generation();
  if (!how.leaves_tombstone) {
    recovery_.logged().note_removed(group);
    removals_.begin(group, std::move(replica), last.next(), how.removed);
    return;
  }
  Tombstone tombstone = make_tombstone(group, log_->state_of(group), loss, last.next());
  recovery_.logged().note_tombstone(std::move(tombstone.logged));
  removals_.retire(group, std::move(replica), std::move(tombstone.frame), how.removed);
}

// ---- log and engine ---------------------------------------------------------------------------------------

LogUsage HostImpl::log_usage() const {
  const wal::LogStats& stats = log_->stats();
  return {.is_full = stats.live_segments * config_.log.segment_bytes >= config_.log_catch_up_bytes ||
                     stats.live_records >= config_.log_catch_up_entries,
          .has_low_space = conditions_.has_low_log_space()};
}

void HostImpl::hold_log(GroupId group, const BackupProgress& progress) {
  backup_holds_.note(group, progress, node_.clock.now());
  save_backup_holds();
}

std::vector<LogHold> HostImpl::poll_backup_holds(GroupId group) {
  if (backup_holds_.expire(node_.clock.now(), config_.log_retention)) {
    save_backup_holds();
  }
  return backup_holds_.of(group, node_.clock.now());
}

void HostImpl::save_backup_holds() {
  const std::string holds = backup_holds_.encode();
  if (std::exchange(incarnations_->own().backup_holds, holds) != holds) {
    incarnations_->save(NodeId());
  }
}

void HostImpl::on_durable(GroupId group, WriteSeq write_seq) {
  if (groups_.is_stopped()) {
    return;
  }
  history_.on_log_written();
  const std::uint64_t log_bytes = log_->stats().bytes_written;
  measure_data_memory();
  conditions_.note_written(log_bytes - std::exchange(noted_log_bytes_, log_bytes));
  if (const HostedGroups::Hosted* found = groups_.find(group)) {
    found->runtime->on_durable(write_seq);
  } else {
    removals_.on_durable(group);
  }
}

void HostImpl::on_log_failed(const Error& error) {
  on_fatal({error.code, "the write-ahead log failed, so this node stops; nothing it acknowledged is lost. " +
                            error.text + ". Check the disk, then start the node again."});
}

void HostImpl::on_engine_failed(std::uint64_t, const Error& reason) {
  found_damaged_records_ = reason.code == ErrorCode::corrupt;
  on_fatal({reason.code,
            "the record store failed, so this node stops; the write-ahead log has everything it "
            "acknowledged. " +
                reason.text + ". Check the disk, then start the node again."});
}

void HostImpl::on_damage_found(std::uint64_t, const Scrubber::Damage& damage) {
  found_damaged_records_ = damage.in_records;
  on_fatal(damage.reason);
}

void HostImpl::quarantine(peer::Divergence divergence) {
  if (!groups_.is_stopped()) {
    stop_replicas();
    history_.quarantine(divergence);
  }
}

void HostImpl::stop_replicas() {
  scrubber_.stop();
  recovery_.payload_repair().stop();
  engine_.stop();
  removals_.stop();
  groups_.stop();
}

void HostImpl::on_fatal(const Error& reason) {
  if (std::exchange(has_failed_, true)) {
    return;
  }
  stop_replicas();
  node_.traces.trace({"group.host_stopped"});
  const Error copy = reason;  // NOLINT(performance-*): the calls below may destroy the original
  events_.on_stopped(copy);
}

}  // namespace

Result<std::unique_ptr<Host>> Host::open(HostConfig config, Environment environment, HostEvents& events) {
  if (config.mesh.self.is_none() || config.mesh.instance.incarnation.is_none()) {
    return fail(ErrorCode::invalid, "a node needs an id and an incarnation, neither of them 0");
  }
  Result<std::optional<QuorumRecovery>> quorum_recovery = read_quorum_recovery(environment.files, config.mesh.cluster);
  QUORATE_TRY(quorum_recovery);
  if (*quorum_recovery && (*quorum_recovery)->cluster != config.mesh.cluster) {
    quorum_recovery->reset();
  } else if (*quorum_recovery && !(*quorum_recovery)->is_frozen()) {  // until then, a lost node can still take part
    config.mesh.lost = (*quorum_recovery)->lost;
  }
  fit_to_disk(config, environment.files.space(config.log_directory));
  config.log.recovered_kind = static_cast<std::uint8_t>(consensus::EntryKind::configuration);
  wal::Recovery recovery;
  Result<std::unique_ptr<wal::Log>> log =
      wal::Log::open(environment.files, environment.loop, environment.clock, environment.entropy, config.log_directory,
                     config.log, recovery);
  if (!log) {
    return std::unexpected<Error>(std::move(log).error());
  }
  Result<std::unique_ptr<peer::KnownIncarnations>> incarnations =
      peer::KnownIncarnations::open(environment.files, config.known_incarnations_file);
  if (!incarnations) {
    return std::unexpected<Error>(std::move(incarnations).error());
  }
  QUORATE_TRY(HistoryGuard::record_start(config, **log, recovery, **incarnations));
  return std::make_unique<HostImpl>(std::move(config), environment, events, std::move(*log), std::move(*incarnations),
                                    std::move(recovery), std::move(*quorum_recovery));
}

Incarnation Host::incarnation_for(const HostConfig& config, env::FileSystem& files) {
  if (files.open(config.known_incarnations_file, env::OpenMode::existing)) {
    if (const auto disk = peer::KnownIncarnations::open(files, config.known_incarnations_file)) {
      return (*disk)->own().incarnation_of(config.mesh.instance);
    }
  }
  return config.mesh.instance.incarnation;  // the disk is new, or open() reports the error
}

Status Host::end_quarantine(env::FileSystem& files) {
  const auto disk = peer::KnownIncarnations::open(files, HostConfig().known_incarnations_file);
  QUORATE_TRY(disk);
  (*disk)->own().quarantine.reset();
  (*disk)->own().may_lack_groups = true;
  return (*disk)->save_now();
}

}  // namespace quorate::group
