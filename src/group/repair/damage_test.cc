// Logs that are damaged while a node is down. Whatever is damaged, the node comes back with the data of the others, or
// does not start. No committed entry is lost, whichever node is damaged (F-D6, C-01, C-02, C-16, I-51).

#include <cstdio>
#include <random>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"
#include "group/repair/payload_repair_message.h"
#include "group/replica/replica_impl.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;
using consensus::Loss;

class DamageTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  void SetUp() override {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      ASSERT_TRUE(cluster_.start(i).has_value());
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  }
  /// Writes until each log begins after the entries that the engine has.
  void write_and_cut_logs() {
    cluster_.options.tail_entries = 1;
    for (std::uint64_t node = 1; node <= 3; ++node) {
      cluster_.kill(node);
      ASSERT_TRUE(cluster_.start(node).has_value());
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    write_some();
    cluster_.run(5s);
  }
  /// Deletes the records of a node that is down.
  void lose_records(std::uint64_t node) {
    env::RecordBatch everything;
    everything.erase_range(Buffer::copy_of(std::string(1, '\0')), Buffer::copy_of("\xFF"));
    cluster_.nodes[node - 1].records.apply(everything);
  }
  /// Proposes to every group, waits until all nodes have applied it and the logs have written their marks.
  void write_some() {
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      for (int i = 0; i < 5; ++i) {
        const std::string command = std::to_string(++written_) + std::string(random_() % 300, 'x');
        ASSERT_TRUE(cluster_.propose(group, command));
        expected_[group].push_back(command);
      }
      cluster_.run(10ms);
    }
    cluster_.run(400ms);
  }
  [[nodiscard]] bool all_have_everything() {
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      for (std::uint64_t node = 1; node <= 3; ++node) {
        const auto& journal = cluster_.state_machine(node, group).journal;
        if (!std::ranges::equal(journal, expected_[group], {}, [](const auto& entry) { return entry.second; })) {
          return false;
        }
        if (loss_of(node, group) != Loss::Kind::none) {
          return false;
        }
      }
    }
    return true;
  }
  [[nodiscard]] Loss::Kind loss_of(std::uint64_t node, std::uint64_t group) {
    return cluster_.process(node).host->replica(GroupId(group)).status().loss.kind;
  }

  /// Flips one bit of this payload in the log. False if the log does not contain it.
  bool damage_payload(std::uint64_t node, const std::string& payload) {
    for (auto& [name, content] : cluster_.nodes[node - 1].disk.files) {
      content.durable = content.current();
      content.unsynced.clear();
      if (const std::size_t at = content.durable.find(payload); at != std::string::npos) {
        content.durable[at] ^= 1;
        return true;
      }
    }
    return false;
  }
  void restart_all() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      const Status started = cluster_.start(node);
      ASSERT_TRUE(started.has_value()) << started.error().text;
    }
  }
  /// Flips one bit in the log's files, or loses one sector.
  void damage(fakes::TestDisk& disk) {
    std::vector<std::pair<fakes::TestDisk::Content*, std::size_t>> places;
    for (auto& [name, content] : disk.files) {
      content.durable = content.current();
      content.unsynced.clear();
      for (std::size_t at = 4096; at < content.durable.size(); ++at) {
        if (content.durable[at] != '\0') {
          places.emplace_back(&content, at);
        }
      }
    }
    auto& [content, at] = places[random_() % places.size()];
    if (random_() % 4 != 0) {
      content->durable[at] ^= static_cast<char>(1U << random_() % 8);
    } else {
      content->durable.replace(at / 512 * 512, 512, 512, '\0');
    }
  }

  std::mt19937_64 random_{7};
  Cluster cluster_{{.factory = GetParam()->cores,
                    .log = {.segment_bytes = 16U << 10, .cache_bytes = 4U << 10},
                    .flush_interval = 2s}};
  std::map<std::uint64_t, std::vector<std::string>> expected_;
  std::uint64_t written_ = 0;
};
INSTANTIATE_TEST_SUITE_P(All, DamageTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(DamageTest, ADamagedNodeIsRepairedByTheOthers) {
  std::map<Loss::Kind, int> losses;
  int refused = 0;
  for (int round = 0; round < (losses[Loss::Kind::tail] > 3 ? 160 : 400) && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    write_some();
    const std::uint64_t victim = 1 + random_() % 3;
    cluster_.kill(victim);
    fakes::TestDisk& disk = cluster_.nodes[victim - 1].disk;
    const fakes::TestDisk whole = disk;
    damage(disk);
    if (random_() % 2 == 0 && cluster_.run_until([this] { return cluster_.all_led(); })) {
      write_some();
    }
    const Status started = cluster_.start(victim);
    if (!started.has_value()) {
      EXPECT_EQ(started.error().code, ErrorCode::corrupt) << started.error().text;
      ++refused;
      disk = whole;
      cluster_.nodes[victim - 1].process.reset();
      ASSERT_TRUE(cluster_.start(victim).has_value());
    }
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      ++losses[loss_of(victim, group)];
    }
    ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
    if (random_() % 3 == 0) {  // earlier damage that is still there, or recorded, must not matter any more
      cluster_.run(500ms);
      cluster_.kill(victim);
      ASSERT_TRUE(cluster_.start(victim).has_value());
      for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
        EXPECT_EQ(loss_of(victim, group), Loss::Kind::none);
      }
      ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
    }
  }
  std::printf("starts of groups after damage: %d lost nothing, %d their log's end, %d what they promised; %d refused\n",
              losses[Loss::Kind::none], losses[Loss::Kind::tail], losses[Loss::Kind::promises], refused);
  EXPECT_GT(losses[Loss::Kind::tail], 3);
  EXPECT_GT(losses[Loss::Kind::promises], 20);
}

