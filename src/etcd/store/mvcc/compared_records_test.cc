#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store {
namespace {

TEST(ComparedRecords, DoNotDependOnTheCompactorsProgress) {
  for (const bool compacts_again : {false, true}) {
    test::World world;
    world.put("a", "compacted");
    world.put("a", "kept");
    world.put("b", "deleted");
    world.erase("b");
    world.compact(world.put("c", "kept").revision);
    const auto view = std::make_shared<group::StateView>();
    world.store->open_view(view);
    env::RecordBatch batch;
    ASSERT_EQ(world.store->collect(world.store->applied(), batch), world.store->applied());
    if (compacts_again) {
      world.erase("c");
      world.compact(world.put("a", "later").revision);
      while (world.step(1)) {
      }
    }
    std::vector<std::string> names;
    for (const env::RecordBatch::Op& op : batch.ops) {
      ByteView value = op.value.view();
      names.push_back(view->name_of(op.key.view().substr(group::kSpaceBytes), value));
    }
    EXPECT_EQ(names, (std::vector<std::string>{"", "key a at revision 3", "", "", "key c at revision 6",
                                               "the current or compacted revision"}));
  }
}

}  // namespace
}  // namespace quorate::etcd::store
