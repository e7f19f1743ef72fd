#pragma once
// A simulated cluster with etcd's store, a client that remembers its acknowledged writes, and the operator's commands.
//
// All functions are blocking: they run the simulation. `transcript` has all that has happened.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "doctor/diagnosis/diagnosis.h"
#include "etcd/hosting/health_findings.h"
#include "etcd/sim/requests.h"
#include "etcd/sim/store_service.h"
#include "simulator/runs/blocking_call.h"
#include "tests/model/advice/machine_for_test.h"

namespace quorate::advice {

class Site {
 public:
  static constexpr Duration kElectionTimeout = std::chrono::milliseconds(100);
  /// The revision of each key. Each key is written once.
  using Writes = std::map<std::string, std::int64_t>;

  Site(const consensus::CoreFactory& protocol, std::uint32_t size, std::uint64_t seed)
      : cluster(settings_of(protocol, size, seed), sim::Random(seed), result_) {
    cluster.services.emplace_back([](sim::Server& server, node::Node& node) {
      return std::make_unique<sim::StoreService>(server, node, sim::StoreService::Options());
    });
    cluster.check_cores();
    cluster.end_checks(nullptr);  // they assume that disks forget nothing
    while (members.size() < size) {
      members.push_back(&cluster.add<Machine>(cluster.next_identity(cluster.initial_members(), true)));
    }
    std::ranges::for_each(members, &Machine::try_start);
    wait(5);
  }
  ~Site() { cluster.remove_servers(); }

  void note(const std::string& line) { transcript += line + "\n"; }
  /// The simulator's own complaint, such as a node that does not start; empty if it has none.
  [[nodiscard]] const std::string& violation() const { return result_.violation; }
  void wait(int election_timeouts) { cluster.run_for(election_timeouts * kElectionTimeout); }

  // ---- the network

  /// If `from_doctor_too`, the operator's workstation cannot reach the machine either.
  void cut_off(const Machine& machine, bool from_doctor_too) {
    for (std::uint32_t other = 1; other <= cluster.host_count(); ++other) {
      if (other != machine.number()) {
        cluster.network().block(machine.number(), other);
        cluster.network().block(other, machine.number());
      }
    }
    cut_off_[&machine] |= from_doctor_too;
  }
  /// Returns false if nothing was wrong with this machine's network.
  bool reconnect(const Machine& machine) {
    cluster.network().heal(machine.number());
    const bool was_cut_off = cut_off_.erase(&machine) != 0;
    for (const auto& [other, from_doctor_too] : cut_off_) {
      cut_off(*other, from_doctor_too);
    }
    return was_cut_off;
  }

  // ---- the client

  /// Writes a new key through the member. Returns true if that is acknowledged.
  bool write(const Machine& member) {
    const std::string key = "k" + std::to_string(++keys_);
    const bool is_written = request(member, [&](Instant deadline, service::ResponseCallback to) {
      sim::kv_service_of(member).put(sim::put_request(key, "value"), etcd::Client::node(deadline), to);
    });
    if (is_written) {
      acknowledged_[key] = sim::kv_service_of(member).store().revision();
    }
    return is_written;
  }
  /// Returns the number of members that acknowledge a write.
  std::size_t write_through_each_member() {
    return static_cast<std::size_t>(std::ranges::count_if(members, [this](const Machine* one) { return write(*one); }));
  }
  /// The acknowledged writes that a linearizable read at the member lacks; none if the read fails.
  [[nodiscard]] std::optional<Writes> writes_missing_at(const Machine& member) {
    if (!request(member, [&](Instant deadline, service::ResponseCallback to) {
          sim::kv_service_of(member).range(sim::range_request("k", "l", 0, false), etcd::Client::node(deadline), to);
        })) {
      return std::nullopt;
    }
    Writes missing = acknowledged_;
    for (const sim::KeyValue& found : sim::read_range_response(call_.body()).kvs) {
      missing.erase(found.key);
    }
    return missing;
  }

  // ---- the commands

