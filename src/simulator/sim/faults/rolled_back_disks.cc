#include "simulator/sim/faults/rolled_back_disks.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "codec/crc32c.h"
#include "consensus/quorum/quorum.h"
#include "group/range_groups.h"
#include "simulator/sim/core_checks.h"
#include "simulator/sim/faults/doctor.h"
#include "simulator/sim/faults/voter_changes.h"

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
  /// A replica that is set aside serves nothing. One that is erased without that is still compared, because the others
  /// must have its entries.
  void forget_replica(NodeId member, GroupId group) {
    std::erase_if(committed_[member], [group](const auto& one) { return one.first.first == group; });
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
  Rollback(Cluster& cluster, Random random, const std::vector<TryAccess>& products, MembershipOperator* members)
      : cluster_(cluster), random_(random), products_(products), members_(members), all_(cluster.servers()) {
    cluster_.observers.push_back(this);
  }
  ~Rollback() override { std::erase(cluster_.observers, static_cast<ClusterObserver*>(this)); }

  void carry_out(bool may_lose_writes) {
    if (cluster_.mix().finish_upgrade()) {
      std::ranges::for_each(all_, [this](Server* server) { restart(*server); });
    }
    require_repair("before the rollback");
    if (has_lost_voter()) {
      return;
    }
    cluster_.end_checks(&entries_);
    cluster_.core_checks().add(voter_changes_.emplace(cluster_));
    bool is_witnessed = false;
    if (may_lose_writes && has_ranges() && Random(random_).split("one group").chance(1, 4)) {
      roll_back_one_group();
    } else {
      copy_disks(may_lose_writes);
      is_witnessed =
          may_lose_writes && faults_random_.chance(1, 2) ? roll_back_amid_faults() : roll_back(may_lose_writes);
    }
    (void)run_doctor(cluster_);  // some servers may still be down
    cluster_.start_all();
    if (is_witnessed && !has_changed_voters_) {
      require_repair("after the rollback");
    }
    std::string wrong = await_repair();
    check(/*was_prover_reachable=*/is_witnessed && !has_unknown_voter_, /*is_settled=*/wrong.empty());
    for (std::size_t left = all_.size(); !cluster_.has_failed() && follow_doctor(wrong); --left) {
      if (left == 0) {
        cluster_.fail_always("I-24: a server is quarantined after each rejoin" + cluster_.describe());
      }
      wrong = await_repair();
      check(false, wrong.empty());
    }
    if (wrong.empty() && !is_forced_ && !may_have_lost_quorum()) {
      write();
      check(false, true);
    }
    cluster_.end_checks(nullptr);
  }

 private:
  enum class Provers : std::uint8_t { stay_up, restart, crash, pause };

  /// Both return true if each rolled-back server has started while a prover was reachable.
  bool roll_back(bool may_lose_writes) {
    const std::vector<Server*> intact = intact_servers();
    if (were_stopped_ && intact.size() > 1 && random_.chance(1, 3)) {
      cluster_.log_event("the prover " + intact.front()->name() + " misses the writes");
      crash(*intact.front());
    }
    if (random_.chance(1, 2)) {
      reorganize_products();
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
    return provers <= Provers::restart;
  }

  bool roll_back_amid_faults() {
    cluster_.trace({"sim.rollback_amid_faults"});
    const std::vector<Server*> intact = intact_servers();
    Server* prover = intact.empty() ? nullptr : intact.begin()[pick(intact.size())];
    if (random_.chance(1, 2)) {
      reorganize_products();
    }
    Server* const deposed = random_.chance(2, 3) ? change_voters(/*cuts_off_leader=*/true) : nullptr;
    prover = deposed != nullptr && !copies_.contains(deposed->number()) ? deposed : prover;
    inject_faults(random_.between(0, 3));
    cluster_.run_for(random_.chance(2, 3) ? 4 * timeout() + time_to_store() : Duration());
    cluster_.network().heal_all();

    for (Server* server : all_) {
      if (server != prover && (copies_.contains(server->number()) || random_.chance(2, 3))) {
        take_down(*server);
      }
    }
    if (prover != nullptr) {
      cluster_.start(*prover);
    }
    note_unknown_voters();
    put_copies_back(Provers::stay_up);
    // Only a start that the copy lacks is certain to be on the prover's disk.
    const bool is_witnessed = prover != nullptr && were_stopped_;
    if (is_witnessed) {
      await_verdicts();
    }
    cluster_.run_for(timeout() * (2 + pick(8)));
    inject_faults(random_.between(0, 3));
    cluster_.network().heal_all();
    has_changed_voters_ |= voter_changes_->has_any();  // ranges move by themselves
    return is_witnessed;
  }

  /// One prover alone keeps a write, and nothing else has changed since the copies. The others go on without it, and
  /// take the write's group away from it. So no other fork quarantines the prover before it asks for proof.
  void roll_back_one_group() {
    cluster_.trace({"sim.rollback_of_one_group"});
    const Server& prover = *all_.begin()[pick(all_.size())];
    for (Server* server : all_) {
      if (server != &prover) {
        cluster_.log_event("the operator copies the disk of " + server->name());
        copies_[server->number()] = server->snapshot_disk();
      }
    }
    for (ClusterObserver* product : cluster_.observers) {
      if (const GroupId group = product->write_to_placed_group(prover); !group.is_none()) {
        cluster_.run_for(timeout() / 2);
        for (const auto& [host, put_back] : copies_) {
          take_down(cluster_.server(host));  // so the prover commits nothing else while it stores the write
        }
        cluster_.run_for(time_to_store());
        put_copies_back(Provers::crash);
        product->take_placed_group(group, prover);
        return;
      }
    }
    put_copies_back(Provers::crash);
  }

  /// Call it when the rolled-back servers are about to start.
  void note_unknown_voters() {
    VoterChanges::Members intact;
    VoterChanges::Members reachable;
    for (const Server* server : intact_servers()) {
      intact.insert(server->id());
      if (server->is_running()) {
        reachable.insert(server->id());
      }
    }
    has_unknown_voter_ = voter_changes_->has_unknown_voter(intact, reachable);
    if (has_unknown_voter_) {
      cluster_.log_event("no reachable server knows a voter that was added");
      cluster_.trace({"sim.unknown_voter"});
    }
  }

  void inject_faults(std::uint64_t count) {
    for (; count > 0 && !cluster_.has_failed(); --count) {
      Server& victim = *all_.begin()[pick(all_.size())];
      switch (random_.between(0, 4)) {
        case 0: take_down(victim); break;
        case 1: cluster_.start(victim); break;
        case 2: cut_off(victim); break;
        case 3: cluster_.network().heal_all(); break;
        default: (void)change_voters(random_.chance(1, 2));
      }
      write();
    }
  }

  void take_down(Server& server) {
    if (server.is_running()) {
      cluster_.log_event(server.name() + " crashes");
      crash(server);
    }
  }

  void cut_off(const Server& server) {
    cluster_.log_event(server.name() + " is cut off");
    entries_.note_unproven(server.id(), cluster_.now() - timeout());
    for (const Server* other : all_) {
      if (other != &server) {
        cluster_.network().block(server.number(), other->number());
        cluster_.network().block(other->number(), server.number());
      }
    }
  }

  /// Adds or removes a voter. If the leader is cut off first, only its own log gets the change, and it then crashes.
  /// Returns that leader, if there is one.
  Server* change_voters(bool cuts_off_leader) {
    if (members_ == nullptr || members_->groups().empty()) {
      return nullptr;
    }
    const GroupId group = members_->groups().front();
    Server* const leader = cluster_.leader_of(group);
    const Server& member = *all_.begin()[pick(all_.size())];
    if (leader == nullptr) {
      return nullptr;
    }
    const consensus::Membership voters = leader->host().status(group).membership;
    const bool is_added = !voters.is_voter(member.id());
    if (!is_added && voters.voters.size() <= 2) {
      return nullptr;
    }
    if (cuts_off_leader) {
      cut_off(*leader);
    }
    cluster_.log_event(leader->name() + " is asked to make " + member.name() + (is_added ? " a voter" : " a learner"));
    members_->toggle_vote(*leader, member.id());
    has_changed_voters_ = true;
    cluster_.run_for(timeout() / 2);
    if (cuts_off_leader) {
      take_down(*leader);
    }
    return leader;
  }

  void reorganize_products() {
    for (ClusterObserver* product : cluster_.observers) {
      product->reorganize(3 * timeout());
    }
  }

  void on_trace(const TraceEvent& event) override {
    verdicts_ += event.name == "group.rolled_back" ? 1U : 0U;
    if (event.name == "replica.set_aside") {
      entries_.forget_replica(NodeId(event.b), GroupId(event.a));
    }
  }

  [[nodiscard]] std::vector<Server*> intact_servers() const {
    return cluster_.servers([this](const Server& one) { return !copies_.contains(one.number()); });
  }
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
    return std::ranges::all_of(permanent_groups(server), [&server](GroupId group) {
      return server.host().status(group).membership.is_voter(server.id());
    });
  }
  [[nodiscard]] static bool serves(const Server& server) {
    return server.is_member() && server.node().is_ready() && server.host().history().diverged_peers.empty();
  }
  /// True if `holds` is true for the id and the voters of any replica.
  [[nodiscard]] bool any_replica(const std::function<bool(GroupId, const std::vector<NodeId>&)>& holds) const {
    return std::ranges::any_of(cluster_.members(), [&](const Server* one) {
      return std::ranges::any_of(one->host().groups(), [&](GroupId group) {
        return holds(group, one->host().status(group).membership.voters);
      });
    });
  }
  [[nodiscard]] bool has_ranges() const {
    return any_replica([](GroupId group, const auto&) { return group::is_range(group); });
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
    require_repair("after the copies were taken");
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

  void require_repair(const std::string& when) {
    if (const std::string wrong = await_repair(); !wrong.empty() && !may_have_lost_quorum()) {
      cluster_.fail_always("I-24: " + when + ": " + wrong + cluster_.describe());
    }
  }

  /// Waits until each server is quarantined, or is ready and has a link to all that are not. Returns what is still
  /// wrong after a long time.
  [[nodiscard]] std::string await_repair() {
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
        break;
      }
    }
    return wrong;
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

  /// Unless `is_settled`, members may wait with different entries.
  void check(bool was_prover_reachable, bool is_settled) {
    cluster_.run_for(4 * timeout());
    await_deletion_of_outdated_replicas();
    for (const Server* one : all_) {
      const bool is_outvoted =
          is_quarantined(*one) && was_prover_reachable && (is_voter(*one) || (were_stopped_ && !has_changed_voters_));
      if (is_outvoted && !copies_.contains(one->number())) {
        cluster_.fail_always("I-24: the prover " + one->name() + " was outvoted" + cluster_.describe());
      }
      for (const Server* other : all_) {
        if (!is_quarantined(*one) && !is_quarantined(*other) && (is_settled || (serves(*one) && serves(*other)))) {
          entries_.compare(one->id(), other->id());
        }
      }
    }
  }

  /// Runs the command that `quorate doctor` names. Returns true if the cluster is then expected to heal.
  bool follow_doctor(const std::string& wrong) {
    std::vector<Server*> giving_up = cluster_.servers(is_quarantined);
    if (wrong.empty() && giving_up.empty()) {
      return false;
    }
    const std::vector<health::Finding> findings = run_doctor(cluster_);
    for (const health::Finding& finding : findings) {
      cluster_.log_event("doctor says: " + finding.headline);
    }
    if (const auto newest = std::ranges::find(findings, health::kNewestDiskFinding, &health::Finding::kind);
        newest != findings.end()) {
      force_new_cluster(*cluster_.find_member(newest->member));
      return false;
    }
    if (may_have_lost_quorum()) {
      return false;
    }
    const auto fork = std::ranges::find(findings, health::kForkFinding, &health::Finding::kind);
    if (giving_up.empty() && fork != findings.end()) {
      giving_up.push_back(&give_up_fork_with(fork->member));
    }
    if (giving_up.empty()) {
      cluster_.fail_always("I-24: doctor names no command: " + wrong + cluster_.describe());
    }
    std::ranges::for_each(giving_up, [this](Server* server) { rejoin(*server); });
    return true;
  }

  Server& give_up_fork_with(NodeId peer) {
    for (Server* server : cluster_.members()) {
      for (const auto& [other, refusal] : server->host().history().diverged_peers) {
        if (other == peer) {
          cluster_.log_event("the operator gives up the history of " + server->name());
          server->host().quarantine(refusal.divergence);
          cluster_.run_for(4 * timeout());
          return *server;
        }
      }
    }
    return cluster_.server(peer);
  }

  void rejoin(Server& server) {
    cluster_.log_event("the operator lets " + server.name() + " rejoin");
    cluster_.trace({"sim.rejoined"});
    cluster_.end(server, false);
    server.end_quarantine();
    entries_.forget_disk(server.id());
    cluster_.start(server);
  }

  /// With flexible quorums, the command is to restore a backup. Other tests cover that, and the recovery of ranges.
  void force_new_cluster(Server& newest) {
    is_forced_ = true;
    if (!cluster_.settings().core.quorum_sizes.are_majorities()) {
      return;
    }
    cluster_.log_event("the operator stops all servers, and forces a new cluster on " + newest.name());
    cluster_.trace({"sim.new_cluster_forced"});
    for (Server* server : all_) {
      server == &newest ? cluster_.end(*server, false) : cluster_.lose(*server);
    }
    newest.is_forced = true;
    cluster_.start(newest);
    const auto leads_alone = [&newest](GroupId group) {
      const consensus::CoreStatus status = newest.host().status(group);
      return status.role == consensus::Role::leader && status.commit == status.last;
    };
    const auto continues = [&] {
      return newest.is_member() && !is_quarantined(newest) &&
             std::ranges::all_of(permanent_groups(newest), leads_alone);
    };
    if (!cluster_.run_until(kElectionTimeoutsForRepair * timeout(), continues)) {
      cluster_.fail_always("I-24: the cluster does not continue from the newest disk" + cluster_.describe());
    }
  }

  Cluster& cluster_;
  Random random_;
  Random faults_random_ = Random(random_).split("faults");  ///< so that runs without other faults are not affected
  const std::vector<TryAccess>& products_;
  MembershipOperator* const members_;
  const std::vector<Server*> all_;
  CommittedEntries entries_{cluster_};
  std::optional<VoterChanges> voter_changes_;
  std::map<std::uint32_t, std::function<void()>> copies_;  ///< by host; each puts its copy back
  bool is_rolled_back_ = false;
  bool has_changed_voters_ = false;  ///< since the copies were taken
  bool has_unknown_voter_ = false;   ///< the second premise does not hold
  bool is_forced_ = false;
  bool were_stopped_ = false;  ///< when the copies were taken
  std::size_t verdicts_ = 0;   ///< how often a server has accepted the proof of a prover
};

}  // namespace

void roll_back_disks(Cluster& cluster, Random random, const std::vector<TryAccess>& products, bool may_lose_writes,
                     MembershipOperator* members) {
  if (cluster.servers().size() > 1 && !cluster.has_failed()) {
    Rollback(cluster, random, products, members).carry_out(may_lose_writes);
  }
}

}  // namespace quorate::sim
