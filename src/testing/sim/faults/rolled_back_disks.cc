#include "testing/sim/faults/rolled_back_disks.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "codec/crc32c.h"
#include "consensus/quorum/quorum.h"
#include "group/range_groups.h"
#include "testing/sim/core_checks.h"

namespace quorate::sim {
namespace {

constexpr int kElectionTimeoutsForRepair = 200;
/// Adjacent ranges are recovered one after another, and each takes about ten election timeouts. A run can have a range
/// for each of its 80 keys.
constexpr int kElectionTimeoutsForRecovery = 1000;

/// Records the entries that each member commits, without using the lineage that the nodes keep.
class CommittedEntries final : public CoreObserver {
 public:
  explicit CommittedEntries(Cluster& cluster) : cluster_(cluster) {}

  /// Forgets what the member has committed since `time`.
  void forget(NodeId member, Instant time) {
    std::erase_if(committed_[member], [time](const auto& one) { return one.second.at >= time; });
  }
  void forget_disk(NodeId member) {
    committed_.erase(member);
    std::erase_if(written_, [member](const auto& one) { return one.first.id() == member; });
  }
  /// Notes that no heartbeat has told the member that its peers have what it has committed since `time`.
  void note_unproven(NodeId member, Instant time) {
    for (auto& [place, value] : committed_[member]) {
      value.is_unproven |= value.at >= time;
    }
  }
  void forget_deleted_replicas(const Server& server) {
    std::erase_if(committed_[server.id()], [&server](const auto& one) {
      return one.second.may_vanish() && !server.host().has_group(one.first.first);
    });
  }
  /// True if `one` has committed a no-op where `other` had another entry, in a replica that `other` has deleted.
  [[nodiscard]] bool has_outdated_noop(const Server& one, const Server& other) {
    return std::ranges::any_of(committed_[one.id()], [&](const auto& entry) {
      const auto& [place, value] = entry;
      return value.is_noop && !other.host().has_group(place.first) && differs(other.id(), place, value);
    });
  }
  void compare(NodeId one, NodeId other) {
    for (const auto& [place, value] : committed_[one]) {
      if (differs(other, place, value)) {
        cluster_.fail_always("I-24: " + short_name_of(one) + " and " + short_name_of(other) +
                             " both serve, and have committed different entries at " + place.second + " of group " +
                             std::to_string(place.first.value()) + cluster_.describe());
      }
    }
  }

 private:
  /// A group with an index, or with the name of a cell.
  using Place = std::pair<GroupId, std::string>;
  struct Value {
    Term term;
    std::uint32_t checksum = 0;
    bool is_noop = false;
    bool is_unproven = false;
    Instant at{};

    /// True if its replica may be deleted without a comparison. An outdated range may commit a no-op.
    [[nodiscard]] bool may_vanish() const { return is_noop || is_unproven; }
  };

  void on_core_start(const ReplicaId& replica, const consensus::CoreConfig& /*config*/,
                     const consensus::PersistedState& state) override {
    if (state.log.empty() && state.discarded.index.is_none()) {  // it may take the place of a deleted replica
      std::erase_if(committed_[replica.id()],
                    [&](const auto& one) { return one.second.may_vanish() && one.first.first == replica.group; });
    }
    std::erase_if(written_[replica], [&state](const auto& one) {
      return !std::ranges::binary_search(state.log, EntryId{one.first, one.second.term}, {},
                                         &consensus::PersistedState::Slot::id);
    });
  }

  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core&) override {
    std::map<LogIndex, Value>& log = written_[replica];
    if (const auto* write = std::get_if<consensus::Persist>(&effect)) {
      for (const consensus::PersistOp& op : write->ops) {
        if (const auto* put = std::get_if<consensus::Put>(&op)) {
          log[put->entry.id.index] = {put->entry.id.term, codec::crc32c(put->entry.payload.view()),
                                      put->entry.kind == consensus::EntryKind::noop};
        } else if (std::holds_alternative<consensus::ResetTo>(op)) {
          log.clear();
        }
      }
    } else if (const auto* commit = std::get_if<consensus::Commit>(&effect)) {
      for (; !log.empty() && log.begin()->first <= commit->up_to; log.erase(log.begin())) {
        add(replica, std::to_string(log.begin()->first.value()), log.begin()->second);
      }
    }
  }

  void on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen, const consensus::Core&) override {
    add(replica, std::string(chosen.cell.view()), {Term(), codec::crc32c(chosen.value.view())});
  }

