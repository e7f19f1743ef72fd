#include "node/copied_disks/cloned_disk_guard.h"

#include <gtest/gtest.h>

#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"

namespace quorate::node::cloned_disk_guard_test {
namespace {

using namespace std::chrono_literals;
using peer::RefusalCode;

struct Directory {
  fakes::TestLoop loop;
  fakes::TestDisk disk;
  fakes::TestFiles files{disk};
  NodeContext context{NodeId(1), 1s, loop, loop, {}};
  peer::MeshConfig mesh;
  std::string advice;
  ClonedDiskGuard guard{context, mesh, files, advice};
};

TEST(cloned_disk_guard, a_newcomer_that_is_refused_as_a_duplicate_stops_for_good) {
  const struct {
    const char* description;
    RefusalCode code;
    std::optional<Duration> linked_for;
    bool goes_on;
  } rows[] = {
      {"never linked", RefusalCode::duplicate, std::nullopt, false},
      {"linked recently", RefusalCode::duplicate, 4s, false},
      {"established", RefusalCode::duplicate, 5s, true},
      {"another refusal", RefusalCode::unknown_node, std::nullopt, true},
  };
  for (const auto& row : rows) {
    Directory node;
    node.loop.pass(1min);
    if (row.linked_for) {
      node.guard.on_link_up();
      node.loop.pass(*row.linked_for);
      node.guard.on_link_up();
    }
    EXPECT_EQ(node.guard.on_refused({row.code, "refused"}).has_value(), row.goes_on) << row.description;
    node.disk.lose_power([](const fakes::TestDisk::Write&) { return fakes::TestDisk::Ranges(); });
    std::erase_if(node.disk.files, [](const auto& file) { return !file.second.name_durable; });
    EXPECT_EQ(node.guard.check_start().has_value(), row.goes_on) << row.description;
  }
}

TEST(cloned_disk_guard, a_refusal_applies_only_to_its_cluster) {
  Directory node;
  for (const ClusterId cluster : {ClusterId(1), ClusterId(2)}) {
    node.mesh.cluster = cluster;
    EXPECT_TRUE(node.guard.check_start());
    EXPECT_FALSE(node.guard.on_refused({RefusalCode::duplicate, "refused"}));
    EXPECT_FALSE(node.guard.check_start());
  }
}

TEST(cloned_disk_guard, an_io_error_prevents_the_start) {
  Directory node;
  node.files.failure.at = 1;
  EXPECT_FALSE(node.guard.check_start());
}

}  // namespace
}  // namespace quorate::node::cloned_disk_guard_test
