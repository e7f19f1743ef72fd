#include "testing/runs/ensemble/ensemble.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"

namespace quorate::sim {

Ensemble::Ensemble(const RunSettings& settings, Random random, RunResult& result)
    : DataCenter(settings.nodes.core.election_timeout, settings.print(), random, result, kHosts + kTestHosts),
      shared_{.settings = settings.nodes,
              .queue = queue_,
              .network = network_,
              .traces = *this,
              .servers = servers,
              .own_entry_is_wildcard = random_.chance(1, 3),
              .log_event = [this](const std::string& what) { log_event(what); },
              .fail = [this](const std::string& violation) { fail(violation); },
              .on_process_ended = [this](std::uint32_t index) { unauthorized_clients_.on_process_ended(index); }},
      shared_by_copies_{.settings = settings.nodes,
                        .queue = queue_,
                        .network = network_,
                        .traces = *this,
                        .servers = test_servers,
                        .own_entry_is_wildcard = shared_.own_entry_is_wildcard,
                        .log_event = [this](const std::string& what) { log_event("copy of " + what); },
                        .fail = [this](const std::string& error) { test_error = error; },
                        .on_process_ended = [](std::uint32_t) {}},
      unauthorized_clients_({.queue = queue_,
                             .node_count = kHosts,
                             .service_of =
                                 [this](std::uint32_t index) {
                                   return host(index).is_member() && !is_paused(index) ? &host(index).store() : nullptr;
                                 },
                             .fail = [this](const std::string& violation) { fail(violation); }},
                            random_.split("intruders")) {
  for (std::uint32_t index = 1; index <= kHosts; ++index) {
    hosts_.push_back(std::make_unique<SimHost>(index, shared_, random_.split("machine")));
  }
}

void Ensemble::finalize_result() {
  result_.trace_points["sim.intruder_locked_out"] += unauthorized_clients_.locked_out();
  result_.trace_points["sim.intruder_refused"] += unauthorized_clients_.refusals();
  record_event_totals();
}

// ---- hosts --------------------------------------------------------------------------------------------------

std::vector<SimHost*> Ensemble::hosts(const std::function<bool(const SimHost&)>& is) const {
  std::vector<SimHost*> found;
  for (const auto& host : hosts_) {
    if (host->index() <= kHosts && !host->name().empty() && is(*host)) {
      found.push_back(host.get());
    }
  }
  return found;
}

SimHost* Ensemble::any(const std::function<bool(const SimHost&)>& is) {
  const std::vector<SimHost*> found = hosts(is);
  return found.empty() ? nullptr : found[random_.between(0, found.size() - 1)];
}

/// Returns a random host that has no server. If an earlier server ran on it, the new one reuses that server's address.
SimHost& Ensemble::unused_host() {
  while (true) {
    if (SimHost& one = *hosts_[random_.between(0, kHosts - 1)]; one.name().empty()) {
      return one;
    }
  }
}

SimHost& Ensemble::copy_of(const SimHost& original) {
  const auto index = static_cast<std::uint32_t>(hosts_.size() + 1);
  QUORATE_ASSERT(index <= kHosts + kTestHosts, "there is a free test machine", index);
  hosts_.push_back(std::make_unique<SimHost>(index, shared_by_copies_, random_.split("copy")));
  hosts_.back()->copy_disk_of(original);
  return *hosts_.back();
}

std::string Ensemble::describe() const {
  std::string text;
  for (const SimHost* host : hosts([](const SimHost&) { return true; })) {
    text += "\n  " + host->describe();
  }
  return text;
}

// ---- faults -------------------------------------------------------------------------------------------------

Duration Ensemble::draw_time(Duration max) {
  return Duration(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(max.count()))));
}

void Ensemble::begin_faults(Duration time) {
  faults_end_ = now() + time;
  unauthorized_clients_.start(time);
  inject_fault(0);
}

void Ensemble::inject_fault(std::uint64_t) {
  static constexpr std::array kFaults = {
      Fault::crash,       Fault::crash,        Fault::crash,     Fault::power_loss,
      Fault::power_loss,  Fault::pause,        Fault::partition, Fault::one_way_partition,
      Fault::reset_links, Fault::lossy_network};
  if (now() >= faults_end_) {
    unauthorized_clients_.stop();
    return;
  }
  schedule(draw_time(6 * election_timeout()), Callback<>::to<&Ensemble::inject_fault>(this));
  SimHost* const victim = any(&SimHost::is_started);
  if (victim == nullptr) {
    return;
  }
  const std::uint32_t index = victim->index();
  const std::uint32_t other = any(&SimHost::is_started)->index();
  const Fault fault = kFaults[random_.between(0, kFaults.size() - 1)];
  const Duration lasts = draw_time((random_.chance(1, 10) ? 15 : 2) * election_timeout());
  healed_at_ = std::max(healed_at_, now() + lasts + election_timeout());  // links need extra time to time out
  ++result_.faults[std::to_underlying(fault)];
  log_event(std::string(fault_name(fault)) + " of " + victim->name() + " for " +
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
      for (std::uint32_t peer = 1; peer <= kHosts; ++peer) {
        network_.block(index, peer);
        network_.block(peer, index);
      }
  }
  schedule(lasts, Callback<>::to<&Ensemble::heal_network>(this));
}

void Ensemble::restart(std::uint64_t index) {
  if (SimHost& one = host(static_cast<std::uint32_t>(index)); !one.is_started() && !one.name().empty()) {
    one.start();
  }
}

void Ensemble::heal_network(std::uint64_t) {
  network_.heal_all();
  network_.behaviour.loss_per_mille = 0;
}

}  // namespace quorate::sim