  /// Keeps the first value. If the member commits another one and goes on serving, that differs from the other members.
  void add(const ReplicaId& replica, std::string name, Value value) {
    value.at = cluster_.now();
    committed_[replica.id()].try_emplace({replica.group, std::move(name)}, value);
  }

  [[nodiscard]] bool differs(NodeId member, const Place& place, const Value& value) {
    const auto found = committed_[member].find(place);
    return found != committed_[member].end() &&
           (found->second.term != value.term || found->second.checksum != value.checksum);
  }

  Cluster& cluster_;
  std::map<ReplicaId, std::map<LogIndex, Value>> written_;
  std::map<NodeId, std::map<Place, Value>> committed_;
};

class Rollback final : ClusterObserver {
 public:
  Rollback(Cluster& cluster, Random random, const std::vector<TryAccess>& products)
      : cluster_(cluster), random_(random), products_(products), all_(cluster.servers()) {
    cluster_.observers.push_back(this);
  }
  ~Rollback() override { std::erase(cluster_.observers, static_cast<ClusterObserver*>(this)); }

  void carry_out(bool may_lose_writes) {
    if (cluster_.mix().finish_upgrade()) {
      std::ranges::for_each(all_, [this](Server* server) { restart(*server); });
    }
    await_repair("before the rollback");
    if (has_lost_voter()) {
      return;
    }
    cluster_.end_checks(&entries_);
    copy_disks(may_lose_writes);
    const auto intact = cluster_.servers([this](const Server& one) { return !copies_.contains(one.number()); });
    if (were_stopped_ && intact.size() > 1 && random_.chance(1, 3)) {
      cluster_.log_event("the prover " + intact.front()->name() + " misses the writes");
      crash(*intact.front());
    }
    if (random_.chance(1, 2)) {
      for (ClusterObserver* product : cluster_.observers) {
        product->reorganize(3 * timeout());
      }
      cluster_.run_for(3 * timeout());
    }
    write();
    const auto provers = static_cast<Provers>(random_.between(0, may_lose_writes ? 3 : 1));
    put_copies_back(provers);
    if (were_stopped_ && provers == Provers::stay_up && copies_.size() < all_.size()) {
      await_verdicts();
    }
    for (std::uint64_t left = random_.between(0, 3); left > 0; --left) {
      write();
      restart(cluster_.server(std::next(copies_.begin(), pick(copies_.size()))->first));
    }
    cluster_.start_all();
    await_repair("after the rollback");
    check(/*was_prover_reachable=*/provers <= Provers::restart);
    for (std::size_t left = all_.size(); !cluster_.servers(is_quarantined).empty() && !cluster_.has_failed(); --left) {
      if (left == 0) {
        cluster_.fail_always("I-24: a server is quarantined after each rejoin" + cluster_.describe());
      } else if (may_have_lost_quorum()) {
        break;
      }
      rejoin();
    }
    if (!may_have_lost_quorum()) {
      write();
    }
    check(false);
    cluster_.end_checks(nullptr);
  }

 private:
  enum class Provers : std::uint8_t { stay_up, restart, crash, pause };

  void on_trace(const TraceEvent& event) override { verdicts_ += event.name == "group.rolled_back" ? 1U : 0U; }

