#include "etcd/sim/long_lease.h"

#include "etcd/sim/requests.h"
#include "etcd/sim/store_service.h"
#include "simulator/runs/time_skips.h"

namespace quorate::sim {
namespace {

constexpr std::int64_t kLongLeaseId = 73;

}  // namespace

bool LongLease::grant(const Server& member, std::chrono::seconds ttl) {
  const std::optional<service::Outcome> outcome = call_(member, [&](service::ResponseCallback to) {
    kv_service_of(member).lease_grant(lease_grant_request(kLongLeaseId, ttl.count()),
                                      etcd::Client::node(Instant::max()), to);
  });
  return outcome == service::Outcome::ok;
}

std::optional<std::chrono::seconds> LongLease::remaining(const Server& member) {
  const std::optional<service::Outcome> outcome = call_(member, [&](service::ResponseCallback to) {
    kv_service_of(member).lease_time_to_live(lease_id_request(kLongLeaseId), etcd::Client::node(Instant::max()), to);
  });
  if (outcome != service::Outcome::ok) {
    return std::nullopt;
  }
  return std::chrono::seconds(read_lease_response(call_.body()).ttl);
}

std::optional<bool> LongLease::exists(const Server& member) {
  const std::optional<std::chrono::seconds> time = remaining(member);
  return time ? std::optional(time->count() >= 0) : std::nullopt;
}

/// A leader extends a lease that runs out while it is suspended. So the skip ends just before that, by its own clock.
bool LongLease::outlast() {
  using namespace std::chrono_literals;
  constexpr int kAttempts = 3;
  constexpr std::int64_t kPerMillion = 1'000'000;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const Server* const leader = cluster_.leader_of(node::kFirstGroup);
    if (leader == nullptr) {
      return false;
    }
    const Term term = leader->host().status(node::kFirstGroup).term;
    const auto still_leads = [&] {
      return cluster_.leader_of(node::kFirstGroup) == leader && leader->host().status(node::kFirstGroup).term == term;
    };
    if (const std::optional<std::chrono::seconds> time = remaining(*leader)) {
      skip_time(cluster_, (*time - 300ms) * kPerMillion / (kPerMillion + leader->clock.drift_per_million));
      cluster_.run_until(1600ms, [&] { return !still_leads(); });  // the reported time is rounded down
      if (still_leads()) {
        return true;
      }
    }
    cluster_.run_for(5 * cluster_.election_timeout());
  }
  return false;
}

}  // namespace quorate::sim
