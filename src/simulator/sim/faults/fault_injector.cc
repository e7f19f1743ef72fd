#include "simulator/sim/faults/fault_injector.h"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::sim {
namespace {

constexpr std::uint64_t kMaxDurationMs = 600'000;
constexpr int kElectionTimeoutsOfALongFault = 12;

/// The percentage of runs in which a fault may occur.
std::uint64_t percent_of(Fault fault) {
  switch (fault) {
    case Fault::crash:
    case Fault::power_loss: return 100;
    case Fault::slow_engine: return 40;
    // Membership changes are rare because a shrunken group acknowledges few writes. Backups are rare because checking
    // one needs a second run.
    case Fault::change_membership:
    case Fault::take_backup:
    case Fault::lost_directory:
    case Fault::old_copy:
    case Fault::failing_disk:
    case Fault::low_disk_space:
    case Fault::lasting_fault:
    case Fault::full_disk: return 25;
    case Fault::dead_disk: return 10;
    case Fault::bad_sector:
    case Fault::slow_link:
    case Fault::dropout: return 20;
    case Fault::black_hole:  // these two are rare because no write is acknowledged while they last
    case Fault::hanging_disk: return 15;
    default: break;
  }
  if (damages(fault)) {
    return 20;
  }
  return is_ambient(fault) ? 13 : 45;
}

FaultSet faults_that(bool (*is)(Fault)) {
  FaultSet faults;
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    faults[i] = is(static_cast<Fault>(i));
  }
  return faults;
}

}  // namespace

void FaultOptions::exclude(bool (*is_excluded)(Fault)) { excluded |= faults_that(is_excluded); }
void FaultOptions::require(bool (*is_required)(Fault)) { required |= faults_that(is_required); }

FaultInjector::FaultInjector(Cluster& cluster, FaultOptions options, Random random)
    : cluster_(cluster), options_(std::move(options)), random_(random) {
  cluster.is_expected_stop = [this](Server& server, const Error& reason) { return on_stopped(server, reason); };
  cluster.on_critical_step = [this](const Server& server) { on_critical_step(server); };
  cluster.result().possible_faults |= ~options_.excluded;
}

// ---- choosing faults ------------------------------------------------------------------------------------

void FaultInjector::start(Duration time) {
  until_ = cluster_.now() + time;
  cluster_.schedule(time, Callback<>::to<&FaultInjector::heal>(this));
  if (!options_.schedule) {
    draw_mix();
    cluster_.schedule(up_to(options_.interval), Callback<>::to<&FaultInjector::next>(this));
    return;
  }
  for (std::size_t i = 0; i < options_.schedule->size(); ++i) {
    const FaultEvent& event = (*options_.schedule)[i];
    if (options_.excluded[std::to_underlying(event.fault)]) {
      continue;
    }
    if (is_ambient(event.fault)) {
      start_ambient(event);
    } else {
      cluster_.queue().schedule(Instant(event.at), Owner{}, Callback<>::to<&FaultInjector::inject_scheduled>(this, i));
    }
  }
}

void FaultInjector::draw_mix() {
  enabled_.push_back(Fault::crash);  // it has twice the weight of the others
  for (std::size_t i = 0; i < kFaultCount; ++i) {
    const auto fault = static_cast<Fault>(i);
    if (options_.excluded[i] || !(options_.required[i] || random_of(fault).chance(percent_of(fault), 100))) {
      continue;
    }
    if (is_ambient(fault)) {
      start_ambient({.at = {}, .fault = fault, .node = 0, .details = {}});
    } else {
      enabled_.push_back(fault);
    }
  }
  if (!options_.keeps_majority) {
    enabled_.push_back(Fault::power_loss);  // these runs have few faults
  }
}

void FaultInjector::next(std::uint64_t) {
  if (!is_active()) {
    return;
  }
  const Fault fault = enabled_[random_.between(0, enabled_.size() - 1)];
  const Server& victim = draw_victim(fault == Fault::isolate_leader || random_.chance(1, 2));
  const bool hits_all = fault == Fault::crash_all || fault == Fault::power_loss_all;
  if (!hits_all || !options_.keeps_majority || random_.chance(1, 3)) {
    inject({.at = cluster_.now().time_since_epoch(), .fault = fault, .node = victim.number(), .details = {}});
  }
  cluster_.schedule(options_.interval / 2 + up_to(options_.interval), Callback<>::to<&FaultInjector::next>(this));
}