  [[nodiscard]] Duration timeout() const { return cluster_.election_timeout(); }
  [[nodiscard]] std::ptrdiff_t pick(std::size_t count) {
    return static_cast<std::ptrdiff_t>(random_.between(0, count - 1));
  }
  /// After this time, a server's disk knows what the server has committed.
  [[nodiscard]] Duration time_to_store() const {
    return 3 * timeout() + 2 * cluster_.settings().engine_flush_interval + std::chrono::milliseconds(700);
  }
  [[nodiscard]] static bool is_quarantined(const Server& server) {
    return server.is_member() && server.host().history().quarantine;
  }
  [[nodiscard]] static bool is_voter(const Server& server) {
    return server.host().status(server.host().groups().front()).membership.is_voter(server.id());
  }
  /// True if `holds` is true for the id and the voters of any replica.
  [[nodiscard]] bool any_replica(const std::function<bool(GroupId, const std::vector<NodeId>&)>& holds) const {
    return std::ranges::any_of(cluster_.members(), [&](const Server* one) {
      return std::ranges::any_of(one->host().groups(), [&](GroupId group) {
        return holds(group, one->host().status(group).membership.voters);
      });
    });
  }
  /// Groups may differ in their voters or weights, so a fork in one can quarantine the majority of another.
  [[nodiscard]] bool may_have_lost_quorum() const {
    const std::size_t quarantined = cluster_.servers(is_quarantined).size();
    const auto remains = [this](NodeId voter) {
      return std::ranges::count(cluster_.servers(is_quarantined), voter, &Server::id) == 0;
    };
    const auto& weights = cluster_.settings().weights;
    const auto lacks_weight = [&](GroupId, const std::vector<NodeId>& voters) {
      return !voters.empty() && !quorum::has_quorum({voters, {}, weights}, remains);
    };
    if (!weights.empty() && (2 * quarantined >= all_.size() || any_replica(lacks_weight))) {
      return true;
    }
    return quarantined > 0 && any_replica([&](GroupId group, const std::vector<NodeId>& voters) {
             return group::is_range(group) && 2 * quarantined >= std::min<std::size_t>(voters.size(), 3);
           });
  }
  /// A repair needs all voters.
  [[nodiscard]] bool has_lost_voter() const {
    return any_replica([this](GroupId, const std::vector<NodeId>& voters) {
      return std::ranges::any_of(voters,
                                 [this](NodeId one) { return std::ranges::count(all_, one, &Server::id) == 0; });
    });
  }

  void crash(Server& server) {
    if (server.is_running()) {
      entries_.forget(server.id(), cluster_.now() - time_to_store());
      cluster_.end(server, false);
    }
  }
  void restart(Server& server) {
    cluster_.log_event("the operator restarts " + server.name());
    crash(server);
    cluster_.start(server);
  }

  void write() {
    cluster_.run_for(timeout() * pick(20) / 10);
    for (std::uint64_t left = random_.between(0, 4); left > 0; --left) {
      Server* const member = cluster_.any_server(random_);
      if (member != nullptr && member->node().is_ready() && !cluster_.has_failed()) {
        (void)products_.begin()[pick(products_.size())](*member, Access::write, true);
      }
    }
  }

  void copy_disks(bool may_copy_all) {
    std::vector<Server*> left = all_;
    were_stopped_ = random_.chance(1, 2);
    const bool is_rolling = random_.chance(1, 3);
    const std::size_t most = all_.size() - (may_copy_all ? 0 : 1);
    const std::uint64_t count = random_.chance(1, 2) ? std::min(all_.size() / 2 + 1, most) : random_.between(1, most);
    while (copies_.size() < count) {
      Server& server = *left.begin()[pick(left.size())];
      std::erase(left, &server);
      cluster_.log_event("the operator copies the disk of " + server.name());
      if (were_stopped_) {
        crash(server);
      }
      copies_[server.number()] = server.snapshot_disk();
      if (is_rolling) {
        cluster_.start(server);
        write();
      }
    }
    cluster_.start_all();
    await_repair("after the copies were taken");
  }

  void put_copies_back(Provers provers) {
    cluster_.run_for(random_.chance(2, 3) ? time_to_store() : Duration());
    is_rolled_back_ = true;
    cluster_.trace({"sim.disks_rolled_back", copies_.size(), static_cast<std::uint64_t>(provers)});
    for (Server* server : all_) {
      if (copies_.contains(server->number())) {
        cluster_.log_event("the operator rolls the disk of " + server->name() + " back");
        crash(*server);
        copies_[server->number()]();
        entries_.forget_disk(server->id());
      } else if (provers == Provers::restart) {
        restart(*server);
      } else if (provers == Provers::crash) {
        cluster_.log_event("the prover " + server->name() + " crashes");
        crash(*server);
      } else if (provers == Provers::pause) {
        cluster_.log_event("the prover " + server->name() + " pauses");
        entries_.note_unproven(server->id(), cluster_.now() - timeout());
        server->paused_until = cluster_.now() + (1 + pick(15)) * timeout();
      }
    }
    for (const auto& [host, put_back] : copies_) {
      cluster_.start(cluster_.server(host));
      cluster_.run_for(random_.chance(1, 2) ? timeout() * pick(30) / 10 : Duration());
    }
  }

  /// A prover has seen a start that the copies lack.
  void await_verdicts() {
    if (!cluster_.run_until(kElectionTimeoutsForRepair * timeout(), [this] { return verdicts_ >= copies_.size(); })) {
      cluster_.fail_always("I-24: a server does not notice that its disk was rolled back" + cluster_.describe());
    }
  }

