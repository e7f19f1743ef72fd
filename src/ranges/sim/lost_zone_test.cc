// Nine servers in three zones lose the quorum of the membership group and of the range table. The operator recovers
// them, and is interrupted. The checker checks RG-7 for the ranges, and these tests check RG-13.

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cluster/recovery/recovery_step.h"
#include "consensus/contract/recency.h"
#include "node/node_survey.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/scenario_for_test.h"
#include "simulator/sim/core_checks.h"

namespace quorate::ranges::simulated {
namespace {

class LostZone : public Scenario, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  static sim::NodeSettings nine_servers(std::uint64_t seed) {
    sim::NodeSettings nodes = five_servers();
    nodes.node_count = 9;
    nodes.options_seed = seed;  // so that the nodes keep lineages, and find forks
    return nodes;
  }
  static ServerOptions three_zones() {
    ServerOptions options = key_space(KeySpaceKind::raw);
    options.key_spaces.front().zone = "zone";
    return options;
  }

  LostZone() : Scenario(three_zones(), nine_servers(GetParam()), GetParam()) {}
  ~LostZone() override { cluster.remove_servers(); }  // their requests refer to the clients
  void on_process_ended(Server& ended) override { clients.on_process_ended(ended); }

  /// Creates six ranges, each on a random server of each zone.
  void SetUp() override {
    start_cluster();
    wait(10);
    for (std::uint64_t key = 0; key < 60 && !cluster.has_failed(); key += 10) {
      if (key != 0) {
        split(key_of(key));
      }
      std::vector<Number> voters;
      for (Number zone = 1; zone <= 3; ++zone) {
        voters.push_back(zone + 3 * static_cast<Number>(random.between(0, 2)));
      }
      std::ranges::sort(voters);
      move(key_of(key), voters);
    }
    ASSERT_FALSE(cluster.has_failed());
  }

  /// Loses one zone, and then further servers until the voters have no majority. Some servers were cut off before, so
  /// the survivors' logs differ.
  void lose_quorum() {
    clients.start(timeouts(6));
    wait(2);
    isolate(cluster.any_server(random)->number());
    send(SplitCommand{{key_of(65)}}, cluster.any_server(random)->number());
    wait(2);
    isolate(cluster.any_server(random)->number());
    send(SplitCommand{{key_of(75)}}, cluster.any_server(random)->number());
    wait(0.1 * static_cast<double>(random.between(0, 10)));
    std::vector<std::vector<NodeId>> voters;
    for (const Server* member : cluster.members()) {
      voters.push_back(member->node().member_sync().members().status().membership.voters);
    }
    const auto has_majority = [this](const std::vector<NodeId>& nodes) {
      return 2 * std::ranges::count_if(nodes, [this](NodeId node) { return !cluster.server(node).is_gone; }) >
             std::ssize(nodes);
    };
    const std::uint64_t zone = random.between(0, 2);
    for (Server* one : cluster.servers([zone](const Server& other) { return other.number() % 3 == zone; })) {
      lose(*one);
    }
    while (std::ranges::any_of(voters, has_majority)) {
      lose(*cluster.any_server(random));
    }
    heal();
    wait(15);
  }
  void lose(Server& one) {
    lost.push_back(one.id());
    cluster.lose(one);
  }

