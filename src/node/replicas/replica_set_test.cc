#include "node/replicas/replica_set.h"

#include "node/scripted_node_for_test.h"

namespace quorate::node::replica_set_test {
namespace {

constexpr GroupId kGroup = ScriptedNode::kFollowingGroup;

/// The product's object is a number.
class OneReplica : public ::testing::Test, public ScriptedNode {
 protected:
  OneReplica() {
    open();
    replicas_.emplace(server()).on_started(kGroup, std::make_unique<int>(7));
  }
  void erase(ReplicaFacts::Placement placement) {
    EXPECT_TRUE(replicas_->erase(kGroup, {.placement = placement, .is_needed = false, .proof = Proof::given},
                                 Callback<>::to<&OneReplica::on_erased>(this)));
    EXPECT_TRUE(replicas_->is_being_erased(kGroup));
  }
  void on_erased(std::uint64_t) { replicas_->on_erased(kGroup); }
  void finish_erasure() {
    for (int step = 0; step < 10; ++step) {
      pass(std::chrono::milliseconds(100));
    }
  }
  bool has_object(int wanted) const {
    return replicas_->any_started([wanted](int object) { return object == wanted; });
  }

  std::optional<ReplicaSet<int>> replicas_;
};

TEST_F(OneReplica, KeepsItsObjectUntilTheErasureHasEnded) {
  EXPECT_NE(replicas_->running(kGroup), nullptr);
  erase(ReplicaFacts::Placement::elsewhere);
  EXPECT_EQ(replicas_->running(kGroup), nullptr);
  EXPECT_TRUE(has_object(7));
  EXPECT_FALSE(has_object(8));
  finish_erasure();
  EXPECT_FALSE(has_object(7));
}

TEST_F(OneReplica, StaysSetAsideUntilItIsErased) {
  const auto stored = [this](bool is_own) {
    SetAsideList list(server());
    EXPECT_TRUE(list.open([is_own](GroupId) { return is_own; }));
    return list.groups();
  };
  replicas_->set_aside(kGroup);
  EXPECT_EQ(stored(true), std::set{kGroup});
  EXPECT_TRUE(stored(false).empty());
  erase(ReplicaFacts::Placement::elsewhere);
  finish_erasure();
  EXPECT_TRUE(stored(true).empty());
}

TEST_F(OneReplica, LeavesATombstoneUntilItsGroupIsGone) {
  erase(ReplicaFacts::Placement::elsewhere);
  finish_erasure();
  EXPECT_EQ(replicas_->stage_of(kGroup), ReplicaStage::tombstone);
  EXPECT_EQ(server().host().retired_groups(), std::vector{kGroup});
  erase(ReplicaFacts::Placement::gone);
  finish_erasure();
  EXPECT_TRUE(replicas_->groups().empty());
  EXPECT_TRUE(server().host().retired_groups().empty());
}

}  // namespace
}  // namespace quorate::node::replica_set_test