/// No replica reads the damaged payload, but the scrubber finds it. The node stops, and the next start repairs it.
TEST_P(DamageTest, DamageUnderARunningNodeIsFound) {
  cluster_.options.scrub_interval = 1s;
  cluster_.kill(1);
  ASSERT_TRUE(cluster_.start(1).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  cluster_.kill(3);  // so that the others keep the log that it lacks
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  write_some();
  cluster_.run(3s);
  EXPECT_GT(cluster_.traces.counts["group.scrubbed"], 1);
  ASSERT_EQ(cluster_.process(1).stopped, "");
  const std::string& payload = expected_[1].back();
  int flipped = 0;
  for (auto& [name, content] : cluster_.nodes[0].disk.files) {
    if (const std::size_t at = content.durable.find(payload); at != std::string::npos) {
      content.durable[at] ^= 1;
      ++flipped;
    }
  }
  ASSERT_EQ(flipped, 1);
  ASSERT_TRUE(cluster_.run_until([this] { return !cluster_.process(1).stopped.empty(); }));
  ASSERT_TRUE(cluster_.start(3).has_value());
  EXPECT_NE(cluster_.process(1).stopped.find("has a wrong checksum"), std::string::npos) << cluster_.process(1).stopped;
  cluster_.kill(1);
  ASSERT_TRUE(cluster_.start(1).has_value());
  EXPECT_FALSE(cluster_.process(1).host->recovery().damage.empty());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

/// The records are lost. The log is intact, but begins after entries that only the records had (N-08).
TEST_P(DamageTest, ANodeWithoutItsRecordsIsRepairedByTheOthers) {
  ASSERT_NO_FATAL_FAILURE(write_and_cut_logs());
  cluster_.kill(1);
  lose_records(1);
  ASSERT_FALSE(cluster_.start(1).has_value()) << "the configuration does not say that the records were moved aside";
  cluster_.nodes[0].process.reset();
  cluster_.options.records_quarantined = true;
  ASSERT_TRUE(cluster_.start(1).has_value());
  EXPECT_EQ(loss_of(1, 1), Loss::Kind::tail);
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// Records that were moved aside may be deleted when no group is in repair: only after no crash can bring the loss back.
TEST_P(DamageTest, ARepairIsReportedOnlyWhenItIsDurable) {
  ASSERT_NO_FATAL_FAILURE(write_and_cut_logs());
  cluster_.kill(1);
  lose_records(1);
  cluster_.options.records_quarantined = true;
  ASSERT_TRUE(cluster_.start(1).has_value());
  cluster_.nodes[0].disk_delay = 300ms;
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
  EXPECT_GT(cluster_.process(1).host->groups_in_repair(), 0U);
  cluster_.kill(1);
  cluster_.nodes[0].disk.lose_power([](const auto&) { return fakes::TestDisk::Ranges(); });
  ASSERT_TRUE(cluster_.start(1).has_value()) << "once more";
  cluster_.nodes[0].disk_delay = {};
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.process(1).host->groups_in_repair() == 0; }));
  EXPECT_TRUE(all_have_everything());
  cluster_.kill(1);
  cluster_.nodes[0].disk.lose_power([](const auto&) { return fakes::TestDisk::Ranges(); });
  cluster_.options.records_quarantined = false;
  EXPECT_TRUE(cluster_.start(1).has_value()) << "the records that were moved aside are deleted";
  EXPECT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// C-03: one of three nodes restarts without its records and promises, at the same time as the others, and leads in the
// end. No other node loses an entry because of it.
TEST_P(DamageTest, ADamagedNodeThatLeadsLaterTakesNothingFromTheOthers) {
  ASSERT_NO_FATAL_FAILURE(write_and_cut_logs());
  write_some();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
  }
  lose_records(1);
  for (auto& [name, content] : cluster_.nodes[0].disk.files) {
    content.durable = content.current();
    content.unsynced.clear();
    if (content.durable.size() > 4096 && content.durable[4096] != '\0') {
      content.durable[4096 + 5] ^= 1;  // the head of the first frame
    }
  }
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.options.records_quarantined = node == 1;
    const Status started = cluster_.start(node);
    ASSERT_TRUE(started.has_value()) << started.error().text;
  }
  EXPECT_EQ(loss_of(1, 1), Loss::Kind::promises);
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::size_t> had;
  const auto nothing_went = [&] {
    for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
      EXPECT_TRUE(loss_of(1, group) == Loss::Kind::none || cluster_.leader_of(group) != 1) << "it leads too early";
      for (const std::uint64_t node : {2, 3}) {
        const std::size_t has = cluster_.state_machine(node, group).journal.size();
        EXPECT_GE(has, (had[{node, group}])) << "node " << node << ", group " << group;
        had[{node, group}] = has;
      }
    }
    return !HasFailure();
  };
  ASSERT_TRUE(cluster_.run_until([&] { return !nothing_went() || all_have_everything(); }));
  for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
    ASSERT_TRUE(cluster_.run_until([&] {
      if (const std::uint64_t leader = cluster_.leader_of(group); leader > 1) {
        cluster_.process(leader).host->replica(GroupId(group)).transfer_leadership(NodeId(1));
        cluster_.run(100ms);
      }
      return !nothing_went() || cluster_.leader_of(group) == 1;
    }));
  }
  write_some();
  ASSERT_TRUE(cluster_.run_until([&] { return !nothing_went() || all_have_everything(); }));
}