/// With `prefers_leader`, picks the leader of a random group if there is one, because that finds the most bugs.
Server& FaultInjector::draw_victim(bool prefers_leader) {
  if (const Server* member = prefers_leader ? cluster_.any(random_, &Server::is_member) : nullptr) {
    const std::vector<GroupId> groups = member->host().groups();
    if (Server* const leader = cluster_.leader_of(groups[random_.between(0, groups.size() - 1)])) {
      return *leader;
    }
  }
  return *cluster_.any(random_);
}

void FaultInjector::on_critical_step(const Server& server) {
  if (!options_.schedule && is_active() && random_.chance(options_.percent_after_critical_step, 100)) {
    later<&FaultInjector::inject_after_critical_step>(up_to(milliseconds(random_.chance(1, 2) ? 3 : 40)), server);
  }
}

void FaultInjector::inject_after_critical_step(std::uint64_t host) {
  static constexpr std::array kFaults = {Fault::power_loss_all, Fault::power_loss, Fault::crash, Fault::partition,
                                         Fault::pause};
  const Server& victim = random_.chance(1, 2) ? cluster_.server(host) : draw_victim(false);
  const Fault fault = kFaults[random_.between(0, kFaults.size() - 1)];
  inject({.at = cluster_.now().time_since_epoch(), .fault = fault, .node = victim.number(), .details = {}});
}

void FaultInjector::inject_scheduled(std::uint64_t number) { inject((*options_.schedule)[number]); }

// ---- events ---------------------------------------------------------------------------------------------

void FaultInjector::begin_event(FaultEvent event) {
  event_ = std::move(event);
  had_effect_ = false;
  next_detail_ = 0;
}

void FaultInjector::end_event() {
  if (had_effect_ && options_.on_fault) {
    options_.on_fault(event_);
  }
}

void FaultInjector::count(const Server* victim) {
  had_effect_ = true;
  event_.node = victim == nullptr ? 0 : victim->number();
  ++cluster_.result().faults[std::to_underlying(event_.fault)];
  if (cluster_.is_verbose()) {
    cluster_.narrator->on_fault(event_.fault, event_.node);
  }
}

std::uint64_t FaultInjector::detail(std::uint64_t low, std::uint64_t high) {
  if (!options_.schedule) {
    event_.details.push_back(random_of(event_.fault).between(low, high));
  }
  return next_detail_ < event_.details.size() ? std::clamp(event_.details[next_detail_++], low, high) : low;
}

Duration FaultInjector::duration(int election_timeouts) {
  if (options_.schedule) {
    return milliseconds(detail(1, kMaxDurationMs));
  }
  if (!options_.keeps_majority) {
    election_timeouts = random_.chance(1, 5) ? kElectionTimeoutsOfALongFault : 2;
  }
  const Duration max = election_timeouts * cluster_.election_timeout();
  return milliseconds(detail(1, static_cast<std::uint64_t>(max / milliseconds(1))));
}

const Server& FaultInjector::other_than(const Server& server) {
  const std::vector<Server*> others = cluster_.servers([&server](const Server& one) { return &one != &server; });
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the cluster owns each server
  return others.empty() ? server : *others[detail(1, others.size()) - 1];
}

Duration FaultInjector::up_to(Duration max) {
  return Duration(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(max.count()))));
}

// ---- injecting faults -----------------------------------------------------------------------------------

