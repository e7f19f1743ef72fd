#include "testing/runs/cell_run.h"

#include <algorithm>
#include <utility>

#include "testing/runs/cell_client.h"
#include "testing/runs/run_base.h"

namespace quorate::sim {
namespace {

using Outcome = CellOperation::Outcome;

constexpr std::uint64_t kLastKeys = 12;  ///< keys of each group that are read at the end

class CellRun final : public RunBase {
 public:
  explicit CellRun(const RunSettings& settings) : RunBase(settings) {
    for (std::uint32_t i = 1; i <= settings_.workload.clients; ++i) {
      clients_.push_back(std::make_unique<CellClient>(i, settings_.workload, cluster_, random_.split("client"), fields_,
                                                      settings_.nodes.group_count));
    }
  }

  RunResult carry_out() {
    start_nodes();
    for (const auto& client : clients_) {
      client->start();
    }
    log_event("the safety phase begins");
    schedule_replica_checks();
    faults_.start(Instant(settings_.safety_phase));
    run_until(Instant(settings_.safety_phase));
    liveness_phase();
    finish();
    return std::move(result_);
  }

 private:
  void notify_clients_of_end(std::uint32_t node) override {
    for (const auto& client : clients_) {
      client->on_process_ended(node);
    }
  }
  void after_step() override {
    if (!timeline_) {
      return;
    }
    for (const auto& [group, field] : fields_) {
      for (std::size_t& reported = printed_operations_[group]; reported < field.history.size(); ++reported) {
        log_event("group " + std::to_string(group.value()) + ": " + describe_operation(field.history[reported]));
      }
    }
  }

  void liveness_phase() {
    if (!result_.violation.empty()) {
      return;
    }
    heal();
    for (const auto& client : clients_) {
      client->stop_starting();
    }
    const Instant bound = cluster_.now() + settings_.liveness_bound;
    const auto all_idle = [this] {
      return std::ranges::all_of(clients_, [](const auto& client) { return client->is_idle(); });
    };
    if (!run_until(bound, all_idle)) {
      fail_run("V-11: an operation has no result long after its deadline");
      return;
    }
    decide_all(bound);
    if (result_.violation.empty() && !run_until(bound, [this] { return all_repaired(); })) {
      fail_run("V-11: a node that lost its memory does not vote again long after the faults were repaired");
    }
    compare_registers();
  }

  /// Proposes a value for each of the most recent keys, and then reads the key on every node. Each node must return a
  /// decided value before `bound`.
  void decide_all(Instant bound) {
    CellClient& client = *clients_.front();
    for (std::uint32_t i = 1; i <= settings_.nodes.group_count; ++i) {
      const GroupId group(i);
      const std::uint64_t end = fields_[group].first_key + kLastKeys / 2;
      for (std::uint64_t key = end > kLastKeys ? end - kLastKeys : 1; key < end; ++key) {
        const std::string name = "k" + std::to_string(key);
        const auto proposer = static_cast<std::uint32_t>(key % cluster_.node_count() + 1);
        retry_until_decided(client, proposer, group, name, "last " + name, bound);
        for (std::uint32_t node = 1; node <= cluster_.node_count() && result_.violation.empty(); ++node) {
          retry_until_decided(client, node, group, name, std::nullopt, bound);
        }
        if (!result_.violation.empty()) {
          return;
        }
      }
    }
  }

  void retry_until_decided(CellClient& client, std::uint32_t node, GroupId group, const std::string& key,
                           const std::optional<std::string>& proposal, Instant bound) {
    while (true) {
      client.send_request(node, group, key, proposal);
      if (!run_until(bound, [&] { return client.is_idle(); })) {
        fail_run("V-11: " + key + " of group " + std::to_string(group.value()) + " is not decided through n" +
                 std::to_string(node) + " within the time limit after the faults were repaired");
        return;
      }
      if (client.last_outcome() == Outcome::not_decided) {
        fail_run("I-40: " + key + " of group " + std::to_string(group.value()) + " was decided, and n" +
                 std::to_string(node) + " says that it is not");
        return;
      }
      if (client.last_outcome() == Outcome::decided) {
        return;
      }
      pause_before_retry();
    }
  }

  [[nodiscard]] bool all_repaired() {
    for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
      for (std::uint32_t i = 1; i <= settings_.nodes.group_count; ++i) {
        const consensus::CoreStatus status = cluster_.node(node).host().status(GroupId(i));
        if (status.loss.kind != consensus::Loss::Kind::none || status.uncertain_tail) {
          return false;
        }
      }
    }
    return true;
  }

  /// Checks I-04: no two nodes have different decided values for the same key.
  void compare_registers() {
    for (std::uint32_t i = 1; i <= settings_.nodes.group_count && result_.violation.empty(); ++i) {
      const GroupId group(i);
      std::map<std::string, std::string> known;
      for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
        cluster_.node(node).keys(group).for_each([&](const std::string& key, const Buffer& value) {
          const auto [at, is_new] = known.try_emplace(key, value.view());
          if (!is_new && at->second != value.view()) {
            fail_run("I-04: n" + std::to_string(node) + " and another node differ in " + key + " of group " +
                     std::to_string(group.value()));
          }
        });
      }
      for (const CellOperation& one : fields_[group].history) {
        // The key may be missing from `known`: if the node that responded has crashed, the other nodes may not learn
        // that the key is decided until they are asked for it.
        const auto at = known.find(one.key);
        if (one.outcome == Outcome::decided && at != known.end() && at->second != one.value) {
          fail_run("I-04: " + one.key + " of group " + std::to_string(group.value()) + " was answered as " + one.value +
                   ", and is " + at->second);
        }
      }
    }
  }

  void finish() {
    for (const auto& [group, field] : fields_) {
      if (result_.violation.empty()) {
        if (const std::string wrong = check_cells(field.history); !wrong.empty()) {
          fail_run("group " + std::to_string(group.value()) + ": " + wrong, "a history");
        }
      }
      result_.unknown +=
          static_cast<std::uint64_t>(std::ranges::count(field.history, Outcome::unknown, &CellOperation::outcome));
    }
    for (const auto& client : clients_) {
      result_.acknowledged += client->acknowledged();
    }
    finalize_result();
  }

  std::map<GroupId, SharedCells> fields_;
  std::map<GroupId, std::size_t> printed_operations_;
  std::vector<std::unique_ptr<CellClient>> clients_;
};

}  // namespace

RunResult run_cells(const RunSettings& settings) { return CellRun(settings).carry_out(); }

}  // namespace quorate::sim
