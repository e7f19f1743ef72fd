#include "simulator/sim/faults/slow_network.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "simulator/sim/core_checks.h"
#include "simulator/sim/faults/steadiness_check.h"

namespace quorate::sim {
namespace {

// In election timeouts.
constexpr int kTimeToStart = 30;
constexpr int kTimeForAWrite = 15;
constexpr int kTimeToGiveWay = 30;

class SlowNetwork {
 public:
  SlowNetwork(Cluster& cluster, CoreChecks& cores, Random random, const std::vector<StartWrite>& products)
      : cluster_(cluster), random_(random), products_(products) {
    cores.add(check_);
  }

  void run() {
    start();
    if (!cluster_.has_failed()) {
      switch (random_.between(0, 7)) {
        case 0:
        case 1:
        case 2: write_large_values(); break;
        case 3:
        case 4: catch_up(); break;
        case 5:
        case 6: interrupt_links(); break;
        default: break_mtu();
      }
    }
    cluster_.record_event_totals();
    for (Server* server : cluster_.servers()) {
      cluster_.end(*server, false);  // their requests and their cores refer to this object
    }
  }

 private:
  struct Write {
    GroupId group;
    std::optional<bool> has_succeeded;
  };

  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }
  [[nodiscard]] Duration percent_of_timeout(std::uint64_t min, std::uint64_t max) {
    return timeout() * static_cast<int>(random_.between(min, max)) / 100;
  }
  [[nodiscard]] std::vector<Server*> all_but(const Server& one) const {
    return cluster_.servers([&one](const Server& other) { return &other != &one; });
  }
  [[nodiscard]] Server& any_of(const std::vector<Server*>& some) { return *some[random_.between(0, some.size() - 1)]; }
  /// The leader of the group that the first product writes to, or else any member.
  [[nodiscard]] Server& leader() {
    Server* const found = cluster_.leader_of(first_group_);
    return found != nullptr ? *found : *cluster_.any(random_);
  }
  void begin(std::string what, std::string_view trace_point) {
    what_ = std::move(what);
    cluster_.log_event("a slow network: " + what_);
    cluster_.trace({trace_point});
    check_.begin();
  }
  /// `missing` is what the cluster has not achieved in time, if anything. A broken invariant may be the reason.
  void conclude(const std::string& missing) {
    std::string violation = check_.violation();
    violation = violation.empty() && !missing.empty() ? "V-11: " + missing : violation;
    if (!violation.empty()) {
      cluster_.fail(violation + "; with " + what_ + cluster_.describe());
    }
  }

  void start() {
    cluster_.add_to_hash(cluster_.result().trace_hash);
    cluster_.log_event("a new cluster, with the default timeouts");
    cluster_.start_all();
    for (Server* server : cluster_.servers()) {
      const auto is_ready = [server] { return server->is_member() && server->node().is_ready(); };
      for (std::size_t product = products_.size(); product-- > 0;) {
        cluster_.retry("write through " + server->name(), timeout() / 4, [&] {
          return cluster_.run_until(kTimeToStart * timeout(), is_ready) && await(write(*server, product, 1));
        });
      }
    }
    first_group_ = writes_.empty() ? GroupId() : writes_.back().group;
    cluster_.run_for(timeout());
  }

  // ---- the cases

  void write_large_values() {
    const std::uint64_t layout = random_.between(0, 2);
    const PathShape shape = draw_slow_shape(/*is_far=*/layout == 0);
    Server& remote = any_of(all_but(leader()));
    for (const Server* one : layout == 2 ? std::vector{&remote} : cluster_.servers()) {
      shape_links(*one, shape);
    }
    begin("large writes, and " + text_of(shape) + (layout == 2 ? " to " + remote.name() : " between all"),
          "sim.slow_large_writes");
    writers_ = random_.chance(2, 3) ? all_but(remote) : cluster_.servers();  // a member without clients says little
    work_for(percent_of_timeout(0, 200));
    bool is_done = true;
    for (std::uint64_t left = random_.between(1, 2); left > 0 && is_done; --left) {
      Server& member = random_.chance(1, 2) ? leader() : any_of(writers_);
      const std::size_t product = random_.between(0, products_.size() - 1);
      await(write(member, product, bytes_in(percent_of_timeout(120, 200), shape)));
      is_done = await_replicas(kTimeForAWrite * timeout());
    }
    conclude(is_done && finish_writes() ? "" : "a large write does not reach all members");
  }

