#include "etcd/sim/repeated_elections.h"

#include <algorithm>

#include "etcd/sim/requests.h"
#include "etcd/sim/store_service.h"

namespace quorate::sim {

void check_leases_under_elections(Cluster& cluster, BlockingCall& call, Random random, bool may_kill) {
  constexpr std::int64_t kDead = 71;
  constexpr std::int64_t kLive = 72;
  constexpr std::chrono::seconds kTtl(2);
  constexpr int kTerms = 30;
  const auto send = [&](auto method, const Buffer& request) {
    const Server* const server = cluster.any_server(random);
    return server != nullptr && call(*server, [&](service::ResponseCallback to) {
                                  (kv_service_of(*server).*method)(request, etcd::Client::node(Instant::max()), to);
                                }) == service::Outcome::ok;
  };
  const auto grant = [&](std::int64_t id) {
    return send(&etcd::KvService::lease_grant, lease_grant_request(id, kTtl.count()));
  };
  Instant renewed = cluster.now();
  if (!grant(kDead) || !grant(kLive)) {
    return;
  }
  cluster.log_event("a lasting fault: repeated elections");
  cluster.trace({"sim.lasting_elections"});
  const Duration timeout = cluster.election_timeout();
  for (int term = 0; term < kTerms && !cluster.has_failed(); ++term) {
    if (Server* const leader = cluster.leader_of(node::kFirstGroup);
        leader != nullptr && may_kill && random.chance(1, 2)) {
      cluster.end(*leader, /*loses_power=*/false);
      cluster.start(*leader);
    } else if (leader != nullptr) {
      leader->host().replica(node::kFirstGroup).transfer_leadership(NodeId());
    }
    cluster.run_until(20 * timeout, [&] { return cluster.leader_of(node::kFirstGroup) != nullptr; });
    cluster.run_for(timeout * static_cast<int>(random.between(20, 50)) / 10);
    const Instant sent = cluster.now();
    if (sent - renewed < kTtl / 2 || !send(&etcd::KvService::lease_keep_alive, lease_id_request(kLive))) {
      continue;
    }
    if (read_lease_response(call.body()).ttl > 0) {
      renewed = sent;
    } else if (cluster.now() < renewed + Duration(kTtl) * 98 / 100) {  // a clock may run one per cent fast
      cluster.fail("E-03: with repeated elections, a lease ended before its last renewal ran out");
    }
  }
  if (send(&etcd::KvService::lease_keep_alive, lease_id_request(kDead)) && read_lease_response(call.body()).ttl > 0) {
    cluster.fail("E-03: repeated elections keep a lease alive that has no client");
  }
  send(&etcd::KvService::lease_revoke, lease_id_request(kLive));
}

}  // namespace quorate::sim
