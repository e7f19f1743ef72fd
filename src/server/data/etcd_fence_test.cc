#include "server/data/etcd_fence.h"

#include <cstdlib>
#include <filesystem>

#include <gtest/gtest.h>

#include "server/data/unused_directory.h"
#include "server/data/wal_directory.h"

namespace quorate::server::etcd_fence_test {
namespace {

namespace fs = std::filesystem;

class EtcdFence : public ::testing::Test {
 protected:
  EtcdFence() { fs::create_directory(data_); }
  ~EtcdFence() override { fs::remove_all(root_); }

  std::string pattern_ = "/tmp/quorate-etcd-fence-XXXXXX";
  const fs::path root_ = ::mkdtemp(pattern_.data());
  const fs::path data_ = root_ / "data";
  const fs::path wal_ = root_ / "wal";
};

TEST_F(EtcdFence, KnowsAllItsFiles) {
  ASSERT_TRUE(fence_etcd(data_));
  EXPECT_TRUE(fs::is_regular_file(data_ / "proxy"));
  for (const fs::directory_entry& entry : fs::directory_iterator(data_)) {
    EXPECT_TRUE(is_etcd_fence_name(entry.path().filename().string())) << entry;
  }
}

TEST_F(EtcdFence, LeavesASeparateWalUnused) {
  ASSERT_TRUE(prepare_wal_directory(data_, wal_, 1));
  ASSERT_TRUE(fence_etcd(data_));
  EXPECT_TRUE(fs::exists(wal_ / "quorate.wal"));
  EXPECT_TRUE(is_unused(data_));
}

TEST_F(EtcdFence, DoesNotNeedALostWal) {
  fs::create_symlink(wal_, data_ / "log");
  EXPECT_TRUE(fence_etcd(data_));
}

TEST_F(EtcdFence, KeepsTheFolderOfARealProxy) {
  fs::create_directory(data_ / "proxy");
  EXPECT_TRUE(fence_etcd(data_));
  EXPECT_TRUE(fs::is_directory(data_ / "proxy"));
}

}  // namespace
}  // namespace quorate::server::etcd_fence_test