  /// `quorate doctor` with the endpoints of all members. A member's endpoint is its name.
  [[nodiscard]] doctor::Diagnosis run_doctor() {
    std::vector<health::NodeReport> reports;
    doctor::Evidence evidence;
    for (const Machine* member : members) {
      const health::Reply reply = reply_of(*member);
      const bool has_reported = reply == health::Reply::received;
      evidence.query_results[member->id()] = {reply, member->name(), has_reported ? "" : "no response"};
      if (has_reported) {
        reports.push_back(report_of(*member));
      }
    }
    return doctor::diagnose(health::ClusterSummary(std::move(reports)), evidence);
  }

  /// `quorate member remove`, `add` or `promote`. Like the guide, it repeats a command that fails.
  [[nodiscard]] bool change_members(const service::MemberChange& change) {
    for (int attempt = 0; attempt < kAttempts; ++attempt, wait(2)) {
      for (const Machine* member : members) {
        if (request(*member, [&](Instant deadline, service::ResponseCallback to) {
              member->node().member_sync().members().change(change, deadline, to);
            })) {
          return true;
        }
      }
    }
    return false;
  }

  /// Starts a new machine as the member that was added last.
  void start_new_member() {
    std::vector<NodeId> ids;
    ClusterId cluster_id;
    for (const Machine* member : members) {
      ids.push_back(member->id());
      cluster_id = member->is_member() ? member->node().log_facts().cluster : cluster_id;
    }
    ids.push_back(cluster.next_id());
    cluster::ClusterIdentity identity = cluster.next_identity(ids, false);
    identity.cluster = cluster_id;
    members.push_back(&cluster.add<Machine>(std::move(identity)));
    members.back()->try_start();
  }

  std::string transcript;
  std::vector<Machine*> members;  ///< in the order of their ids, with those that are lost but not replaced yet

 private:
  static constexpr int kAttempts = 5;

  static sim::NodeSettings settings_of(const consensus::CoreFactory& protocol, std::uint32_t size, std::uint64_t seed) {
    sim::NodeSettings settings{
        .node_count = size,
        .factory = protocol,
        .core = {.heartbeat_interval = kElectionTimeout / 5, .election_timeout = kElectionTimeout},
        .service = {.steady_link_after = kElectionTimeout, .election_timeout = kElectionTimeout},
        .log = {.segment_bytes = 1U << 16},
        .options_seed = seed};
    settings.service.request_timeout = 5 * kElectionTimeout;
    return settings;
  }

  [[nodiscard]] health::Reply reply_of(const Machine& member) const {
    const auto cut = cut_off_.find(&member);
    if (member.is_gone || member.is_off || (cut != cut_off_.end() && cut->second)) {
      return health::Reply::unknown;
    }
    if (!member.is_running()) {
      return health::Reply::no_listener;
    }
    return member.is_frozen() ? health::Reply::silence : health::Reply::received;
  }

  /// Adds what the server's etcd service and the command add.
  [[nodiscard]] static health::NodeReport report_of(const Machine& member) {
    health::NodeReport report = member.node().health().report();
    const health::ServiceReport store =
        etcd::etcd_health(static_cast<std::uint64_t>(sim::kv_service_of(member).store().revision()));
    report.services.front().revision = store.revision;
    report.services.front().recovery_advice = store.recovery_advice;
    report.endpoint = member.name();
    return report;
  }

  bool request(const Machine& member, const std::function<void(Instant, service::ResponseCallback)>& send) {
    const auto send_now = [&](service::ResponseCallback to) { send(member.now() + 3 * kElectionTimeout, to); };
    return reply_of(member) == health::Reply::received && member.node().is_ready() &&
           call_(member, send_now) == service::Outcome::ok;
  }

  sim::RunResult result_;

 public:
  sim::Cluster cluster;

 private:
  sim::BlockingCall call_{cluster};
  std::map<const Machine*, bool> cut_off_;
  std::uint64_t keys_ = 0;
  Writes acknowledged_;
};

}  // namespace quorate::advice
