#include "testing/world/fleet_faults.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

constexpr std::array kKindsOfFleet = {Fault::crash,
                                      Fault::crash_all,
                                      Fault::crash_loop,
                                      Fault::pause,
                                      Fault::power_loss,
                                      Fault::power_loss_all,
                                      Fault::partition,
                                      Fault::one_way_partition,
                                      Fault::partial_partition,
                                      Fault::black_hole,
                                      Fault::reset_links,
                                      Fault::lossy_network,
                                      Fault::reordering_network,
                                      Fault::duplicating_network,
                                      Fault::replaying_network,
                                      Fault::corrupting_network,
                                      Fault::clock_jump,
                                      Fault::clock_drift,
                                      Fault::slow_engine,
                                      Fault::slow_disk,
                                      Fault::hanging_disk,
                                      Fault::failing_disk,
                                      Fault::full_disk,
                                      Fault::damaged_log,
                                      Fault::lost_write,
                                      Fault::misdirected_write,
                                      Fault::damaged_records};

}  // namespace

std::span<const Fault> FleetFaults::kinds() { return kKindsOfFleet; }

FleetFaults::FleetFaults(Fleet& fleet, Random random, bool may_damage) : fleet_(fleet), random_(random) {
  for (const Fault fault : kKindsOfFleet) {
    const bool is_always = fault == Fault::crash || fault == Fault::power_loss;
    const std::uint64_t percent = fault == Fault::slow_engine ? 50 : is_ambient(fault) ? 12 : 40;
    if (damages(fault) ? may_damage : is_always || random_.chance(percent, 100)) {
      enabled_.insert(enabled_.end(), is_always ? 2 : 1, fault);
    }
  }
  interval_ = fleet.election_timeout() * static_cast<int>(random_.between(3, 8));
  percent_after_change_ = random_.between(0, 15);
  fleet.is_expected_stop = [this](Server& server, const Error& reason) { return on_stopped(server, reason); };
}

Duration FleetFaults::up_to(Duration max) {
  return Duration(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(max.count()))));
}

void FleetFaults::start(Duration time) {
  end_ = fleet_.now() + time;
  for (const Fault fault : enabled_) {
    if (is_ambient(fault)) {
      start_ambient(fault);
    }
  }
  std::erase_if(enabled_, &is_ambient);
  fleet_.schedule(up_to(interval_), Callback<>::to<&FleetFaults::next>(this));
  fleet_.schedule(time, Callback<>::to<&FleetFaults::heal>(this));
}

