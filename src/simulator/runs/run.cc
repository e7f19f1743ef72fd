#include "simulator/runs/run.h"

#include <algorithm>
#include <functional>
#include <string>

#include "simulator/runs/copied_disks.h"
#include "simulator/runs/member_operator.h"
#include "simulator/runs/server_list_operator.h"
#include "simulator/runs/slow_clients.h"
#include "simulator/runs/stateful_set_operator.h"
#include "simulator/runs/time_skips.h"
#include "simulator/sim/core_checks.h"
#include "simulator/sim/faults/rolled_back_disks.h"

namespace quorate::sim {
namespace {

class Run {
 public:
  Run(const RunSettings& settings, RunResult& result)
      : settings_(settings),
        random_(Random(settings.seed).split("variant " + std::to_string(settings.variant))),
        cluster_(settings.nodes, random_.split("cluster"), result),
        faults_(cluster_, settings.faults, random_.split("faults")) {
    cluster_.narrator = make_narrator();
    for (const Product& product : settings.products) {
      if (auto workload = product.make_workload(cluster_, settings, random_.split(product.name))) {
        cluster_.observers.push_back(workload.get());
        workloads_.push_back(std::move(workload));
      }
    }
    if (settings.operator_kind == OperatorKind::server_list) {
      list_operator_.emplace(cluster_, workloads_, random_.split("operator"));
    } else if (settings.operator_kind == OperatorKind::stateful_set) {
      set_operator_.emplace(cluster_, workloads_, random_.split("operator"));
    } else {
      cluster_.add_initial_daemons();
    }
  }
  ~Run() { cluster_.remove_servers(); }

  void carry_out() {
    std::ranges::for_each(workloads_, &Workload::prepare);
    CoreChecks& cores = cluster_.check_cores();
    for (const auto& workload : workloads_) {
      workload->observe(cores);
    }
    safety_phase();
    std::ranges::for_each(workloads_, &Workload::finish);
    std::vector<TryAccess> products;
    for (const auto& workload : workloads_) {
      products.emplace_back(std::bind_front(&Workload::try_access, workload.get()));
    }
    if (const std::optional<std::uint64_t> choice = faults_.lasting_choice(); choice && !cluster_.has_failed()) {
      run_lasting_fault(cluster_, Random(*choice), products);
    }
    if (const std::optional<std::uint64_t> choice = faults_.clone_choice(); choice && !set_operator_) {
      copy_disks(*choice);
    }
    if (const std::optional<std::uint64_t> choice = faults_.rollback_choice()) {
      roll_back_disks(cluster_, Random(*choice), products, /*may_lose_writes=*/settings_.nodes.factory.keeps_log(),
                      faults_.membership_operator());
    }
    if (settings_.skips_time && !faults_.clone_choice() && !faults_.rollback_choice()) {
      run_time_skips(cluster_, workloads_, random_.split("time skips"));
    }
    cluster_.record_event_totals();
    if (Random own = Random(settings_.seed).split("slow clients"); own.chance(1, 4) && !cluster_.has_failed()) {
      if (const std::string violation = run_slow_clients(own); !violation.empty()) {
        cluster_.fail_always(violation);
      }
    }
    if (const std::optional<std::uint64_t> choice = faults_.slow_network_choice(); choice && !cluster_.has_failed()) {
      Random random(*choice);
      const RunSettings second = slow_network_settings(settings_, random.split("settings"));
      Run(second, cluster_.result()).carry_out_on_slow_network(random);
    }
    if (!cluster_.has_failed()) {
      std::ranges::for_each(workloads_, &Workload::run_own_cluster);
    }
  }

 private:
  void carry_out_on_slow_network(Random random) {
    CoreChecks& cores = cluster_.check_cores();
    std::vector<StartWrite> products;
    for (const auto& workload : workloads_) {
      workload->observe(cores);
      products.emplace_back(std::bind_front(&Workload::start_write, workload.get()));
    }
    run_slow_network(cluster_, cores, random, products);
  }

  [[nodiscard]] std::unique_ptr<Narrator> make_narrator() {
    if (settings_.scenario == nullptr) {
      return nullptr;
    }
    if (settings_.lane_group.is_none()) {
      return std::make_unique<Narrator>(cluster_.queue(), settings_.scenario->print);
    }
    const bool has_numbered_groups = settings_.lane_group == node::kFirstGroup && settings_.products.size() == 1;
    const bool adds_servers = settings_.operator_kind == OperatorKind::member_api;
    return std::make_unique<DiagramNarrator>(cluster_.queue(), *settings_.scenario,
                                             adds_servers ? MemberOperator::kMaxHosts : settings_.nodes.node_count,
                                             settings_.lane_group, has_numbered_groups ? settings_.groups : 0);
  }

  void safety_phase() {
    const Instant end = cluster_.now() + settings_.safety_phase;
    faults_.start(settings_.safety_phase);
    if (list_operator_) {
      list_operator_->bootstrap();
    } else if (set_operator_) {
      set_operator_->install();
    } else {
      cluster_.start_all();
    }
    cluster_.log_event("the safety phase begins");
    for (const auto& workload : workloads_) {
      workload->start(std::max(end - cluster_.now(), Duration()));
    }
    switch (settings_.operator_kind) {
      case OperatorKind::none: break;
      case OperatorKind::member_api: member_operator_.work_until(end); break;
      case OperatorKind::server_list: list_operator_->work_until(end); break;
      case OperatorKind::stateful_set: set_operator_->work_until(end); break;
      case OperatorKind::product: std::ranges::for_each(workloads_, &Workload::operate); break;
    }
    cluster_.run_until(settings_.safety_phase, [this] { return faults_.have_ended(); });
  }

  void copy_disks(std::uint64_t choice) {
    const std::vector<Server*> originals = cluster_.servers();
    cluster_.run_for(2 * cluster_.election_timeout());  // longer than a broken link takes to time out
    if (!wait_until_linked(cluster_)) {
      cluster_.fail("V-11: the servers do not connect to each other after the faults were repaired" +
                    cluster_.describe());
    }
    if (originals.size() < 2 || cluster_.has_failed()) {
      return;
    }
    Server& original = *originals[choice / 2 % originals.size()];
    if (!list_operator_) {
      start_clone(cluster_, original, cluster_.add<Daemon>(std::nullopt));
    } else if (choice % 2 == 0) {
      start_clone(cluster_, original, list_operator_->add_host_with_same_list());
    } else {
      list_operator_->start_test_system(static_cast<ListedDaemon&>(original));
    }
  }

  const RunSettings& settings_;
  Random random_;
  Cluster cluster_;
  FaultInjector faults_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  MemberOperator member_operator_{cluster_, workloads_, random_.split("operator")};
  std::optional<ServerListOperator> list_operator_;
  std::optional<StatefulSetOperator> set_operator_;
};

}  // namespace

bool RunSettings::has(std::string_view product) const {
  return std::ranges::count(products, product, &Product::name) > 0;
}

RunResult run(const RunSettings& settings) {
  if (settings.carry_out != nullptr) {
    return settings.carry_out(settings);
  }
  RunResult result;
  Run(settings, result).carry_out();
  return result;
}

}  // namespace quorate::sim
