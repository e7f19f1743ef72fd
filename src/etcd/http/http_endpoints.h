#pragma once
// The HTTP endpoints next to the gRPC API: health, liveness, readiness, version and metrics, as in etcd.
//
// Invariants:
//   1. A health check reads through the service, like a client's request.
//   2. Concurrent probes share their reads, so a flood of them takes nothing from the service.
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
#include "net/rpc/shared_check.h"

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
    bool is_health = false;   ///< true for /health, false for /livez and /readyz
    std::string_view type{};  ///< "livez" or "readyz"
    bool verbose = false;
    std::vector<Outcome> outcomes{};
    std::size_t next = 0;  ///< the first outcome that is still unknown
  };
  /// The linearizable or the serializable read of all probes.
  class Read {
   public:
    Read(HttpEndpoints& owner, std::string_view request);
    ~Read();
    Read(const Read&) = delete;
    Read& operator=(const Read&) = delete;

    rpc::SharedCheck check;

   private:
    void on_response(std::uint64_t, const service::Response& response);

    KvService& service_;
    Ticket ticket_ = 0;
  };

  [[nodiscard]] std::vector<Outcome> readiness_checks() const;
  void begin_health(const quorate::http::Target& target, std::shared_ptr<rpc::HttpResponder> responder);
  void begin_checks(const quorate::http::Target& target, std::string_view root, std::vector<Outcome> checks,
                    std::shared_ptr<rpc::HttpResponder> responder);
  /// Runs the probe's remaining checks one after the other, and responds.
  void run(Probe probe, std::shared_ptr<rpc::HttpResponder> responder);
  /// Returns the read that the check needs. If there is none, `outcome` has the result.
  [[nodiscard]] Read* check_locally(Outcome& outcome);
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
  Read serializable_read_;
  Read linearizable_read_;
  HealthCounts counts_;
};

}  // namespace quorate::etcd::http
