#include "ranges/service/local/range_proofs.h"

#include <gtest/gtest.h>

#include "ranges/service/local/node_for_test.h"

namespace quorate::ranges::service_test::proofs_test {
namespace {

/// The entries of a StubReplica up to `last`.
std::string held(std::uint64_t last, bool is_sealed = false, std::uint32_t leadership = 7) {
  return node::encode_held_history({{{{LogIndex(2), LogIndex(last), Term(2), leadership}}}, is_sealed});
}

template <std::uint64_t Id>
std::string fate(LocalNode& n) {
  n.run();
  return n.ranges.is_set_aside(RangeId(Id)) ? "set aside" : n.state_of(Id);
}

void testify(LocalNode& n, std::string history, std::uint64_t from = 2, std::uint64_t range = 1,
             std::uint64_t asker = 1) {
  n.ranges.proofs().on_testimony(NodeId(from), RangeId(range), RangeId(asker), std::move(history));
  n.ranges.reconcile_soon(RangeId(asker));
}

/// The replica has committed the entries up to 3, and the range has left this node at index 9.
void leave(LocalNode& n) {
  n.replica(1).append().append().save();
  n.report({with_members(kWhole, "234", 9)}).with_leaders({1}).reconcile();
}

void set_aside(LocalNode& n) {
  leave(n);
  testify(n, held(2));
  ASSERT_EQ(fate<1>(n), "set aside");
}

void return_as(LocalNode& n, ByteView members) { n.report({with_members(kWhole, members, 11)}).run(); }

TEST(RangeProofs, EraseAReplicaThatHasLeftOnlyIfAVoterTestifies) {
  const Table<> table{{.replicas = {kWhole}, .needs_proofs = true}, leave, fate<1>};
  table.check({
      {"nobody responds", "running", [](LocalNode& n) { EXPECT_EQ(n.asked, RangeId(1)); }},
      {"the leader has its entries", "tombstone", [](LocalNode& n) { testify(n, held(9)); }},
      {"the leader lacks one", "set aside", [](LocalNode& n) { testify(n, held(2)); }},
      {"the leader has another history", "set aside", [](LocalNode& n) { testify(n, held(9, false, 8)); }},
      {"the response was to an earlier departure", "running",
       [](LocalNode& n) {
         testify(n, held(2));
         return_as(n, "123");
         testify(n, held(2));
         n.report({with_members(kWhole, "234", 12)}).reconcile();
       }},
      {"a former member responds", "running", [](LocalNode& n) { testify(n, held(9), 5); }},
      {"the response is about another range", "running",
       [](LocalNode& n) {
         n.report({with_members(make_range(3, "x-", 1), "234")});
         testify(n, held(9), 2, 3);
       }},
      {"the response is for no replica", "running", [](LocalNode& n) { testify(n, held(9), 2, 1, 4); }},
      {"an end is recorded, but the range goes on", "tombstone",
       [](LocalNode& n) { testify(n.write(RecordEnd{RangeId(1), held(2)}), held(9)); }},
      {"it has applied other entries in place of its removal", "set aside",
       [](LocalNode& n) {
         for (int count = 0; count < 6; ++count) {
           n.replica(1).append().save();
         }
         testify(n, held(3));
       }},
  });
}

TEST(RangeProofs, ALeaderThatNeverRespondsIsReported) {
  LocalNode n({.replicas = {kWhole}, .needs_proofs = true});
  leave(n);
  n.run(29s);
  EXPECT_TRUE(n.ranges.unanswered_groups().empty());
  n.run(2s);
  EXPECT_EQ(n.ranges.unanswered_groups(), std::vector{group_of(RangeId(1))});
  testify(n, held(2));
  n.run(60s);
  EXPECT_TRUE(n.ranges.unanswered_groups().empty()) << "a replica that is set aside has its own finding";
}

TEST(RangeProofs, ComeOnlyFromALeader) {
  const auto prepare = [](LocalNode& n) { n.replica(1).append().append().commit().own.term = Term(2); };
  const auto observe = [](LocalNode& n) -> std::string {
    return node::testimony_of(n.replica(1)).empty() ? "silent" : "testifies";
  };
  const Table<> table{{.replicas = {kWhole}}, prepare, observe};
  table.check({
      {"a follower", "silent", [](LocalNode& n) { n.replica(1).own.role = consensus::Role::follower; }},
      {"a leader", "testifies", [](LocalNode& n) { n.replica(1).own.role = consensus::Role::leader; }},
  });
}

TEST(RangeProofs, ALeaderTestifiesOnlyToCommittedEntries) {
  LocalNode n({.replicas = {kWhole}});
  StubReplica& leader = n.replica(1).append().append().commit().append();
  leader.own.term = Term(2);
  leader.own.role = consensus::Role::leader;
  const node::HeldHistory testimony = node::decode_held_history(node::testimony_of(leader));
  EXPECT_EQ(testimony.lineage.last().index, LogIndex(3));
  EXPECT_FALSE(testimony.is_sealed);
}

TEST(RangeProofs, ATestimonyCountsOnce) {
  LocalNode n({.replicas = {kWhole}, .needs_proofs = true});
  leave(n);
  n.ranges.proofs().on_testimony(NodeId(2), RangeId(1), RangeId(1), held(9));
  EXPECT_EQ(n.ranges.proofs().take_proof_for(n.local(1)), node::Proof::given);
  EXPECT_EQ(n.ranges.proofs().take_proof_for(n.local(1)), node::Proof::unknown);
}

TEST(RangeProofs, AreVoidedOnlyByARecoveryOfTheirOwnKeys) {
  const auto proof_after_recovery_of = [](const char* own_keys, ByteView keys) {
    LocalNode n({.replicas = {make_range(2, own_keys, 2)}, .needs_proofs = true});
    n.replica(2).append().save();
    std::uint64_t id = 3;
    for (const char* const part : {"-g", "g-m", "m-p", "p-"}) {
      n.report({make_range(id++, part, part == keys ? kVersionsOfLostRange + 3 : 3, "234")});
    }
    return n.ranges.proofs().take_proof_for(n.local(2));
  };
  EXPECT_EQ(proof_after_recovery_of("g-p", "g-m"), node::Proof::lacking);
  EXPECT_EQ(proof_after_recovery_of("g-p", "m-p"), node::Proof::lacking);
  EXPECT_EQ(proof_after_recovery_of("h-p", "g-m"), node::Proof::lacking);
  EXPECT_NE(proof_after_recovery_of("g-p", "-g"), node::Proof::lacking);
  EXPECT_NE(proof_after_recovery_of("g-p", "p-"), node::Proof::lacking);
}

TEST(RangeProofs, KeepAReplicaAsideUntilProofArrivesOrAnOperatorDeletesIt) {
  const Table<> table{{.replicas = {kWhole}, .needs_proofs = true}, set_aside, fate<1>};
  table.check({
      {"it asks again", "set aside",
       [](LocalNode& n) {
         n.asked = {};
         n.run(11s);
         EXPECT_EQ(n.asked, RangeId(1));
       }},
      {"proof arrives", "tombstone", [](LocalNode& n) { testify(n, held(9)); }},
      {"an operator deletes it", "tombstone", [](LocalNode& n) { EXPECT_TRUE(n.ranges.delete_set_aside(RangeId(1))); }},
      {"a recovery may need it", "set aside",
       [](LocalNode& n) { EXPECT_FALSE(n.with_leaders({}).ranges.delete_set_aside(RangeId(1))); }},
      {"the range returns", "set aside",
       [](LocalNode& n) {
         return_as(n, "234+1");
         EXPECT_FALSE(n.ranges.may_install_snapshot(n.local(1), kWhole));
       }},
      {"the range returns with proof", "running",
       [](LocalNode& n) {
         return_as(n, "234+1");
         testify(n, held(9));
         n.run();
         EXPECT_TRUE(n.ranges.may_install_snapshot(n.local(1), kWhole));
         EXPECT_FALSE(n.ranges.delete_set_aside(RangeId(1)));
       }},
      {"an operator deletes the learner", "uninitialized",
       [](LocalNode& n) {
         return_as(n, "234+1");
         EXPECT_TRUE(n.ranges.delete_set_aside(RangeId(1)));
       }},
      {"an operator cannot delete a voter", "set aside",
       [](LocalNode& n) {
         return_as(n, "124");
         EXPECT_FALSE(n.ranges.delete_set_aside(RangeId(1)));
       }},
  });
}

TEST(RangeProofs, NeedNoneForAReplicaWithoutData) {
  for (const Disk& disk :
       {Disk{.replicas = {kWhole}, .needs_proofs = true}, {.uninitialized = 1, .needs_proofs = true}}) {
    LocalNode n(disk);
    EXPECT_EQ(fate<1>(n.report({with_members(kWhole, "234")}).with_leaders({1}).reconcile()), "tombstone");
  }
  LocalNode n({.replicas = {kRight}, .needs_proofs = true});
  testify(n.report({kLeft, with_members(kRight, "234")}).with_leaders({2}).reconcile(), held(9), 2, 2, 2);
  EXPECT_EQ(fate<2>(n), "set aside") << "a child has its parent's keys";
}

TEST(RangeProofs, NeedNoneIfTheNodeKeepsNoLineage) {
  LocalNode n({.replicas = {kWhole}});
  leave(n);
  EXPECT_EQ(fate<1>(n), "tombstone");
}

TEST(RangeProofs, ProveANewChildByItsParentsHistory) {
  const auto prepare = [](LocalNode& n) {
    n.replica(1).split().save();
    n.run();
    n.report({kLeft, with_members(kRight, "234")}).with_leaders({1, 2}).reconcile();
  };
  const Table<> table{{.replicas = {kWhole}, .needs_proofs = true}, prepare, fate<2>};
  table.check({
      {"it asks the parent's leader", "running", [](LocalNode& n) { EXPECT_EQ(n.asked, RangeId(1)); }},
      {"the child's leader responds", "running", [](LocalNode& n) { testify(n, held(9), 2, 2, 2); }},
      {"that has the split", "tombstone",
       [](LocalNode& n) {
         n.local(2).parent_claim = std::make_shared<Claim>(RangeId(1), n.replica(1).history());
         testify(n, held(2), 2, 1, 2);
       }},
      {"that has another history", "set aside", [](LocalNode& n) { testify(n, held(2, false, 8), 2, 1, 2); }},
      {"a recovery has copied the parent, but not the child", "set aside",
       [](LocalNode& n) {
         n.local(2).parent_claim = std::make_shared<Claim>(RangeId(1), n.replica(1).history());
         n.write(RecordEnd{RangeId(1), held(2)}).replace(make_range(1, "-", 3, "234"), 2);
         n.report({with_members(n.table.table().find("a")->descriptor, "234")}).with_leaders({10}).save_table();
       }},
      {"it has entries of its own", "tombstone",
       [](LocalNode& n) {
         n.replica(2).append().save();
         testify(n, held(2), 2, 2, 2);
       }},
  });
}

void end(LocalNode& n, std::string history) { n.write(RecordEnd{RangeId(2), std::move(history)}); }
void merge(LocalNode& n) { n.report({make_range(1, "-", 3, "234")}); }

TEST(RangeProofs, EraseAGoneRangeOnlyIfItsKeysWereCopiedFromItsHistory) {
  const auto prepare = [](LocalNode& n) {
    n.replica(2).append().append().save();
    n.report({with_members(kLeft, "234"), kRight}).with_leaders({1, 10, 11}).with_commits({1});
  };
  const auto observe = [](LocalNode& n) {
    for (const auto& [id, entry] : n.table.table().by_id) {
      n.report({with_members(entry->descriptor, "234", 5)});
    }
    return fate<2>(n.save_table().reconcile());
  };
  const Table<> table{{.replicas = {kRight}, .needs_proofs = true}, prepare, observe};
  table.check({
      {"no history is recorded", "set aside", merge},
      {"a testimony comes too late", "set aside", [](LocalNode& n) { merge(n), testify(n, held(9), 2, 2, 2); }},
      {"it lags behind the seal", "absent", [](LocalNode& n) { end(n, held(5, true)), merge(n); }},
      {"it goes on after the seal", "absent", [](LocalNode& n) { end(n, held(2, true)), merge(n); }},
      {"another history was sealed", "set aside", [](LocalNode& n) { end(n, held(5, true, 8)), merge(n); }},
      {"both were sealed", "set aside",
       [](LocalNode& n) { end(n, held(5, true)), end(n, held(5, true, 8)), merge(n); }},
      {"the target was recovered later", "set aside",
       [](LocalNode& n) { end(n, held(5, true)), n.replace(make_range(1, "-", 3, "234"), 2); }},
      {"the target was recovered earlier", "absent",
       [](LocalNode& n) {
         const Descriptor target = make_range(1, "-g", kVersionsOfLostRange + 2, "234");
         n.replica(2).append(kRight, Seal{merge_of(target, kRight), 1000}).save();
         end(n, held(5, true));
         n.report({make_range(1, "-", target.version + 1, "234")});
       }},
      {"a recovery has all its entries", "absent", [](LocalNode& n) { end(n, held(3)), n.replace(kRight, 2); }},
      {"a recovery lacks one", "set aside", [](LocalNode& n) { end(n, held(2)), n.replace(kRight, 2); }},
      {"a recovery lacks one that may be committed", "set aside",
       [](LocalNode& n) { n.replica(2).append(), end(n, held(3)), n.replace(kRight, 2); }},
      {"a recovery has all its entries, but another one followed", "set aside",
       [](LocalNode& n) {
         end(n, held(3));
         n.replace(kRight, 2).report({make_range(11, "g-", 2 * kVersionsOfLostRange + 3, "234")});
       }},
      {"a recovery has taken only some of its keys", "set aside",
       [](LocalNode& n) {
         end(n, held(3));
         n.report({make_range(11, "p-", 3, "234")}).replace(make_range(2, "g-p", 3), 2);
       }},
  });
}

TEST(RangeProofs, DoNotCoverTheKeysOfAnUnfinishedMerge) {
  const auto observe = [](LocalNode& n) {
    n.replica(1).save();
    n.write(RecordEnd{RangeId(1), held(3)}).report({kLeft, with_members(kRight, "234")});
    n.replace(kLeft, 2).with_leaders({2, 10}).with_commits({2});
    n.report({with_members(n.table.table().find("a")->descriptor, "234", 5)});
    return fate<1>(n.save_table().reconcile());
  };
  const Table<> table{
      {.replicas = {kLeft}, .needs_proofs = true}, [](LocalNode& n) { n.replica(1).append(); }, observe};
  table.check({
      {"a recovery has all its keys", "absent"},
      {"a recovery lacks the keys that it was absorbing", "set aside",
       [](LocalNode& n) { n.replica(1).append(kLeft, Reserve{merge_of(kLeft, kRight)}); }},
  });
}

}  // namespace
}  // namespace quorate::ranges::service_test::proofs_test
