#include "simulator/runs/time_skips.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace quorate::sim {
namespace {

class TimeSkips {
 public:
  TimeSkips(Cluster& cluster, std::span<const std::unique_ptr<Workload>> workloads, Random random)
      : cluster_(cluster), workloads_(workloads), random_(random) {}

  void run() {
    using namespace std::chrono_literals;
    static constexpr std::array<std::chrono::seconds, 4> kTtls = {20min, 3h, 24h, 14 * 24h};
    const std::chrono::seconds ttl = kTtls[random_.between(0, kTtls.size() - 1)];
    correct_clocks();
    const std::vector<Workload*> products = write_values(ttl);

    const int first_percent = static_cast<int>(random_.between(1, 89));
    for (const int percent : {first_percent, 90 - first_percent}) {
      skip_with_crashes(ttl * percent / 100);
    }
    for (Workload* product : products) {
      if (!has_value(*product)) {
        cluster_.fail("I-61: a value has expired after 90% of its TTL of " + rounded_time(ttl));
      }
    }

    skip_with_crashes(ttl * 15 / 100);
    for (Workload* product : products) {
      require_expiry(*product, ttl);
    }
  }

 private:
  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }

  /// TTLs promise nothing while a majority of the clocks is wrong.
  void correct_clocks() {
    for (Server* server : cluster_.servers()) {
      cluster_.set_clock(*server, 0);
    }
    cluster_.run_for(3 * timeout());
  }

  /// Returns the products that now have a value with this TTL.
  std::vector<Workload*> write_values(std::chrono::seconds ttl) {
    std::vector<Workload*> products;
    for (const auto& workload : workloads_) {
      Server* const member = cluster_.any_server(random_);
      if (member != nullptr && workload->write_long_lived(*member, ttl)) {
        products.push_back(workload.get());
      }
    }
    return products;
  }

  void skip_with_crashes(Duration time) {
    crash_some();
    skip_time(cluster_, time);
    cluster_.run_for(timeout() * static_cast<int>(random_.between(0, 30)) / 10);  // the periodic work begins
    crash_some();
    cluster_.start_all();
    for (Server* server : cluster_.servers()) {
      require_service(*server);
    }
  }

  void crash_some() {
    for (Server* server : cluster_.servers(&Server::is_running)) {
      if (random_.chance(1, 6)) {
        cluster_.log_event(server->name() + " crashes");
        cluster_.end(*server, /*loses_power=*/false);
      }
    }
  }

  void require_service(Server& server) {
    for (const auto& workload : workloads_) {
      for (const Access access : {Access::write, Access::read}) {
        cluster_.retry("use " + server.name() + " after a skip of time", timeout(), [&] {
          return server.is_member() && server.node().is_ready() &&
                 workload->try_access(server, access, /*is_connected=*/true) != AccessResult::failed;
        });
      }
    }
  }

  [[nodiscard]] bool has_value(Workload& product) {
    std::optional<bool> exists;
    cluster_.retry("read a value with a TTL", timeout(), [&] {
      if (Server* const member = cluster_.any_server(random_)) {
        exists = product.has_long_lived(*member);
      }
      return exists.has_value();
    });
    return exists.value_or(false);
  }

  void require_expiry(Workload& product, std::chrono::seconds ttl) {
    constexpr int kElectionTimeoutsToExpire = 60;
    if (cluster_.has_failed() || !product.outlast_long_lived()) {
      return;
    }
    const Instant limit = cluster_.now() + kElectionTimeoutsToExpire * timeout();
    while (has_value(product)) {
      if (cluster_.now() > limit) {
        cluster_.fail("I-61: a value has outlived its TTL of " + rounded_time(ttl) + cluster_.describe());
      }
      cluster_.run_for(timeout());
    }
    cluster_.trace({"sim.long_ttl_expired"});
  }

  Cluster& cluster_;
  const std::span<const std::unique_ptr<Workload>> workloads_;
  Random random_;
};

}  // namespace

void run_time_skips(Cluster& cluster, std::span<const std::unique_ptr<Workload>> workloads, Random random) {
  if (!cluster.has_failed() && std::ranges::all_of(cluster.servers(), &Server::is_member)) {
    cluster.trace({"sim.time_skips"});
    TimeSkips(cluster, workloads, random).run();
  }
}

void skip_time(Cluster& cluster, Duration time) {
  cluster.log_event("all clocks skip " + rounded_time(time));
  cluster.queue().advance_to(cluster.now() + time);
  for (Server* server : cluster.servers()) {
    server->paused_until = std::max(server->paused_until, cluster.now());  // the checks count time from here
  }
}

}  // namespace quorate::sim
