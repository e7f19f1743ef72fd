#include "env/posix/process_limits.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

namespace quorate::posix {
namespace {

TEST(ProcessLimits, TheSmallestLimitOfACgroupAndItsAncestorsCounts) {
  const std::filesystem::path root = testing::TempDir() + "usable-cores-" + std::to_string(::getpid());
  const auto write = [&root](const std::string& path, const std::string& text) {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream(root / path) << text;
  };
  const std::uint32_t all = usable_cores(root);
  write("proc/self/cgroup", "4:memory:/old\n3:cpuacct,cpu:/old\n2:cpuset:/\n0::/pod/container\n");
  write("sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  write("sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "-1\n");
  write("sys/fs/cgroup/cpu/old/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(usable_cores(root), all);
  write("sys/fs/cgroup/pod/cpu.max", "150000 100000\n");
  EXPECT_EQ(usable_cores(root), 1U);
  EXPECT_EQ(allowed_cores(root), std::min<double>(all, 1.5));
  write("sys/fs/cgroup/pod/cpu.max", "100000000 100000\n");
  EXPECT_EQ(usable_cores(root), std::min(all, 1000U));
  write("sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "10000\n");
  EXPECT_EQ(usable_cores(root), 1U);
  EXPECT_EQ(allowed_cores(root), 0.1);

  EXPECT_EQ(idle_cpu_time(root), std::nullopt);
  const std::string own_core = "cpu" + std::to_string(::sched_getcpu());
  write("proc/stat",
        "cpu  9 9 9 900 900 9\n" + own_core + " 1 2 3 200 100 6\ncpu1023 1 2 3 400 500 6\nintr 1 2 3 4 5 6\n");
  EXPECT_EQ(idle_cpu_time(root), std::chrono::seconds(3));

  write("sys/fs/cgroup/pod/container/memory.max", "max\n");
  write("sys/fs/cgroup/memory/old/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(cgroup_memory_bytes(root), std::nullopt);
  write("sys/fs/cgroup/pod/memory.max", "2000\n");
  EXPECT_EQ(cgroup_memory_bytes(root), 2000U);
  write("sys/fs/cgroup/pod/memory.high", "3000\n");
  write("sys/fs/cgroup/pod/container/memory.high", "max\n");
  EXPECT_EQ(cgroup_memory_bytes(root), 2000U);
  write("sys/fs/cgroup/pod/memory.high", "1500\n");
  EXPECT_EQ(cgroup_memory_bytes(root), 1500U);
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n");
  EXPECT_EQ(cgroup_memory_bytes(root), 1000U);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace quorate::posix