void FleetFaults::start_ambient(Fault fault) {
  ++fleet_.result().faults[std::to_underlying(fault)];
  fleet_.log_event("FAULT " + std::string(fault_name(fault)) + " from now on");
  NetworkBehaviour& network = fleet_.network().behaviour;
  switch (fault) {
    case Fault::lossy_network: network.loss_per_mille = random_.between(1, 20); return;
    case Fault::reordering_network: network.reorder_per_mille = random_.between(5, 100); return;
    case Fault::duplicating_network: network.duplicate_per_mille = random_.between(5, 50); return;
    case Fault::replaying_network: network.replay_per_mille = random_.between(1, 20); return;
    case Fault::corrupting_network: network.corrupt_per_mille = random_.between(1, 3); return;
    default: break;
  }
  for (Server* server : fleet_.servers()) {
    if (fault == Fault::slow_engine) {
      server->set_engine({.pending_per_million = random_.between(50'000, 800'000),
                          .lookup_delay = up_to(milliseconds(10)),
                          .flush_delay = up_to(2 * fleet_.election_timeout())});
    } else {
      server->clock.drift_per_million = static_cast<std::int64_t>(random_.between(0, 20'000)) - 10'000;
    }
  }
}

void FleetFaults::next(std::uint64_t) {
  if (fleet_.now() >= end_) {
    return;
  }
  fleet_.schedule(up_to(interval_), Callback<>::to<&FleetFaults::next>(this));
  if (Server* const victim = fleet_.any_server(random_); victim != nullptr && random_.chance(1, 12)) {
    stop_gracefully(*victim);
  } else if (victim != nullptr) {
    inject(enabled_[random_.between(0, enabled_.size() - 1)], *victim);
  }
}

void FleetFaults::on_change(const Server& server) {
  if (fleet_.now() < end_ && random_.chance(percent_after_change_, 100)) {
    later<&FleetFaults::inject_after_change>(up_to(milliseconds(random_.chance(1, 2) ? 3 : 40)), server);
  }
}

void FleetFaults::inject_after_change(std::uint64_t server) {
  static constexpr std::array kFaults = {Fault::power_loss_all, Fault::power_loss, Fault::crash, Fault::partition,
                                         Fault::pause};
  Server* const victim = random_.chance(1, 2) ? &fleet_.server(NodeId(server)) : fleet_.any_server(random_);
  if (fleet_.now() < end_ && victim != nullptr && victim->is_running()) {
    inject(kFaults[random_.between(0, kFaults.size() - 1)], *victim);
  }
}

void FleetFaults::count(Fault fault, const Server& victim, Duration lasts) {
  ++fleet_.result().faults[std::to_underlying(fault)];
  fleet_.log_event("FAULT " + std::string(fault_name(fault)) + " of " + victim.name() + " for " +
                   std::to_string(lasts / milliseconds(1)) + " ms");
}

void FleetFaults::inject(Fault fault, Server& victim) {
  const Duration timeout = fleet_.election_timeout();
  const Duration lasts = up_to((random_.chance(1, 5) ? 12 : 2) * timeout);
  if (damages(fault) && !damage(fault, victim)) {
    return;
  }
  count(fault, victim, lasts);
  Disk& disk = *victim.directory().disk;
  switch (fault) {
    case Fault::crash_all:
    case Fault::power_loss_all:
      for (Server* server : fleet_.servers(&Server::is_running)) {
        take_down(*server, fault == Fault::power_loss_all, up_to(server == &victim ? lasts : timeout / 2));
      }
      return;
    case Fault::crash_loop:
      for (std::uint64_t left = random_.between(2, 4); left > 0; --left) {
        later<&FleetFaults::crash_again>(up_to(timeout / 2), victim);
      }
      return;
    case Fault::pause: fleet_.pause(victim.number(), std::min(lasts, end_ - fleet_.now())); return;
    case Fault::reset_links:
      fleet_.network().reset_streams(victim.number(), fleet_.any_server(random_)->number());
      return;
    case Fault::clock_jump:
      fleet_.set_clock(victim, static_cast<std::int64_t>(random_.between(0, 6000)) - 2000);
      return;
    case Fault::hanging_disk: disk.hang(std::min(lasts, 3 * timeout)); return;
    case Fault::slow_disk: disk.behaviour.latency_max += up_to(timeout / 3); break;
    case Fault::failing_disk:
    case Fault::full_disk:
      if (refusals_.try_emplace(victim.id(), fault == Fault::full_disk ? ErrorCode::no_space : ErrorCode::io).second) {
        fault == Fault::full_disk ? disk.leave_no_space() : void(disk.behaviour.fail_writes_per_million = 1'000'000);
      }
      break;
    case Fault::partition:
    case Fault::one_way_partition:
    case Fault::partial_partition:
    case Fault::black_hole: cut(fault, victim, lasts); return;
    default: take_down(victim, fault == Fault::power_loss, lasts); return;
  }
  later<&FleetFaults::heal_disk>(lasts, victim);
}

// ---- processes ------------------------------------------------------------------------------------------

void FleetFaults::take_down(Server& server, bool loses_power, Duration time) {
  ++(loses_power ? fleet_.result().power_losses : fleet_.result().crashes);
  fleet_.end(server, loses_power);
  later<&FleetFaults::bring_up>(time, server);
}

void FleetFaults::bring_up(std::uint64_t number) {
  Server& server = fleet_.server(NodeId(number));
  if (server.is_running()) {
    return;
  }
  heal_disk(number);
  refusals_.erase(server.id());
  if (damaged_ == server.id() && !fleet_.try_to_start(server)) {
    fleet_.log_event("the operator puts the damaged bytes of " + server.name() + " back");
    server.directory().disk->undo_corruption();
  }
  fleet_.start(server);
}

void FleetFaults::crash_again(std::uint64_t number) {
  if (Server& server = fleet_.server(NodeId(number)); server.is_running() && fleet_.now() < end_) {
    take_down(server, false, Duration());
  }
}

void FleetFaults::stop_gracefully(Server& server) {
  fleet_.log_event("the operator restarts " + server.name());
  fleet_.trace({"sim.orderly_stop"});
  if (!server.is_stopping()) {
    server.begin_graceful_stop();
    fleet_.queue().schedule(fleet_.now() + up_to(fleet_.election_timeout() / 2), server.process(),
                            Callback<>::to<&FleetFaults::end_stop>(this, server.number()));
  }
}

void FleetFaults::end_stop(std::uint64_t number) {
  Server& server = fleet_.server(NodeId(number));
  server.shut_down();
  take_down(server, false, up_to(fleet_.election_timeout()));
}

// ---- links ----------------------------------------------------------------------------------------------

void FleetFaults::cut(Fault fault, const Server& victim, Duration time) {
  Network& network = fleet_.network();
  for (const Server* other : fleet_.servers([&](const Server& one) { return &one != &victim; })) {
    const std::pair way = random_.chance(1, 2) ? std::pair(victim.number(), other->number())
                                               : std::pair(other->number(), victim.number());
    if (fault == Fault::black_hole) {
      network.blackhole(way.first, way.second);
      network.blackhole(way.second, way.first);
    } else if (fault != Fault::partial_partition || random_.chance(1, 2)) {
      network.block(way.first, way.second);
      if (fault != Fault::one_way_partition) {
        network.block(way.second, way.first);
      }
    }
  }
  later<&FleetFaults::heal_links>(time, victim);
}

void FleetFaults::heal_links(std::uint64_t server) { fleet_.network().heal(static_cast<std::uint32_t>(server)); }

// ---- disks ----------------------------------------------------------------------------------------------

void FleetFaults::heal_disk(std::uint64_t server) {
  DiskBehaviour& disk = fleet_.server(NodeId(server)).directory().disk->behaviour;
  disk = {.writes_in_order = disk.writes_in_order};
}

bool FleetFaults::on_stopped(Server& server, const Error& reason) {
  const auto refusal = refusals_.find(server.id());
  if (refusal == refusals_.end() || refusal->second != reason.code) {
    return false;
  }
  fleet_.queue().schedule(fleet_.now(), server.process(),
                          Callback<>::to<&FleetFaults::end_stop>(this, server.number()));
  return true;
}

bool FleetFaults::is_all_intact() {
  return fleet_
      .servers([](const Server& server) {
        return !server.is_running() || server.node().host().groups_in_repair() > 0 ||
               !server.node().host().absent_groups().empty();
      })
      .empty();
}

/// Damages the victim's data, or returns false if that is unsafe or impossible now. After the damage, the victim's
/// process is ended, here or by the caller, so that its next start finds the damage.
bool FleetFaults::damage(Fault fault, Server& victim) {
  if (!is_all_intact() || !fleet_.has_spare_replicas()) {
    return false;
  }
  if (!damaged_.is_none()) {
    fleet_.server(damaged_).directory().records_quarantined = false;
  }
  damaged_ = victim.id();
  if (fault == Fault::damaged_records) {
    fleet_.end(victim, false);
    victim.lose_records();
    return true;
  }
  using Corruption = Disk::Corruption;
  return victim.directory().disk->corrupt(fault == Fault::lost_write          ? Corruption::lost_write
                                          : fault == Fault::misdirected_write ? Corruption::misdirected_write
                                                                              : Corruption::flipped_bit,
                                          random_.between(0, UINT32_MAX));
}

void FleetFaults::heal(std::uint64_t) {
  fleet_.log_event("all faults end");
  fleet_.network().heal_all();
  fleet_.network().behaviour = {};
  for (Server* server : fleet_.servers()) {
    server->set_engine({});
    heal_disk(server->number());
    bring_up(server->number());
  }
}

}  // namespace quorate::sim