  void catch_up() {
    const PathShape shape = draw_slow_shape(/*is_far=*/false);
    Server& late = any_of(all_but(leader()));
    cluster_.end(late, false);
    const Duration time = percent_of_timeout(400, 700);
    const std::size_t product = random_.between(0, products_.size() - 1);
    const std::uint64_t count = random_.between(20, 40);
    for (std::uint64_t i = 0; i < count; ++i) {
      await(write(any_of(all_but(late)), product, bytes_in(time, shape) / count));
    }
    cluster_.run_for(2 * timeout());  // the others may discard their logs
    shape_links(late, shape);
    cluster_.start(late);
    const bool has_dropouts = random_.chance(2, 3);
    begin(late.name() + " catching up over " + text_of(shape) + (has_dropouts ? " with dropouts" : ""),
          "sim.slow_catch_up");
    writers_ = all_but(late);
    const Instant limit = cluster_.now() + 3 * time + kTimeForAWrite * timeout();
    const std::map<GroupId, LogIndex> commits = commit_indexes();
    const auto has_caught_up = [&] { return has_applied(late, commits); };
    for (Duration pause = percent_of_timeout(50, 250);
         !work_until(pause, has_caught_up) && cluster_.now() < limit && !cluster_.has_failed();
         pause = percent_of_timeout(300, 600)) {
      if (has_dropouts) {
        drop_out(late, percent_of_timeout(30, 80));
      }
    }
    conclude(has_caught_up() && finish_writes() ? "" : late.name() + " does not catch up");
  }

  /// With the doubling of the retransmission timeout, a dropout stalls a stream for less than five election timeouts.
  void interrupt_links() {
    Server& victim = random_.chance(5, 6) ? any_of(all_but(leader())) : leader();
    shape_links(victim, {.delay = percent_of_timeout(0, 3)});
    begin("dropouts of " + victim.name(), "sim.slow_dropouts");
    writers_ = cluster_.servers();
    bool is_done = true;
    for (std::uint64_t left = random_.between(1, 2); left > 0 && is_done; --left) {
      work_for(percent_of_timeout(50, 150));
      const Duration time = percent_of_timeout(20, 200);
      drop_out(victim, time);
      write(victim, random_.between(0, products_.size() - 1), 1);
      work_for(time);
      for (const Server* other : random_.chance(1, 3) ? all_but(victim) : std::vector<Server*>()) {
        cluster_.network().reset_streams(victim.number(), other->number());
      }
      is_done = await_replicas(kTimeForAWrite * timeout()) && finish_writes();
    }
    conclude(is_done ? "" : "a write has no result, or a member stays behind");
  }

  void break_mtu() {
    Server& victim = leader();
    const bool is_mutual = random_.chance(1, 2);
    for (const Server* other : all_but(victim)) {
      cluster_.network().shape(victim.number(), other->number(), {.has_wrong_mtu = true});
      cluster_.network().shape(other->number(), victim.number(), {.has_wrong_mtu = is_mutual});
    }
    begin("a wrong MTU on " + victim.name(), "sim.slow_wrong_mtu");
    const std::size_t bytes = std::size_t{1} << random_.between(11, 15);
    write(victim, 0, bytes);
    const Instant limit = cluster_.now() + kTimeToGiveWay * timeout();
    while (!cluster_.has_failed() && !await(write(any_of(all_but(victim)), 0, bytes))) {
      if (cluster_.now() > limit) {
        cluster_.fail("V-11: with " + what_ + ", the others cannot write a large value" + cluster_.describe());
      }
      cluster_.run_for(timeout());
    }
  }

  // ---- the links

  /// The smallest window of a peer link, 16 KiB, takes less than a tenth of an election timeout.
  [[nodiscard]] PathShape draw_slow_shape(bool is_far) {
    return {.bytes_per_second = 1000 * random_.between(200, 300),
            .delay = is_far ? percent_of_timeout(3, 7) : percent_of_timeout(0, 2),
            .router_queue = percent_of_timeout(2, 10),
            .kernel_bytes = std::size_t{1} << random_.between(16, 22),
            .stall_per_mille = is_far ? random_.between(5, 30) : 0};
  }

  [[nodiscard]] static std::string text_of(const PathShape& shape) {
    return std::to_string(shape.bytes_per_second / 1000) + " KB/s and " +
           std::to_string(2 * shape.delay / std::chrono::milliseconds(1)) + " ms" +
           (shape.stall_per_mille == 0 ? "" : " and packet loss");
  }

