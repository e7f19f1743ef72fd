#include "testing/runs/ensemble/ensemble.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"

namespace quorate::sim {

Ensemble::Ensemble(const RunSettings& settings, Random random, RunResult& result)
    : DataCenter(settings.nodes.core.election_timeout, settings.print(), random, result, kMachines + kTestMachines),
      shared_{.settings = settings.nodes,
              .queue = queue_,
              .network = network_,
              .traces = *this,
              .servers = servers,
              .own_entry_is_wildcard = random_.chance(1, 3),
              .tell = [this](const std::string& what) { tell(what); },
              .fail = [this](const std::string& violation) { fail(violation); },
              .on_process_ended = [this](std::uint32_t index) { intruders_.on_process_ended(index); }},
      shared_by_copies_{.settings = settings.nodes,
                        .queue = queue_,
                        .network = network_,
                        .traces = *this,
                        .servers = test_servers,
                        .own_entry_is_wildcard = shared_.own_entry_is_wildcard,
                        .tell = [this](const std::string& what) { tell("copy of " + what); },
                        .fail = [this](const std::string& error) { test_error = error; },
                        .on_process_ended = [](std::uint32_t) {}},
      intruders_({.queue = queue_,
                  .node_count = kMachines,
                  .service_of =
                      [this](std::uint32_t index) {
                        return machine(index).is_member() && !is_paused(index) ? &machine(index).store() : nullptr;
                      },
                  .fail = [this](const std::string& violation) { fail(violation); }},
                 random_.split("intruders")) {
  for (std::uint32_t index = 1; index <= kMachines; ++index) {
    machines_.push_back(std::make_unique<Machine>(index, shared_, random_.split("machine")));
  }
}

void Ensemble::sum_up() {
  result_.trace_points["sim.intruder_locked_out"] += intruders_.locked_out();
  result_.trace_points["sim.intruder_refused"] += intruders_.refusals();
  sum_up_events();
}

// ---- machines -----------------------------------------------------------------------------------------------

std::vector<Machine*> Ensemble::machines(const std::function<bool(const Machine&)>& is) const {
  std::vector<Machine*> found;
  for (const auto& machine : machines_) {
    if (machine->index() <= kMachines && !machine->name().empty() && is(*machine)) {
      found.push_back(machine.get());
    }
  }
  return found;
}

Machine* Ensemble::any(const std::function<bool(const Machine&)>& is) {
  const std::vector<Machine*> found = machines(is);
  return found.empty() ? nullptr : found[random_.between(0, found.size() - 1)];
}

/// May return a machine that was used before. It keeps its old address.
Machine& Ensemble::unused_machine() {
  while (true) {
    if (Machine& one = *machines_[random_.between(0, kMachines - 1)]; one.name().empty()) {
      return one;
    }
  }
}

Machine& Ensemble::copy_of(const Machine& original) {
  const auto index = static_cast<std::uint32_t>(machines_.size() + 1);
  QUORATE_ASSERT(index <= kMachines + kTestMachines, "there is a free test machine", index);
  machines_.push_back(std::make_unique<Machine>(index, shared_by_copies_, random_.split("copy")));
  machines_.back()->copy_disk_of(original);
  return *machines_.back();
}

std::string Ensemble::describe() const {
  std::string text;
  for (const Machine* machine : machines([](const Machine&) { return true; })) {
    text += "\n  " + machine->describe();
  }
  return text;
}

// ---- faults -------------------------------------------------------------------------------------------------

Duration Ensemble::draw_time(Duration most) {
  return Duration(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(most.count()))));
}

void Ensemble::begin_faults(Duration time) {
  faults_end_ = now() + time;
  intruders_.start(time);
  inject_fault(0);
}

void Ensemble::inject_fault(std::uint64_t) {
  static constexpr std::array kFaults = {
      Fault::crash,       Fault::crash,        Fault::crash,     Fault::power_loss,
      Fault::power_loss,  Fault::pause,        Fault::partition, Fault::one_way_partition,
      Fault::reset_links, Fault::lossy_network};
  if (now() >= faults_end_) {
    intruders_.stop();
    return;
  }
  schedule(draw_time(6 * election_timeout()), Callback<>::to<&Ensemble::inject_fault>(this));
  Machine* const victim = any(&Machine::is_started);
  if (victim == nullptr) {
    return;
  }
  const std::uint32_t index = victim->index();
  const std::uint32_t other = any(&Machine::is_started)->index();
  const Fault fault = kFaults[random_.between(0, kFaults.size() - 1)];
  const Duration lasts = draw_time((random_.chance(1, 10) ? 15 : 2) * election_timeout());
  healed_at_ = std::max(healed_at_, now() + lasts + election_timeout());  // links time out after the fault
  ++result_.faults[std::to_underlying(fault)];
  tell(std::string(fault_name(fault)) + " of " + victim->name() + " for " +
       std::to_string(lasts / std::chrono::milliseconds(1)) + " ms");
  switch (fault) {
    case Fault::crash:
    case Fault::power_loss:
      ++(fault == Fault::crash ? result_.crashes : result_.power_losses);
      fault == Fault::crash ? victim->crash() : victim->lose_power();
      schedule(lasts, Callback<>::to<&Ensemble::restart>(this, index));
      return;
    case Fault::pause: pause(index, lasts); return;
    case Fault::reset_links: network_.reset_streams(index, other); return;
    case Fault::one_way_partition: network_.block(index, other); break;
    case Fault::lossy_network: network_.behaviour.loss_per_mille = 30; break;
    default:
      for (std::uint32_t peer = 1; peer <= kMachines; ++peer) {
        network_.block(index, peer);
        network_.block(peer, index);
      }
  }
  schedule(lasts, Callback<>::to<&Ensemble::heal_network>(this));
}

void Ensemble::restart(std::uint64_t index) {
  if (Machine& one = machine(static_cast<std::uint32_t>(index)); !one.is_started() && !one.name().empty()) {
    one.start();
  }
}

void Ensemble::heal_network(std::uint64_t) {
  network_.heal_all();
  network_.behaviour.loss_per_mille = 0;
}

}  // namespace quorate::sim