// C-15: no log is complete, but each payload is intact in two of the logs. That is enough.
TEST_P(DamageTest, EachNodeMayHaveLostAnotherPayload) {
  cluster_.options.keeps_unflushed = false;
  write_some();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
    ASSERT_TRUE(damage_payload(node, expected_[1][node - 1]));
    ASSERT_TRUE(damage_payload(node, expected_[2][3 - node]));
  }
  restart_all();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(loss_of(node, 1), Loss::Kind::tail);
    EXPECT_EQ(loss_of(node, 3), Loss::Kind::none);
  }
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
  EXPECT_GE(cluster_.traces.counts["group.log_repaired"], 4) << "a majority of two groups";
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  write_some();
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
  }
  restart_all();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(loss_of(node, 1), Loss::Kind::none) << "the repaired payloads are durable";
  }
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// Two logs lack the same payload, and the node that has it is down. They wait, and it sends them the payload when it is
// back.
TEST_P(DamageTest, ANodeThatLacksAPayloadWaitsForANodeThatHasIt) {
  cluster_.options.keeps_unflushed = false;
  write_some();
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
  }
  for (const std::uint64_t node : {1, 2}) {
    ASSERT_TRUE(damage_payload(node, expected_[1][0]));
  }
  ASSERT_TRUE(damage_payload(3, expected_[1][1]));
  for (const std::uint64_t node : {1, 2}) {
    ASSERT_TRUE(cluster_.start(node).has_value());
  }
  cluster_.run(30s);
  EXPECT_EQ(cluster_.leader_of(1), 0U);
  EXPECT_EQ(loss_of(1, 1), Loss::Kind::tail);
  ASSERT_TRUE(cluster_.start(3).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// More payloads than fit into one request.
TEST_P(DamageTest, ManyPayloadsComeBack) {
  cluster_.options.keeps_unflushed = false;
  for (int i = 0; i < 150; ++i) {  // before the engine has flushed anything
    expected_[1].push_back("payload " + std::to_string(i) + " of many");
    ASSERT_TRUE(cluster_.propose(1, expected_[1].back()));
    cluster_.run(2ms);
  }
  cluster_.run(400ms);
  cluster_.kill(1);
  std::size_t lost = 0;
  for (const std::string& payload : expected_[1]) {
    lost += damage_payload(1, payload) ? 1 : 0;
  }
  ASSERT_TRUE(cluster_.start(1).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
  const auto& counts = cluster_.traces.counts;
  std::printf("%zu payloads damaged, %d of them behind the records\n", lost, counts.at("group.payload_repaired"));
  EXPECT_GT(counts.at("group.payload_repaired"), static_cast<int>(kMaxEntriesPerRequest));
  EXPECT_EQ(counts.at("group.log_repaired"), 1);
}

// A live node has fewer entries, but of a later leader. It cannot be elected without the damaged node, which must not
// wait for its old entries.
TEST_P(DamageTest, ANodeWithEntriesOfALaterLeaderNeedsNoOlderOnes) {
  if (!GetParam()->cores.ids_identify_prefix) {
    GTEST_SKIP() << "its damaged replicas elect no leader";
  }
  const std::uint64_t old = cluster_.leader_of(1);
  write_some();
  cluster_.network.cut.insert(old);
  const auto alone = [](int i) { return "nobody else has this " + std::to_string(i) + std::string(100, 'x'); };
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(cluster_.process(old)
                    .host->replica(GroupId(1))
                    .propose(RequestId(++cluster_.last_request_id), Buffer::copy_of(alone(i)), {}));
    cluster_.run(2ms);
  }
  cluster_.run(400ms);
  cluster_.kill(old);
  cluster_.network.cut.clear();
  ASSERT_TRUE(damage_payload(old, alone(18)));
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  write_some();
  const std::uint64_t there = old % 3 + 1;
  for (const std::uint64_t node : {there, there % 3 + 1}) {
    cluster_.kill(node);
  }
  ASSERT_TRUE(cluster_.start(there).has_value());
  ASSERT_TRUE(cluster_.start(old).has_value());
  EXPECT_EQ(loss_of(old, 1), Loss::Kind::tail);
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.leader_of(1) != 0; })) << "the two are a majority";
  ASSERT_TRUE(cluster_.start(there % 3 + 1).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// Only the damaged node ever had the entry. The others have a new leader, and respond that they do not need it.
TEST_P(DamageTest, APayloadThatTheOthersDoNotNeedIsNotWaitedFor) {
  const std::uint64_t old = cluster_.leader_of(1);
  write_some();
  const std::string alone = "nobody else has this" + std::string(100, 'x');
  cluster_.network.cut.insert(old);
  ASSERT_TRUE(cluster_.process(old)
                  .host->replica(GroupId(1))
                  .propose(RequestId(++cluster_.last_request_id), Buffer::copy_of(alone), {}));
  cluster_.run(400ms);
  cluster_.kill(old);
  cluster_.network.cut.clear();
  ASSERT_TRUE(damage_payload(old, alone));
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
  ASSERT_TRUE(cluster_.start(old).has_value());
  EXPECT_EQ(loss_of(old, 1), Loss::Kind::tail);
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
  EXPECT_EQ(cluster_.traces.counts["group.repair_needless"], 1);
  write_some();
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// A learner that has applied and discarded the entry does not need it. But without the only voter no leader can be
// elected.
TEST_P(DamageTest, TheOnlyVoterWaitsForAPayloadThatOneLearnerDoesNotNeed) {
  const std::uint64_t voter = cluster_.leader_of(1);
  const std::uint64_t without = voter % 3 + 1;
  const std::uint64_t with = without % 3 + 1;
  cluster_.options.keeps_unflushed = false;
  const consensus::Membership alone{.voters = {NodeId(voter)},
                                    .learners = {NodeId(std::min(with, without)), NodeId(std::max(with, without))}};
  cluster_.process(voter).host->replica(GroupId(1)).reconfigure(RequestId(++cluster_.last_request_id), alone, {});
  cluster_.run(5s);
  write_some();
  cluster_.kill(voter);
  cluster_.kill(with);
  cluster_.run(5s);  // the records of `without` have the entries now
  cluster_.kill(without);
  for (const std::uint64_t node : {voter, without}) {
    ASSERT_TRUE(damage_payload(node, expected_[1].front()));
    ASSERT_TRUE(cluster_.start(node).has_value());
  }
  ASSERT_EQ(loss_of(voter, 1), Loss::Kind::tail);
  cluster_.run(10s);
  ASSERT_TRUE(cluster_.start(with).has_value());
  EXPECT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

/// The leader is needed for every election. Its log is the longest, and the others have discarded its damaged entries.
class DiscardedPayloadTest : public DamageTest {
 protected:
  static constexpr int kDamaged = kMaxEntriesPerRequest + 6;

  /// Leaves the leader down. The group has `voters` voters; the other nodes are learners.
  void damage_leader(std::size_t voters) {
    cluster_.options.keeps_unflushed = false;
    ASSERT_NO_FATAL_FAILURE(write_and_cut_logs());
    victim_ = cluster_.leader_of(1);
    consensus::Membership members{.voters = {NodeId(victim_)}};
    for (const std::uint64_t other : {victim_ % 3 + 1, (victim_ + 1) % 3 + 1}) {
      (members.voters.size() < voters ? members.voters : members.learners).emplace_back(other);
    }
    std::ranges::sort(members.voters);
    std::ranges::sort(members.learners);
    Replica& leader = cluster_.process(victim_).host->replica(GroupId(1));
    leader.reconfigure(RequestId(++cluster_.last_request_id), members, {});
    cluster_.run(5s);
    const auto payload = [](int i) { return "payload " + std::to_string(i) + " that the others discard"; };
    for (int i = 0; i < kDamaged + 3; ++i) {
      expected_[1].push_back(payload(i));
      ASSERT_TRUE(cluster_.propose(1, expected_[1].back()));
      cluster_.run(2ms);
    }
    cluster_.run(400ms);
    cluster_.network.cut.insert(victim_);
    expected_[1].push_back("only the leader has this");
    ASSERT_TRUE(leader.propose(RequestId(++cluster_.last_request_id), Buffer::copy_of(expected_[1].back()), {}));
    cluster_.run(200ms);
    cluster_.kill(victim_);
    cluster_.network.cut.clear();
    cluster_.run(10s);
    for (int i = 0; i < kDamaged; ++i) {
      ASSERT_TRUE(damage_payload(victim_, payload(i)));
    }
  }
  void expect_repair() {
    ASSERT_TRUE(cluster_.start(victim_).has_value());
    ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything() && cluster_.all_led(); }));
    write_some();
    ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
    EXPECT_EQ(cluster_.traces.counts["group.repair_needless"], 0);
  }

  std::uint64_t victim_ = 0;
};
INSTANTIATE_TEST_SUITE_P(All, DiscardedPayloadTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(DiscardedPayloadTest, OneOfTwoVotersGetsASnapshotAndKeepsTheEndOfItsLog) {
  ASSERT_NO_FATAL_FAILURE(damage_leader(2));
  ASSERT_NO_FATAL_FAILURE(expect_repair());
  EXPECT_EQ(cluster_.traces.counts["group.payloads_replaced"], 1);
}

TEST_P(DiscardedPayloadTest, TheOnlyVoterGetsASnapshotFromALearner) {
  ASSERT_NO_FATAL_FAILURE(damage_leader(1));
  ASSERT_NO_FATAL_FAILURE(expect_repair());
  EXPECT_EQ(cluster_.traces.counts["group.payloads_replaced"], 1);
}

// Such a response comes from an older program, or from a node that has not yet noticed the loss of its leader.
TEST_P(DiscardedPayloadTest, ASlowSnapshotIsNotEndedByAResponseThatThePayloadIsNeedless) {
  cluster_.options.snapshot_bytes_per_second = 1000;
  ASSERT_NO_FATAL_FAILURE(damage_leader(2));
  ASSERT_TRUE(cluster_.start(victim_).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.traces.counts["group.snapshot_begun"] > 0; }));
  auto& other = dynamic_cast<ReplicaImpl&>(cluster_.process(victim_ % 3 + 1).host->replica(GroupId(1)));
  const Buffer not_needed = encode_payload_repair_message(PayloadNotNeeded{}).front();
  ASSERT_TRUE(cluster_.run_until([&] { return other.send(NodeId(victim_), peer::Channel::repairing, not_needed); }));
  cluster_.run(2s);
  ASSERT_EQ(cluster_.traces.counts["group.payloads_replaced"], 0) << "the transfer is slow";
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