  std::vector<cluster::Survey> surveys() {
    std::vector<cluster::Survey> all;
    for (const Server* member : cluster.members()) {
      all.push_back(cluster::decode_survey(cluster::encode_survey(node::survey_of(member->node()).value())).value());
    }
    return all;
  }
  std::optional<cluster::RecoveryStep> plan() {
    const Result<std::optional<cluster::RecoveryStep>> step = cluster::plan_recovery_step(surveys(), lost);
    EXPECT_TRUE(step.has_value()) << step.error().text;
    return step.value_or(std::nullopt);
  }
  /// Does what the server does for the operator's call.
  bool deliver(const group::QuorumRecovery& recovery, NodeId to) {
    Server& receiver = cluster.server(to);
    const cluster::Survey own = node::survey_of(receiver.node()).value();
    const Result<bool> is_new = cluster::accept_recovery(own, receiver.disk(), recovery, cluster::Rights::linearizable);
    if (!is_new) {
      EXPECT_EQ(is_new.error().code, ErrorCode::busy) << is_new.error().text;
      return false;
    }
    crash(receiver.number());
    start(receiver.number());
    return true;
  }
  void insist(const group::QuorumRecovery& recovery, NodeId to) {
    cluster.retry("deliver a step", timeouts(1), [&] { return deliver(recovery, to); });
  }
  /// Lets the lost servers return together. Each must stop, and they must elect no leader.
  void expect_refusal_of_lost_servers() {
    cluster.is_expected_stop = [this](Server& one, const Error& reason) {
      return std::ranges::count(lost, one.id()) != 0 && reason.text.contains("was declared lost");
    };
    for (const NodeId node : lost) {
      cluster.server(node).is_gone = false;
      start(cluster.server(node).number());
    }
    await("the refusal of the lost servers", [this] {
      return std::ranges::count_if(lost, [this](NodeId node) {
               const Server& one = cluster.server(node);
               EXPECT_TRUE(one.has_stopped || one.node().member_sync().members().status().leader.is_none());
               return !one.has_stopped;
             }) == 0;
    });
  }
  /// Each run of the operator's command may end early, and a survivor may crash between two runs.
  void recover_groups() {
    core_checks().end_for_permanent_groups();
    for (int run = 0; run < 100 && !cluster.has_failed(); ++run) {
      const std::optional<cluster::RecoveryStep> step = plan();
      if (!step) {
        return;
      }
      for (const NodeId receiver : step->receivers) {
        if (!deliver(step->recovery, receiver)) {
          break;
        }
        wait(0.1 * static_cast<double>(random.between(0, 20)));
        if (random.chance(1, 3)) {
          break;
        }
      }
      if (random.chance(1, 3)) {
        const Number crashed = cluster.any_server(random)->number();
        crash(crashed);
        start(crashed);
      }
      wait(2);
    }
    ADD_FAILURE() << "the recovery does not end";
  }
  /// Recovers all ranges without a leader at once.
  bool recover_ranges() {
    const Number via = cluster.members().front()->number();
    const RangeTable& table = key_space_on(via).range_table();
    bool is_done = true;
    for (const auto& [start, entry] : table.ranges) {
      if (key_space_on(via).view_of(entry).leader.is_none() || table.has_gap_after(entry.descriptor)) {
        send(RecoverCommand{entry.descriptor.id, lost}, via);
        is_done = false;
      }
    }
    return is_done;
  }
  /// RG-13: all survivors go on with the most recent log that any of them had in `before`.
  void expect_most_recent_logs(const std::vector<cluster::Survey>& before) {
    std::map<GroupId, EntryId> newest;
    for (const cluster::Survey& survey : before) {
      for (const cluster::Survey::Log& log : survey.logs) {
        newest[log.group] = std::ranges::max(newest[log.group], log.last, {}, consensus::recency_of);
      }
    }
    for (const cluster::Survey& survey : surveys()) {
      EXPECT_EQ(survey.objection, "");
      for (const cluster::Survey::Log& log : survey.logs) {
        EXPECT_TRUE(log.has_leader && log.committed > newest[log.group].index) << survey.name << " " << log.name;
        EXPECT_EQ(log.lineage.term_at(newest[log.group].index), newest[log.group].term) << survey.name;
        EXPECT_EQ(log.membership.all_nodes().size(), cluster.servers().size()) << survey.name << " " << log.name;
        EXPECT_GE(log.membership.voters.size(), cluster.servers().size() >= 3 ? 3U : 1U);
      }
    }
  }

