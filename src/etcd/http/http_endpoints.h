#pragma once
// The HTTP endpoints next to the gRPC API: health, liveness, readiness, version and metrics, as in etcd.
//
// Invariants:
//   1. A health check reads through the service, like a client's request.
//   2. At most kMaxProbes probes are pending at a time. Further ones get 503 immediately.
// Owned by `server`, on the node's loop; outlives its connections.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "etcd/service/kv_service.h"
#include "net/rpc/http_target.h"
#include "net/rpc/server.h"

namespace quorate::etcd::http {

/// The etcd versions that /version shows. Clients use them to decide which features are available. The endpoint also
/// shows Quorate's own cluster version.
struct Versions {
  std::string server;
  std::string cluster;
  std::string storage;
};

/// Results of the health checks since startup, for /metrics.
struct HealthCounts {
  struct Check {
    std::uint64_t successes = 0;
    std::uint64_t failures = 0;
    bool is_ok = true;  ///< the last result
  };
  std::uint64_t successes = 0;  ///< successful checks of /health
  std::uint64_t failures = 0;
  std::uint64_t metrics_reads = 0;  ///< requests for /metrics, including the one in progress
  /// The results of each check, keyed by endpoint ("livez" or "readyz") and check name.
  std::map<std::pair<std::string_view, std::string>, Check> checks;
};

/// Whether the node can serve the clients of a service other than etcd's API.
struct ServiceCheck {
  std::string name;
  std::string failure;  ///< why the node cannot serve these clients; empty if it can
};

class HttpEndpoints : public rpc::HttpHandler {
 public:
  /// Enables /debug/vars: `vars` returns its JSON.
  void serve_vars(std::function<std::string()> vars) { vars_ = std::move(vars); }
  /// Adds the other services' checks to /readyz. They are not added to /livez or /health, whose failure usually
  /// triggers a restart, because a restart cannot restore a lost majority.
  void check_services(std::function<std::vector<ServiceCheck>()> checks) { services_ = std::move(checks); }
  using CanStopCheck = std::function<void(std::shared_ptr<rpc::HttpResponder>)>;
  /// Enables /can-stop.
  void serve_stop_check(CanStopCheck check) { stop_check_ = std::move(check); }
  /// Enables /debug/pprof, which explains what to use instead of Go's profiles.
  void serve_profiles() { serves_profiles_ = true; }
  /// The callback `metrics` returns the response body for /metrics.
  HttpEndpoints(KvService& service, const env::Clock& clock, std::function<std::string()> metrics, Versions versions);
  ~HttpEndpoints() override;
  HttpEndpoints(const HttpEndpoints&) = delete;
  HttpEndpoints& operator=(const HttpEndpoints&) = delete;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

  [[nodiscard]] const HealthCounts& health_counts() const { return counts_; }

 private:
  enum class Check : std::uint8_t { data_corruption, serializable_read, linearizable_read, non_learner, service };
  struct Outcome {
    Check check;
    std::string name{};
    bool excluded = false;
    std::string failure{};  ///< empty if healthy
  };
  /// A health request that is waiting for its reads.
  struct Probe {
    std::shared_ptr<rpc::HttpResponder> responder;
    bool is_health = false;  ///< true for /health, false for /livez and /readyz
    std::string_view type;   ///< "livez" or "readyz"
    bool verbose = false;
    std::vector<Outcome> outcomes;
    std::vector<Ticket> tickets;
    std::size_t waiting = 0;
  };

  [[nodiscard]] std::vector<Outcome> readiness_checks() const;
  void begin_health(const quorate::http::Target& target, std::shared_ptr<rpc::HttpResponder> responder);
  void begin_checks(const quorate::http::Target& target, std::string_view root, std::vector<Outcome> checks,
                    std::shared_ptr<rpc::HttpResponder> responder);
  void run(std::unique_ptr<Probe> probe);
  void on_read(std::uint64_t token, const service::Response& response);
  void complete(std::size_t slot);
  [[nodiscard]] rpc::HttpResponse health_page(std::string_view failure);
  void count(const Probe& probe);
  [[nodiscard]] static rpc::HttpResponse checks_page(const Probe& probe);
  [[nodiscard]] bool has_alarm(std::int32_t type) const;

  KvService& service_;
  const env::Clock& clock_;
  std::function<std::string()> metrics_;
  Versions versions_;
  std::function<std::string()> vars_;
  std::function<std::vector<ServiceCheck>()> services_;
  CanStopCheck stop_check_;
  bool serves_profiles_ = false;
  std::vector<std::unique_ptr<Probe>> probes_;  ///< indexed by slot; null if the slot is free
  HealthCounts counts_;
};

}  // namespace quorate::etcd::http
