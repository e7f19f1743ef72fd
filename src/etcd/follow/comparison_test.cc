#include "etcd/follow/comparison.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

TEST(Comparison, NamesTheFirstKeyThatDiffers) {
  const Case cases[] = {
      {"a missing key", [](World& w) { w.standby.keys.erase("c"); }, R"(the key "c" is only in etcd at revision 5)"},
      {"a missing last key", [](World& w) { w.standby.keys.erase("e"); },
       R"(the key "e" is only in etcd at revision 5)"},
      {"an extra key", [](World& w) { w.etcd.keys.erase("c"); }, R"(the key "c" is only in the standby at revision 5)"},
      {"an extra last key", [](World& w) { w.etcd.keys.erase("e"); },
       R"(the key "e" is only in the standby at revision 5)"},
      {"another value", [](World& w) { w.etcd.keys["a"] = "2"; },
       R"(the key "a" has another value, revision or lease at revision 5)"},
      {"a binary key", [](World& w) { w.etcd.keys["\x1f ~\x7f"] = "1"; },
       R"(the key "\x1f ~\x7f" is only in etcd at revision 5)"},
      {"only the history", unchanged, "the keys are equal at revision 5, but their earlier versions are not"},
      {"hashes without keys do not count", [](World& w) { w.etcd.keys = w.standby.keys = {}; }, ""},
      {"hashes at the compacted revision do not count", [](World& w) { w.standby.state.compact_revision = 5; }, ""},
      {"keys at the compacted revision count",
       [](World& w) {
         w.standby.state.compact_revision = 5;
         w.standby.keys.erase("c");
       },
       R"(the key "c" is only in etcd at revision 5)"},
  };
  for (const Case& row : cases) {
    World world;
    ++world.etcd.hash_kv.hash;
    row.prepare(world);
    EXPECT_EQ(compare(world.etcd, world.standby).value().difference, row.expected) << row.description;
  }
}

TEST(Comparison, TellsOtherRevisionsAndLeasesFromConcurrentChanges) {
  const Case cases[] = {
      {"equal clusters", unchanged, ""},
      {"a lower revision", [](World& w) { --w.standby.state.revision; },
       "the standby was at revision 4 while etcd went from 5 to 5"},
      {"a higher revision", [](World& w) { ++w.standby.state.revision; },
       "the standby was at revision 6 while etcd went from 5 to 5"},
      {"a concurrent write",
       [](World& w) { w.standby.before("write", 1, [&w] { w.standby.state.revision = ++w.etcd.state.revision; }); },
       ""},
      {"a standby that catches up",
       [](World& w) {
         w.standby.before("pause", 3, [&w, caught_up = w.standby.state] { w.standby.state = caught_up; });
         --w.standby.state.index;
         --w.standby.state.revision;
       },
       ""},
      {"a missing lease", [](World& w) { w.standby.leases.clear(); }, "only etcd has lease 1"},
      {"an extra lease", [](World& w) { w.etcd.leases.clear(); }, "only the standby has lease 1"},
      {"leases that live only while they are listed",
       [](World& w) {
         for (int round = 1; round < 20; ++round) {
           w.etcd.before("list_leases", round, [&w, round] {
             w.etcd.leases = {"lease " + std::to_string(2 * round)};
             w.standby.leases = {"lease " + std::to_string(2 * round + 1)};
           });
         }
       },
       ""},
  };
  for (const Case& row : cases) {
    World world;
    row.prepare(world);
    EXPECT_EQ(compare(world.etcd, world.standby).value().difference, row.expected) << row.description;
  }
}

TEST(Comparison, RecordsNothingIfItIsUnsure) {
  const Case cases[] = {
      {"only etcd has compacted", [](World& w) { w.etcd.hash_kv.compact_revision = 3; }, "retry: a compaction"},
      {"the compared revision is compacted meanwhile",
       [](World& w) { w.etcd.before("hash", 1, [&w] { w.standby.state.compact_revision = 5; }); },
       "retry: a compaction"},
      {"the standby stays behind", [](World& w) { --w.standby.state.index; }, "retry: the standby is 1 entries behind"},
      {"the standby is down", [](World& w) { w.standby.is_down = true; }, "retry: down"},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.description);
    World world;
    row.prepare(world);
    EXPECT_TRUE(has_outcome(compare(world.etcd, world.standby), row.expected));
    EXPECT_EQ(world.standby.take_changes(), "");
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
