#pragma once
// A simulated operator that adds, removes and replaces servers through the membership API, one at a time and during
// faults. Once per run, a server may be lost permanently.
//
// Its functions advance virtual time until they are done. A change that never completes is a violation.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "service/change_request.h"
#include "service/response.h"
#include "simulator/runs/workload.h"

namespace quorate::sim {

/// True if /readyz would succeed for all services of the server.
[[nodiscard]] bool reports_ready(const Server& server);

class MemberOperator {
 public:
  static constexpr std::uint32_t kMaxHosts = 9;

  MemberOperator(Cluster& cluster, const std::vector<std::unique_ptr<Workload>>& workloads, Random random)
      : cluster_(cluster), workloads_(workloads), random_(random) {}

  /// Makes a random change every few election timeouts. The last one begins before `end`.
  void work_until(Instant end);

 private:
  void change_servers();
  /// Wipes the disk of `server` as soon as the cluster can do without it, and starts a new server in its place.
  void replace_server(Server& server);
  [[nodiscard]] bool may_stop(const Server& server);
  void add_server();
  void remove_server(Server& leaving);
  void lose(Server& server);
  [[nodiscard]] bool can_lose_one() const;
  void request_change(const Server& member, const service::MemberChange& change);
  void on_response(std::uint64_t, const service::Response& response);
  /// Calls `attempt` with a random member, again and again, until it returns true.
  void retry(const std::string& what, const std::function<bool(Server&)>& attempt);

  Cluster& cluster_;
  const std::vector<std::unique_ptr<Workload>>& workloads_;
  Random random_;
  bool has_lost_one_ = false;
};

}  // namespace quorate::sim
