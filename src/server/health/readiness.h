#pragma once
// Leads from "started" to "ready to serve client requests". For that, a first write of this member must be committed
// and executed here, which proves that a majority works. Until then the log says what is missing.
//
// Owned by the node, on the loop.

#include <functional>
#include <string>

#include "env/clock.h"
#include "env/loop.h"
#include "etcd/service/kv_service.h"
#include "group/host/host.h"
#include "server/health/peer_probes.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

class Readiness {
 public:
  /// `ready` is called once.
  Readiness(const ClusterIdentity& identity, group::Host& host, service::KvService& service, env::Loop& loop,
            const env::Clock& clock, PeerProbes& probes, EventLog& log, std::function<void()> ready);
  ~Readiness();
  Readiness(const Readiness&) = delete;
  Readiness& operator=(const Readiness&) = delete;

  /// Begins to publish `member` (an encoded etcdserverpb.Member) through consensus.
  void start(Buffer member);
  [[nodiscard]] bool is_ready() const { return ready_done_; }

 private:
  void publish(std::uint64_t);
  void on_published(std::uint64_t, const service::Answer& answer);
  void ask_absent_peers(std::uint64_t);
  void explain(std::uint64_t);
  [[nodiscard]] std::string missing_majority() const;

  const ClusterIdentity& identity_;
  group::Host& host_;
  service::KvService& service_;
  env::Loop& loop_;
  const env::Clock& clock_;
  PeerProbes& probes_;
  EventLog& log_;
  std::function<void()> ready_;
  Buffer member_;
  env::TimerId retry_timer_ = 0;
  env::TimerId explain_timer_ = 0;
  bool ready_done_ = false;
};

}  // namespace quorate::server