void FaultInjector::start_ambient(const FaultEvent& event) {
  begin_event(event);
  NetworkBehaviour& network = cluster_.network().behaviour;
  switch (event.fault) {
    case Fault::lossy_network: network.loss_per_mille = detail(1, 40); break;
    case Fault::reordering_network: network.reorder_per_mille = detail(5, 160); break;
    case Fault::duplicating_network: network.duplicate_per_mille = detail(5, 80); break;
    case Fault::replaying_network: network.replay_per_mille = detail(1, 40); break;
    case Fault::corrupting_network: network.corrupt_per_mille = detail(1, 4); break;
    case Fault::cloned_disk: clone_choice_ = detail(0, 999); break;
    case Fault::lasting_fault: lasting_choice_ = detail(0, 999'999); break;
    case Fault::slow_network: slow_network_choice_ = detail(0, 999'999); break;
    case Fault::old_copy: rollback_choice_ = detail(0, 999'999); break;
    case Fault::clock_drift:
      for (Server* server : cluster_.servers()) {
        server->clock.drift_per_million = static_cast<std::int64_t>(detail(0, 20'000)) - 10'000;
      }
      break;
    default:
      for (Server* server : cluster_.servers()) {
        server->set_engine({.pending_per_million = detail(50'000, 800'000),
                            .lookup_delay = milliseconds(detail(0, 10)),
                            .flush_delay = milliseconds(detail(0, 300))});
      }
  }
  count();
  end_event();
}

void FaultInjector::inject(FaultEvent event) {
  Server& victim =
      event.node == 0 ? *cluster_.servers().front() : cluster_.server(std::min(event.node, cluster_.host_count()));
  if (is_active() && !victim.is_gone) {
    disks_.update_repair_state();
    begin_event(std::move(event));
    inject_at(victim);
    end_event();
  }
}

bool FaultInjector::can_lose(Server& server) const {
  const std::size_t majority = cluster_.servers().size() / 2 + 1;
  return server.is_running() && (!options_.keeps_majority || disks_.healthy_count() > majority);
}

void FaultInjector::inject_at(Server& victim) {
  const bool loses_power = event_.fault == Fault::power_loss || event_.fault == Fault::power_loss_all;
  if (loses_power && !cluster_.settings().writes_in_order && !disks_.all_repaired()) {
    return;  // one log is already damaged; if a power loss left another's tail uncertain, there might be no quorum
  }
  switch (event_.fault) {
    case Fault::crash:
    case Fault::power_loss: crash(victim, loses_power); break;
    case Fault::crash_all:
    case Fault::power_loss_all: crash_all(loses_power); break;
    case Fault::crash_loop: loop_crashes(victim); break;
    case Fault::restart: stop_gracefully(victim); break;
    case Fault::pause: pause(victim); break;
    case Fault::lost_directory: lose_directory(victim); break;
    case Fault::clock_jump: jump_clock(victim); break;
    case Fault::reset_links: reset_links(victim); break;
    case Fault::partition:
    case Fault::isolate_leader:
    case Fault::one_way_partition:
    case Fault::partial_partition:
    case Fault::black_hole: cut(victim); break;
    case Fault::swizzle: swizzle(); break;
    case Fault::slow_link: slow_down_links(victim); break;
    case Fault::dropout: drop_out(victim); break;
    case Fault::transfer_leadership: transfer_leadership(victim); break;
    case Fault::change_membership: change_membership(); break;
    case Fault::take_backup: take_backup(victim); break;
    default: inject_disk_fault(victim);
  }
}

void FaultInjector::inject_disk_fault(Server& victim) {
  switch (event_.fault) {
    case Fault::slow_disk:
      count(&victim);
      victim.disk().behaviour.latency_max = milliseconds(detail(2, 50));
      later<&FaultInjector::heal_disk>(duration(10), victim);
      break;
    case Fault::hanging_disk:
      count(&victim);
      victim.disk().hang(std::min(duration(3), 3 * cluster_.election_timeout()));
      break;
    case Fault::failing_disk:
    case Fault::full_disk:
      if (can_lose(victim) && !disks_.has_failed_writes(victim)) {
        count(&victim);
        disks_.fail_writes(victim, event_.fault == Fault::full_disk ? ErrorCode::no_space : ErrorCode::io);
        later<&FaultInjector::heal_disk>(duration(3), victim);
      }
      break;
    case Fault::damaged_records:
      if (disks_.may_damage(victim)) {
        count(&victim);
        take_down(victim, false, duration(3));
        disks_.damage_records(victim);
      }
      break;
    case Fault::low_disk_space: lower_disk_space(victim); break;
    case Fault::scattered_damage: scatter_damage(); break;
    default: damage_log(victim);
  }
}

/// Gives the victim, or each server, a random part of the reserve of 2 GiB as its free space.
void FaultInjector::lower_disk_space(Server& victim) {
  const bool hits_all = detail(0, 1) == 1;
  count(&victim);
  for (Server* server : hits_all ? cluster_.servers() : std::vector{&victim}) {
    server->disk().behaviour.free_bytes = detail(1, 2048) << 20;
    later<&FaultInjector::heal_disk>(duration(6), *server);
  }
}

void FaultInjector::heal_disk(std::uint64_t host) {
  DiskBehaviour& disk = cluster_.server(host).disk().behaviour;
  if (!healed_) {  // it must not repair a lasting fault
    disk = {.writes_in_order = disk.writes_in_order};
  }
}

/// Damages the server's log. It then crashes, or keeps running until it or an operator notices the damage.
void FaultInjector::damage_log(Server& victim) {
  auto how = Disk::Corruption::flipped_bit;
  if (event_.fault == Fault::lost_write) {
    how = Disk::Corruption::lost_write;
  } else if (event_.fault == Fault::misdirected_write) {
    how = Disk::Corruption::misdirected_write;
  } else if (event_.fault == Fault::bad_sector) {
    how = Disk::Corruption::bad_sector;
  } else if (event_.fault == Fault::dead_disk) {
    how = Disk::Corruption::dead_device;
  }
  if (!disks_.may_damage(victim) || !disks_.damage_log(victim, how, detail(0, UINT32_MAX))) {
    return;
  }
  count(&victim);
  if (detail(0, 1) == 0) {
    take_down(victim, false, duration(3));
  } else {
    later<&FaultInjector::restart_if_damaged>(duration(4), victim);
  }
}

void FaultInjector::restart_if_damaged(std::uint64_t host) {
  if (Server& server = cluster_.server(host); disks_.has_hidden_damage(server)) {
    take_down(server, false, cluster_.election_timeout() / 2);
  }
}

/// Damages a different entry in each server's log, and then crashes all of them, so that recovery reads the damage.
void FaultInjector::scatter_damage() {
  if (!disks_.all_healthy()) {
    return;
  }
  const std::vector<GroupId> groups = permanent_groups(*cluster_.servers().front());
  const GroupId group = groups[detail(1, groups.size()) - 1];
  if (disks_.scatter_damage(group, detail(0, cluster_.servers().size() - 1))) {
    crash_all(false);
  }
}

/// Makes the victim transfer the leadership of one of its groups to another server, which may be down or lagging.
void FaultInjector::transfer_leadership(Server& victim) {
  std::vector<GroupId> led = victim.is_member() ? victim.host().groups() : std::vector<GroupId>();
  std::erase_if(led, [&](GroupId group) { return victim.host().status(group).role != consensus::Role::leader; });
  if (!led.empty()) {
    count(&victim);
    const NodeId next = other_than(victim).id();
    victim.host().replica(led[detail(0, led.size() - 1)]).transfer_leadership(next);
  }
}

/// Requests a random membership change. Does nothing while a server is being repaired, because the remaining members
/// might be too few to finish the repair.
void FaultInjector::change_membership() {
  const std::vector<GroupId> groups = operator_.groups();
  if (groups.empty() || !disks_.all_repaired()) {
    return;
  }
  const GroupId group = groups[detail(1, groups.size()) - 1];
  if (const Server* const leader = operator_.change(group, detail(0, operator_.choices() - 1))) {
    count(leader);
  }
}

void FaultInjector::take_backup(Server& victim) {
  const std::uint64_t choice = detail(0, 999);
  const auto takes = [&](ClusterObserver* product) { return product->take_backup(victim, choice); };
  if (victim.is_member() && std::ranges::any_of(cluster_.observers, takes)) {
    count(&victim);
  }
}

void FaultInjector::heal(std::uint64_t) {
  cluster_.log_event("all faults are repaired; the liveness phase begins");
  for (const Server* server : cluster_.servers()) {
    heal_disk(server->number());
  }
  healed_ = true;
  cluster_.network().heal_all();
  cluster_.network().behaviour = {};
  for (Server* server : cluster_.servers()) {
    server->set_engine({});
    if (disks_.has_hidden_damage(*server)) {
      cluster_.end(*server, false);
    }
    bring_up(server->number());
  }
  operator_.restore_all();
}

}  // namespace quorate::sim
