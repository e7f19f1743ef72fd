#include "testing/runs/ensemble/ensemble_run.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "testing/runs/ensemble/copied_disks.h"
#include "testing/runs/ensemble/operator.h"
#include "testing/sim/requests.h"
#include "zookeeper/sim/requests.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/jute.h"

namespace quorate::sim {
namespace {

constexpr int kElectionTimeoutsWithFaults = 50;
constexpr Duration kWriteInterval = std::chrono::milliseconds(15);

Buffer tool_request(zookeeper::tree::Operation operation, const std::string& body) {
  return encode(zookeeper::tree::ToolCommand{std::to_underlying(operation), body});
}

class EnsembleRun {
 public:
  explicit EnsembleRun(const RunSettings& settings)
      : settings_(settings),
        random_(Random(settings.seed).split("variant " + std::to_string(settings.variant))),
        ensemble_(settings, random_.split("ensemble"), result_),
        operator_(ensemble_, random_.split("operator")) {}

  RunResult carry_out() {
    operator_.bootstrap(settings_.nodes.node_count);
    end_ = ensemble_.now() + settings_.safety_phase;
    write(0);
    ensemble_.begin_faults(settings_.safety_phase);
    while (!ensemble_.has_failed() && ensemble_.now() < end_) {
      operator_.work();
      ++result_.trace_points["sim.operator_step"];
    }
    if (random_.chance(1, 4)) {
      copy_disks();
    }
    for (SimHost* host : ensemble_.hosts([](const SimHost&) { return true; })) {
      check_store(*host);
      check_tree(*host);
    }
    result_.acknowledged = keys_.size() + znodes_.size();
    result_.unknown = writes_ - result_.acknowledged;
    ensemble_.finalize_result();
    return result_;
  }

 private:
  // ---- clients: each write has a unique name
  void write(std::uint64_t) {
    if (ensemble_.now() >= end_) {
      return;
    }
    ensemble_.schedule(kWriteInterval, Callback<>::to<&EnsembleRun::write>(this));
    SimHost* const at = ensemble_.any(&SimHost::is_member);
    if (at == nullptr) {
      return;
    }
    const std::string name = std::to_string(++writes_);
    if (random_.chance(1, 2)) {
      at->store().put(put_request("w/" + name, name), etcd::Client::node(Instant::max()),
                      service::ResponseCallback::to<&EnsembleRun::on_put>(this, writes_));
    } else {
      at->tree().propose(tool_request(zookeeper::tree::Operation::create, create_body("/" + name, kPersistent)),
                         Instant::max(), service::ResponseCallback::to<&EnsembleRun::on_created>(this, writes_));
    }
  }
  void on_put(std::uint64_t number, const service::Response& response) {
    if (response.outcome == service::Outcome::ok) {
      keys_.insert(std::to_string(number));
    }
  }
  void on_created(std::uint64_t number, const service::Response& response) {
    if (response.outcome == service::Outcome::ok && zookeeper::tree::JuteReader(response.body.view()).int32() == 0) {
      znodes_.insert(std::to_string(number));
    }
  }

  // ---- final checks
  void copy_disks() {
    ensemble_.run_for(ensemble_.time_until_healed());
    std::vector<SimHost*> originals = ensemble_.hosts([](const SimHost&) { return true; });
    if (ensemble_.has_failed() || originals.size() < 2 || !wait_until_linked(ensemble_)) {
      return;
    }
    std::swap(originals.front(), originals[random_.between(0, originals.size() - 1)]);
    if (random_.chance(1, 2)) {
      start_clone(ensemble_, *originals.front());
      return;
    }
    const bool copies_one = settings_.nodes.factory.uses_members_before_commit && random_.chance(1, 2);
    originals.resize(copies_one ? 1 : originals.size());
    start_test_system(ensemble_, originals);
  }

  /// Retries a read on `host` until it succeeds, and returns the body of the response.
  Buffer read(SimHost& host, const std::string& what, const std::function<void(service::ResponseCallback)>& send) {
    std::optional<service::Response> response;
    operator_.retry("read " + what + " at " + host.name(), [&] {
      response = host.is_member() ? operator_.call(host, send) : std::nullopt;
      return response && response->outcome == service::Outcome::ok;
    });
    return ensemble_.has_failed() ? Buffer() : response->body;
  }

  void check_store(SimHost& host) {
    std::set<std::string> missing = keys_;
    const Buffer body = read(host, "the store", [&](service::ResponseCallback to) {
      host.store().range(range_request("w/", "w0", 0, false), etcd::Client::node(Instant::max()), to);
    });
    for (const KeyValue& found : read_range_response(body.view()).kvs) {
      missing.erase(found.value);
    }
    report(host, "store", missing);
  }

  void check_tree(SimHost& host) {
    std::set<std::string> missing = znodes_;
    const Buffer body = read(host, "the tree", [&](service::ResponseCallback to) {
      host.tree().read(tool_request(zookeeper::tree::Operation::get_children, path_body("/", false)), Instant::max(),
                       to);
    });
    zookeeper::tree::JuteReader reader(body.view());
    const bool is_found = reader.int32() == 0;
    for (std::int32_t left = reader.int32(); is_found && left > 0 && reader.ok(); --left) {
      missing.erase(std::string(reader.string()));
    }
    report(host, "tree", missing);
  }

  void report(const SimHost& host, const std::string& service, const std::set<std::string>& missing) {
    if (!missing.empty()) {
      ensemble_.fail("a lost write: the " + service + " of " + host.name() + " lacks " +
                     std::to_string(missing.size()) + " acknowledged writes, such as " + *missing.begin() +
                     ensemble_.describe());
    }
  }

  const RunSettings& settings_;
  Random random_;
  RunResult result_;
  std::set<std::string> keys_;    ///< the keys whose writes were acknowledged
  std::set<std::string> znodes_;  ///< the znodes whose writes were acknowledged
  std::uint64_t writes_ = 0;
  Instant end_;  ///< when writes and faults end
  Ensemble ensemble_;
  Operator operator_;
};

}  // namespace

RunSettings ensemble_settings(std::uint64_t seed, consensus::CoreFactory factory) {
  RunSettings settings = default_settings(seed, std::move(factory));
  settings.services = Services::both;
  settings.nodes.core.quorum_sizes = {};
  settings.nodes.weights.clear();
  settings.nodes.store = {};
  settings.nodes.service.request_timeout = 7 * settings.nodes.core.election_timeout;
  settings.safety_phase = kElectionTimeoutsWithFaults * settings.nodes.core.election_timeout;
  return settings;
}

RunResult run_ensemble(const RunSettings& settings) { return EnsembleRun(settings).carry_out(); }

}  // namespace quorate::sim