  sim::Random random{GetParam()};
  Clients clients{ranges, sim::Random(GetParam())};
  std::vector<NodeId> lost;
};

TEST_P(LostZone, AllSurvivorsContinueFromTheNewestCopiesAndRefuseTheLostServers) {
  lose_quorum();
  const std::vector<cluster::Survey> before = surveys();
  RangeId highest;
  for (Server* member : cluster.members()) {
    for (const RangeId range : key_space_of(*member).local_ranges()) {
      highest = std::max(highest, range);
    }
  }
  recover_groups();
  wait(20);
  expect_most_recent_logs(before);
  const RangeId next_id = key_space_of(*cluster.members().front()).range_table().next_id;
  EXPECT_GT(next_id.value(), highest.value() + cluster::kRangeIdsOfLoggedSplits);

  ranges.note_survivors();
  cluster.retry("recover the ranges", timeouts(15), [this] { return recover_ranges(); });
  clients.start(timeouts(5));
  wait(20);
  for (Server* member : cluster.members()) {
    ranges.audit(*member);
  }
  expect_refusal_of_lost_servers();
}

TEST_P(LostZone, ARecoveryBeginsAgainIfItsSourceIsLostToo) {
  lose_quorum();
  core_checks().end_for_permanent_groups();
  std::optional<cluster::RecoveryStep> step;
  for (int stage = 0; stage < 2; ++stage) {
    step = plan();
    ASSERT_TRUE(step.has_value());
    for (const NodeId receiver : step->receivers) {
      if (step->recovery.is_frozen() || receiver != step->recovery.sources.front().node) {
        insist(step->recovery, receiver);
      }
    }
    wait(3);
  }
  if (cluster.members().size() > 2) {
    lose(cluster.server(step->recovery.sources.front().node));
  }
  wait(5);
  const std::vector<cluster::Survey> before = surveys();
  recover_groups();
  wait(20);
  expect_most_recent_logs(before);
}

/// No server is lost here, so the others would be a quorum of the old voters.
TEST_P(LostZone, NoLeaderIsElectedWithoutTheSource) {
  core_checks().end_for_permanent_groups();
  group::QuorumRecovery begun{.cluster = ClusterId(2), .former_cluster_ids = 1};
  for (const Server* member : cluster.members()) {
    begun.survivors.push_back({member->id(), sim::peer_url_of(member->number()), true});
  }
  insist(begun, begun.survivors.front().node);
  const cluster::RecoveryStep freeze = plan().value();
  for (const NodeId receiver : freeze.receivers) {
    insist(freeze.recovery, receiver);
  }
  wait(5);
  const std::vector<cluster::Survey> before = surveys();
  const cluster::RecoveryStep step = plan().value();
  const group::QuorumRecovery::Source source = step.recovery.sources.front();
  for (const NodeId receiver : step.receivers) {
    if (receiver != source.node) {
      insist(step.recovery, receiver);
    }
  }
  EXPECT_FALSE(cluster.run_until(timeouts(10), [&] { return cluster.leader_of(source.group) != nullptr; }));
  recover_groups();
  wait(20);
  expect_most_recent_logs(before);
}

/// Two servers are cut off, and accept a caller whom the others would refuse.
TEST_P(LostZone, AMajorityIgnoresAMinorityThatHasDeclaredItLost) {
  core_checks().end_for_permanent_groups();
  for (const Server* member : cluster.members()) {
    if (member->number() <= 7) {
      lost.push_back(member->id());
      crash(member->number());
    }
  }
  wait(5);
  recover_groups();
  wait(10);
  const auto has_old_leader = [this](NodeId node) {
    return !cluster.server(node).node().member_sync().members().status().leader.is_none();
  };
  crash(8);
  crash(9);
  for (const NodeId node : lost) {
    start(cluster.server(node).number());
  }
  await("a leader of the majority", [&] { return std::ranges::all_of(lost, has_old_leader); });
  start(8);
  start(9);
  wait(5);
  const Number leader = cluster.server(cluster.server(1).node().member_sync().members().status().leader).number();
  crash(leader);
  start(leader);
  wait(25);  // the run fails if a server stops itself
  EXPECT_TRUE(std::ranges::all_of(lost, has_old_leader));
}

INSTANTIATE_TEST_SUITE_P(Seeds, LostZone, ::testing::Range<std::uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::ranges::simulated