  /// Waits until each server is quarantined, or is ready and has a link to all that are not.
  void await_repair(const std::string& when) {
    const auto is_settled = [this](const Server* one) {
      const auto is_linked = [one](const Server* other) {
        return other == one || is_quarantined(*other) || one->is_linked_to(*other);
      };
      if (!one->is_member() || one->has_stopped || cluster_.is_paused(*one)) {
        return false;
      }
      if (is_quarantined(*one)) {
        return true;
      }
      if (!one->node().is_ready() || !one->host().history().provers.empty()) {
        return false;
      }
      return one->host().groups_in_repair() == 0 && std::ranges::all_of(all_, is_linked);
    };
    std::string wrong;
    int limit = kElectionTimeoutsForRepair;
    for (int i = 0; i < limit && !cluster_.has_failed(); ++i, cluster_.run_for(timeout())) {
      const auto stuck = std::ranges::find_if_not(all_, is_settled);
      wrong = stuck == all_.end() ? "" : (*stuck)->name() + " is neither repaired nor quarantined; ";
      for (ClusterObserver* product : cluster_.observers) {
        if (const std::string lost = is_rolled_back_ ? product->recover_from_rollback() : ""; !lost.empty()) {
          wrong += lost;
          limit = kElectionTimeoutsForRecovery;
        }
      }
      if (wrong.empty()) {
        return;
      }
    }
    if (!may_have_lost_quorum()) {
      cluster_.fail_always("I-24: " + when + ": " + wrong + cluster_.describe());
    }
  }

  /// If all replicas of a range were rolled back, they may elect a leader, which commits a no-op. A prover that once
  /// had a replica may have had another entry there. No client can observe that: the prover has deleted its entry, and
  /// a no-op changes no key. A recovery replaces the range, but each node deletes its replica only after it has flushed
  /// the range table. This waits for that. A replica that stays, or that has committed anything else, is still
  /// compared.
  void await_deletion_of_outdated_replicas() {
    const Instant limit = cluster_.now() + 2 * time_to_store();
    while (true) {
      bool is_any_left = false;
      for (const Server* one : cluster_.members()) {
        entries_.forget_deleted_replicas(*one);
        for (const Server* other : cluster_.members()) {
          is_any_left |= !is_quarantined(*one) && !is_quarantined(*other) && entries_.has_outdated_noop(*one, *other);
        }
      }
      if (!is_any_left || cluster_.now() >= limit || cluster_.has_failed()) {
        return;
      }
      cluster_.run_for(timeout());
    }
  }

  void check(bool was_prover_reachable) {
    cluster_.run_for(4 * timeout());
    await_deletion_of_outdated_replicas();
    for (const Server* one : all_) {
      const bool is_outvoted = is_quarantined(*one) && was_prover_reachable && (is_voter(*one) || were_stopped_);
      if (is_outvoted && !copies_.contains(one->number())) {
        cluster_.fail_always("I-24: the prover " + one->name() + " was outvoted" + cluster_.describe());
      }
      for (const Server* other : all_) {
        if (!is_quarantined(*one) && !is_quarantined(*other)) {
          entries_.compare(one->id(), other->id());
        }
      }
    }
  }

  void rejoin() {
    for (Server* server : cluster_.servers(is_quarantined)) {
      cluster_.log_event("the operator lets " + server->name() + " rejoin");
      cluster_.trace({"sim.rejoined"});
      cluster_.end(*server, false);
      server->end_quarantine();
      entries_.forget_disk(server->id());
      cluster_.start(*server);
    }
    await_repair("after the rejoin");
    check(false);
  }

  Cluster& cluster_;
  Random random_;
  const std::vector<TryAccess>& products_;
  const std::vector<Server*> all_;
  CommittedEntries entries_{cluster_};
  std::map<std::uint32_t, std::function<void()>> copies_;  ///< by host; each puts its copy back
  bool is_rolled_back_ = false;
  bool were_stopped_ = false;  ///< when the copies were taken
  std::size_t verdicts_ = 0;   ///< how often a server has accepted the proof of a prover
};

}  // namespace

void roll_back_disks(Cluster& cluster, Random random, const std::vector<TryAccess>& products, bool may_lose_writes) {
  if (cluster.servers().size() > 1 && !cluster.has_failed()) {
    Rollback(cluster, random, products).carry_out(may_lose_writes);
  }
}

}  // namespace quorate::sim
