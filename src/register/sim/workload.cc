#include "register/sim/workload.h"

#include <algorithm>
#include <utility>

#include "register/sim/cells_service.h"
#include "register/sim/client.h"

namespace quorate::sim {
namespace {

using Outcome = CellOperation::Outcome;

constexpr std::uint64_t kLastKeys = 12;  ///< keys of each group that are read at the end

class CellWorkload final : public Workload {
 public:
  CellWorkload(Cluster& cluster, const RunSettings& settings, Random random) : cluster_(cluster), settings_(settings) {
    const std::uint64_t value_bytes_max = random.chance(1, 4) ? random.between(100, 2000) : 0;
    for (std::uint32_t i = 1; i <= settings.clients; ++i) {
      clients_.push_back(
          std::make_unique<CellClient>(i, value_bytes_max, cluster, random.split("client"), fields_, settings.groups));
    }
    cluster.services.emplace_back(
        [this](Server&, node::Node& node) { return std::make_unique<CellsService>(node, settings_.groups); });
  }

  void start(Duration /*time*/) override { std::ranges::for_each(clients_, &CellClient::start); }

  void finish() override {
    std::ranges::for_each(clients_, &CellClient::stop_starting);
    const Instant bound = cluster_.now() + settings_.liveness_bound;
    if (!run_until(bound, [this] { return std::ranges::all_of(clients_, &CellClient::is_idle); })) {
      cluster_.fail("V-11: an operation has no result long after its deadline");
    }
    decide_all(bound);
    if (!run_until(bound, [this] { return all_repaired(); })) {
      cluster_.fail("V-11: a node that lost its memory does not vote again long after the faults were repaired");
    }
    compare_registers();
    check_histories();
  }

  AccessResult try_access(Server& member, Access access, bool /*is_connected*/) override {
    if (access == Access::erase) {
      return AccessResult::not_promised;
    }
    CellClient& client = *clients_.front();
    client.send_request(member.number(), node::kFirstGroup, "lasting" + std::to_string(++lasting_keys_),
                        access == Access::write ? std::optional<std::string>("1") : std::nullopt);
    cluster_.run_until(settings_.liveness_bound, [&] { return client.is_idle(); });
    const bool is_served = client.last_outcome() == Outcome::decided || client.last_outcome() == Outcome::not_decided;
    return is_served ? AccessResult::served : AccessResult::failed;
  }

  void on_process_ended(Server& server) override {
    for (const auto& client : clients_) {
      client->on_process_ended(server.number());
    }
  }

 private:
  bool run_until(Instant bound, const std::function<bool()>& done) {
    return cluster_.run_until(bound - cluster_.now(), done);
  }

  /// Proposes a value for each of the most recent keys, and then reads the key on every node. Each node must return a
  /// decided value before `bound`.
  void decide_all(Instant bound) {
    CellClient& client = *clients_.front();
    for (std::uint32_t i = 1; i <= settings_.groups; ++i) {
      const GroupId group(i);
      const std::uint64_t end = fields_[group].first_key + kLastKeys / 2;
      for (std::uint64_t key = end > kLastKeys ? end - kLastKeys : 1; key < end; ++key) {
        const std::string name = "k" + std::to_string(key);
        const auto proposer = static_cast<std::uint32_t>(key % settings_.nodes.node_count + 1);
        retry_until_decided(client, proposer, group, name, "last " + name, bound);
        for (std::uint32_t node = 1; node <= settings_.nodes.node_count && !cluster_.has_failed(); ++node) {
          retry_until_decided(client, node, group, name, std::nullopt, bound);
        }
        if (cluster_.has_failed()) {
          return;
        }
      }
    }
  }

  void retry_until_decided(CellClient& client, std::uint32_t node, GroupId group, const std::string& key,
                           const std::optional<std::string>& proposal, Instant bound) {
    while (!cluster_.has_failed()) {
      client.send_request(node, group, key, proposal);
      if (!run_until(bound, [&] { return client.is_idle(); }) || cluster_.now() > bound) {
        cluster_.fail("V-11: " + key + " of group " + std::to_string(group.value()) + " is not decided through n" +
                      std::to_string(node) + " within the time limit after the faults were repaired");
        return;
      }
      if (client.last_outcome() == Outcome::not_decided) {
        cluster_.fail("I-40: " + key + " of group " + std::to_string(group.value()) + " was decided, and n" +
                      std::to_string(node) + " says that it is not");
        return;
      }
      if (client.last_outcome() == Outcome::decided) {
        return;
      }
      cluster_.run_for(std::chrono::milliseconds(5));  // a rejection may be immediate
    }
  }

  [[nodiscard]] bool all_repaired() {
    for (std::uint32_t node = 1; node <= settings_.nodes.node_count; ++node) {
      for (std::uint32_t i = 1; i <= settings_.groups; ++i) {
        if (!cluster_.server(node).is_member()) {
          return false;
        }
        const consensus::CoreStatus status = cluster_.server(node).host().status(GroupId(i));
        if (status.loss.kind != consensus::Loss::Kind::none || status.uncertain_tail) {
          return false;
        }
      }
    }
    return true;
  }

  /// Checks I-04: no two nodes have different decided values for the same key.
  void compare_registers() {
    for (std::uint32_t i = 1; i <= settings_.groups && !cluster_.has_failed(); ++i) {
      const GroupId group(i);
      std::map<std::string, std::string> known;
      for (std::uint32_t node = 1; node <= settings_.nodes.node_count; ++node) {
        cells_of(cluster_.server(node), group).keys.for_each([&](const std::string& key, const Buffer& value) {
          const auto [at, is_new] = known.try_emplace(key, value.view());
          if (!is_new && at->second != value.view()) {
            cluster_.fail("I-04: n" + std::to_string(node) + " and another node differ in " + key + " of group " +
                          std::to_string(group.value()));
          }
        });
      }
      for (const CellOperation& one : fields_[group].history) {
        // The key may be missing from `known`: if the node that responded has crashed, the other nodes may not learn
        // that the key is decided until they are asked for it.
        const auto at = known.find(one.key);
        if (one.outcome == Outcome::decided && at != known.end() && at->second != one.value) {
          cluster_.fail("I-04: " + one.key + " of group " + std::to_string(group.value()) + " was answered as " +
                        one.value + ", and is " + at->second);
        }
      }
    }
  }

  void check_histories() {
    for (const auto& [group, field] : fields_) {
      if (!cluster_.has_failed()) {
        if (const std::string wrong = check_cells(field.history); !wrong.empty()) {
          cluster_.fail("a history: group " + std::to_string(group.value()) + ": " + wrong);
        }
      }
      cluster_.result().unknown +=
          static_cast<std::uint64_t>(std::ranges::count(field.history, Outcome::unknown, &CellOperation::outcome));
    }
    for (const auto& client : clients_) {
      cluster_.result().acknowledged += client->acknowledged();
    }
  }

  Cluster& cluster_;
  const RunSettings& settings_;
  std::map<GroupId, SharedCells> fields_;
  std::vector<std::unique_ptr<CellClient>> clients_;
  std::uint64_t lasting_keys_ = 0;
};

}  // namespace

Product register_product() {
  return {.name = "register",
          .adapt = [](RunSettings& settings, Random) { settings.safety_phase = std::chrono::seconds(2); },
          .make_workload = [](Cluster& cluster, const RunSettings& settings,
                              Random random) { return std::make_unique<CellWorkload>(cluster, settings, random); }};
}

}  // namespace quorate::sim