// The others have continued under a new leader, and then one of them fails.
TEST_P(DiscardedPayloadTest, AReplicaThatIsBehindMakesAMajorityWithOneOther) {
  ASSERT_NO_FATAL_FAILURE(damage_leader(3));
  expected_[1].pop_back();
  write_some();
  cluster_.run(10s);
  const std::uint64_t failed = cluster_.leader_of(1);
  cluster_.kill(failed);
  cluster_.run(5s);
  ASSERT_TRUE(cluster_.start(victim_).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return cluster_.leader_of(1) != 0; }));
  ASSERT_TRUE(cluster_.start(failed).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

TEST_P(DiscardedPayloadTest, APowerLossAtAnyStepOfTheRepairLosesNothing) {
  ASSERT_NO_FATAL_FAILURE(damage_leader(2));
  for (const char* step : {"group.snapshot_begun", "group.payloads_replaced", "group.snapshot_installed"}) {
    ASSERT_TRUE(cluster_.start(victim_).has_value());
    cluster_.nodes[victim_ - 1].disk_delay = 50ms;
    const int before = cluster_.traces.counts[step];
    ASSERT_TRUE(cluster_.run_until([&] { return cluster_.traces.counts[step] > before; })) << step;
    cluster_.kill(victim_);
    cluster_.nodes[victim_ - 1].disk.lose_power([](const auto&) { return fakes::TestDisk::Ranges(); });
  }
  cluster_.nodes[victim_ - 1].disk_delay = {};
  ASSERT_NO_FATAL_FAILURE(expect_repair());
}

/// While most replicas have lost their promises, no node can lead and nothing changes. When one of them is repaired,
/// the cluster continues without a loss.
TEST_P(DamageTest, ADamagedMajorityWaitsAndLosesNothing) {
  write_some();
  std::map<std::uint64_t, fakes::TestDisk> whole;
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
  }
  for (const std::uint64_t node : {1, 2}) {
    fakes::TestDisk& disk = cluster_.nodes[node - 1].disk;
    whole[node] = disk;
    for (auto& [name, content] : disk.files) {
      content.durable = content.current();
      content.unsynced.clear();
      if (content.durable.size() > 4096 && content.durable[4096] != '\0') {
        content.durable[4096 + 5] ^= 1;  // the head of the first frame
      }
    }
  }
  for (std::uint64_t node = 1; node <= 3; ++node) {
    const Status started = cluster_.start(node);
    ASSERT_TRUE(started.has_value()) << started.error().text;
  }
  EXPECT_FALSE(cluster_.process(1).host->recovery().damage.empty());
  cluster_.run(10s);
  for (std::uint64_t group = 1; group <= cluster_.options.groups; ++group) {
    EXPECT_EQ(cluster_.leader_of(group), 0U);
    EXPECT_EQ(loss_of(1, group), Loss::Kind::promises);
  }
  cluster_.kill(2);
  cluster_.nodes[1].disk = whole[2];
  ASSERT_TRUE(cluster_.start(2).has_value());
  ASSERT_TRUE(cluster_.run_until([this] { return all_have_everything(); }));
}

}  // namespace
}  // namespace quorate::group