  [[nodiscard]] static std::uint64_t bytes_in(Duration time, const PathShape& shape) {
    return shape.bytes_per_second * static_cast<std::uint64_t>(time / std::chrono::milliseconds(1)) / 1000;
  }

  void shape_links(const Server& one, const PathShape& shape) {
    for (const Server* other : all_but(one)) {
      cluster_.network().shape(one.number(), other->number(), shape);
      cluster_.network().shape(other->number(), one.number(), shape);
    }
  }

  void drop_out(const Server& one, Duration time) {
    cluster_.log_event("the packets of " + one.name() + " are lost for " + rounded_time(time));
    check_.on_dropout(one, time);
    for (const Server* other : all_but(one)) {
      cluster_.network().drop_out(one.number(), other->number(), time);
    }
  }

  // ---- the clients

  /// The value has only letters, and does not compress.
  const Write& write(Server& member, std::size_t product, std::uint64_t bytes) {
    std::string value(static_cast<std::size_t>(bytes), 'a');
    std::uint64_t bits = 0;
    for (std::size_t i = 0; i < value.size(); ++i, bits >>= 4) {
      bits = i % 16 == 0 ? random_.next() : bits;
      value[i] = static_cast<char>((i % 2 == 0 ? 'a' : 'A') + static_cast<int>(bits % 16));
    }
    check_.on_write_started(value.size());
    Write& made = writes_.emplace_back();
    made.group =
        products_[product](member, value, [this, &made, &member, at = cluster_.now()](const std::string& error) {
          made.has_succeeded = error.empty();
          if (!error.empty()) {
            cluster_.log_event("a write through " + member.name() + " fails: " + error);
            check_.on_write_failed(member, made.group, at, error);
          }
        });
    return made;
  }

  /// Like Cluster::run_until(), but with small writes through `writers_`, and it polls `done` less often.
  bool work_until(Duration time, const std::function<bool()>& done) {
    for (const Instant end = cluster_.now() + time; !done() && cluster_.now() < end && !cluster_.has_failed();) {
      if (!writers_.empty()) {
        Server& member = any_of(writers_);
        write(member, random_.between(0, products_.size() - 1), 1);
      }
      cluster_.run_for(std::min(percent_of_timeout(5, 35), end - cluster_.now()));
    }
    return done();
  }
  void work_for(Duration time) {
    work_until(time, [] { return false; });
  }

  bool await(const Write& write) {
    const auto has_result = [&write] { return write.has_succeeded.has_value(); };
    const Duration limit = kTimeForAWrite * timeout();
    writers_.empty() ? cluster_.run_until(limit, has_result) : work_until(limit, has_result);
    return write.has_succeeded.value_or(false);
  }

  /// True if all writes since the last call get a result.
  bool finish_writes() {
    return cluster_.run_until(kTimeForAWrite * timeout(), [this] {
      while (finished_ < writes_.size() && writes_[finished_].has_succeeded) {
        ++finished_;
      }
      return finished_ == writes_.size();
    });
  }

  // ---- the replicas

  [[nodiscard]] std::map<GroupId, LogIndex> commit_indexes() const {
    std::map<GroupId, LogIndex> commits;
    for (const Server* member : cluster_.members()) {
      for (const GroupId group : member->host().groups()) {
        commits[group] = std::max(commits[group], member->host().status(group).commit);
      }
    }
    return commits;
  }

  [[nodiscard]] static bool has_applied(const Server& one, const std::map<GroupId, LogIndex>& commits) {
    return one.is_member() && std::ranges::all_of(commits, [&one](const auto& commit) {
             return one.host().has_group(commit.first) && one.host().replica(commit.first).applied() >= commit.second;
           });
  }

  /// True if all members apply what is committed now.
  bool await_replicas(Duration time) {
    return work_until(time, [this, commits = commit_indexes()] {
      return std::ranges::all_of(cluster_.servers(), [&](const Server* one) { return has_applied(*one, commits); });
    });
  }

  Cluster& cluster_;
  Random random_;
  const std::vector<StartWrite>& products_;
  SteadinessCheck check_{cluster_};
  std::string what_;
  GroupId first_group_;
  std::vector<Server*> writers_;
  std::deque<Write> writes_;
  std::size_t finished_ = 0;  ///< this many of the first writes have a result
};

}  // namespace

void run_slow_network(Cluster& cluster, CoreChecks& cores, Random random, const std::vector<StartWrite>& products) {
  SlowNetwork(cluster, cores, random, products).run();
}

}  // namespace quorate::sim
