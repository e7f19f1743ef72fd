// The flags of all products together.

#include <fstream>
#include <set>
#include <string>

#include <gtest/gtest.h>
#include <unistd.h>

#include "etcd/hosting/product.h"
#include "server/config/flag_parser.h"
#include "server/config/server_flags.h"
#include "zookeeper/hosting/product.h"

namespace quorate::server {
namespace {

class ProductsTest : public ::testing::Test {
 protected:
  ProductsTest() {
    for (Product* product : {etcd_.get(), zookeeper_.get()}) {
      const Flags own = product->flags(options_);
      flags_.insert(flags_.end(), own.begin(), own.end());
    }
  }

  ServerOptions options_;
  std::unique_ptr<Product> etcd_ = etcd::make_etcd_product();
  std::unique_ptr<Product> zookeeper_ = zookeeper::make_zookeeper_product();
  Flags flags_ = server_flags(options_);
};

TEST_F(ProductsTest, EachFlagIsListedOnceWithItsMeaning) {
  std::set<std::string_view> names;
  for (const Flag& flag : flags_) {
    EXPECT_TRUE(names.insert(flag.name).second) << flag.name;
    EXPECT_FALSE(flag.description.empty()) << flag.name;
    EXPECT_EQ(flag.effect == FlagEffect::supported, flag.set != nullptr) << flag.name;
    EXPECT_TRUE(is_default(flag, flag.default_text)) << flag.name;
  }
}

TEST_F(ProductsTest, FlagsHavePriorityOverZooCfg) {
  const std::string file = ::testing::TempDir() + "quorate_products_" + std::to_string(::getpid()) + ".cfg";
  std::ofstream(file) << "dataDir=/data\ndataLogDir=/log\nclientPort=2181\n";
  const auto parsed = parse_flags(flags_, std::vector<std::string>{"--wal-dir=/fast", "--zookeeper-config", file});
  ::unlink(file.c_str());
  ASSERT_TRUE(parsed) << parsed.error().text;
  EXPECT_EQ(options_.member.wal_dir, "/fast");
  EXPECT_EQ(options_.member.data_dir, "/data/quorate");
  EventLog log(LogFormat::json, "fatal", {});
  ASSERT_TRUE(zookeeper_->complete(options_, log));
  EXPECT_EQ(server::urls_text(options_.clients.listen_urls), "unix:///data/etcd.sock");
}

}  // namespace
}  // namespace quorate::server
