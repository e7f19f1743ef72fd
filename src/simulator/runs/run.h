#pragma once
// One run of the simulator: a cluster, the workloads of some products, an operator and faults, all from one seed. In
// the safety phase everything may fail. Then all faults are healed, and each product must make progress within a time
// limit. Then every history is checked.
//
// Equal seeds and settings give identical runs. A violation ends the run immediately.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "simulator/runs/diagram_narrator.h"
#include "simulator/runs/workload.h"
#include "simulator/sim/faults/fault_injector.h"

namespace quorate::sim {

struct RunSettings;

/// A product that the simulator can run. Any set of products that a server can run can share a run.
struct Product {
  std::string_view name;
  /// Changes the settings that were drawn for any product, as far as this one needs it.
  void (*adapt)(RunSettings& settings, Random random);
  /// Returns null if the workload of another product in the run covers this one too.
  std::function<std::unique_ptr<Workload>(Cluster&, const RunSettings&, Random)> make_workload;
};

/// The operator that changes the set of servers.
enum class OperatorKind : std::uint8_t {
  none,
  member_api,    ///< member_operator.h
  server_list,   ///< server_list_operator.h
  stateful_set,  ///< stateful_set_operator.h
  product,       ///< Workload::operate()
};

struct RunSettings {
  std::uint64_t seed = 1;
  /// Selects a variant of the run. Variants of one seed share its settings and faults, but have different delays and
  /// operations.
  std::uint64_t variant = 0;
  std::vector<Product> products;  ///< in the order of the server's services
  NodeSettings nodes;
  FaultOptions faults;
  OperatorKind operator_kind = OperatorKind::none;
  std::uint32_t groups = 3;   ///< of etcd's stores, or of the register
  std::uint32_t clients = 5;  ///< of each product
  std::uint32_t watchers = 3;
  Duration safety_phase{};
  /// The time limit for each step of the liveness phase, such as a write through every server.
  Duration liveness_bound = std::chrono::seconds(4);
  bool skips_time = false;  ///< the run ends with the phase of time_skips.h, unless it copies or rolls back disks
  /// True for the second cluster of a run with Fault::slow_network. The products then use their default limits.
  bool has_slow_network = false;
  const RunPrinter* scenario = nullptr;  ///< prints what happens; not owned
  /// The group whose roles the diagram's lanes show. None: the run prints plain lines.
  GroupId lane_group = node::kFirstGroup;
  /// If set, run() delegates to this function. The library has its own phases, because its users run them too.
  RunResult (*carry_out)(const RunSettings&) = nullptr;

  [[nodiscard]] bool has(std::string_view product) const;
};

/// Draws the settings of a run of these products, with this protocol's cores. If `operator_kind` is not set, it is
/// drawn too.
[[nodiscard]] RunSettings draw_settings(std::uint64_t seed, consensus::CoreFactory factory,
                                        std::vector<Product> products, std::optional<OperatorKind> operator_kind = {});

/// The settings for the second cluster of a run with Fault::slow_network: the server's defaults, on the newest version.
[[nodiscard]] RunSettings slow_network_settings(RunSettings settings, Random random);

[[nodiscard]] RunResult run(const RunSettings& settings);

}  // namespace quorate::sim
