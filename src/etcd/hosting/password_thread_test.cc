#include "etcd/hosting/password_thread.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/posix/loop.h"
#include "etcd/files/bcrypt.h"

namespace quorate::etcd {
namespace {

/// Hashes that etcd's own library made. Debian's libcrypt has another result for some of them under the name "2a".
const std::vector<std::pair<std::string, std::string>> kHashesOfEtcd = {
    {"secret", "$2a$04$6kGnxZ6hfHsvJlmxlFGcA.BsUN2wpjwWI7uu.PiZZ5LsnHAGX0uDC"},
    {"", "$2a$04$Q3o3sC8IBRSh8G6waURsaeA1t1uq2o9B3wkutw4kVpKfVMSi63VvC"},
    {"\xFF\xFF\xA3", "$2a$04$luiL6lNGfsZm1ZQ8CRV7Huitf1vp4AvJ8fTFmdlfIReL3zlHJTe/W"},
    {"\xFF\xA3"
     "34\xFF\xFF\xFF\xA3"
     "345",
     "$2a$04$xYNtdHelC3TsiPatzYsz..rzb6sLvOVEnDn1k6vs71rUfRpBRljku"},
    {"\xFF\xA3"
     "345",
     "$2a$04$cpMoG9d8eKE1Cr91rj2UUu/P4CA9RcLnIX6a/GGhDb76OU3SpvQqG"},
};

TEST(Bcrypt, accepts_hashes_of_etcd) {
  for (const auto& [password, hash] : kHashesOfEtcd) {
    EXPECT_TRUE(bcrypt_matches(password, hash)) << hash;
    EXPECT_FALSE(bcrypt_matches(password + "x", hash));
  }
  EXPECT_FALSE(bcrypt_matches("", ""));
  EXPECT_FALSE(bcrypt_matches("secret", "secret"));
  EXPECT_FALSE(bcrypt_matches("secret", std::string(60, '$')));
  EXPECT_FALSE(bcrypt_matches(std::string("secret\0x", 8), kHashesOfEtcd[0].second));
}

TEST(Bcrypt, makes_hashes_as_etcd) {
  const std::string hash = bcrypt_hash("secret", 4);
  EXPECT_EQ(hash.size(), 60U);
  EXPECT_TRUE(hash.starts_with("$2a$04$"));
  EXPECT_TRUE(bcrypt_matches("secret", hash));
  EXPECT_NE(bcrypt_hash("secret", 4), hash) << "each has its own salt";
  EXPECT_EQ(bcrypt_hash(std::string("a\0b", 3), 4), "");
}

class PasswordThreadTest : public ::testing::Test {
 protected:
  PasswordThreadTest() : loop(std::move(*posix::EventLoop::make())), thread(4, loop->shared_task_runner()) {}

  void on_checked(std::uint64_t number, bool fits) {
    responses.emplace_back(number, fits);
    if (responses.size() == expected) {
      loop->stop();
    }
  }
  void check(std::uint64_t number, const std::string& password, const std::string& hash) {
    thread.check(password, hash, Callback<bool>::to<&PasswordThreadTest::on_checked>(this, number));
  }

  std::unique_ptr<posix::EventLoop> loop;
  PasswordThread thread;
  std::vector<std::pair<std::uint64_t, bool>> responses;
  std::size_t expected = 0;
};

TEST_F(PasswordThreadTest, reports_each_check_on_the_loop) {
  expected = 3;
  check(0, "secret", kHashesOfEtcd[0].second);
  check(1, "guess", kHashesOfEtcd[0].second);
  check(2, "", {});
  loop->run();
  EXPECT_EQ(responses, (decltype(responses){{0, true}, {1, false}, {2, false}}));
}

}  // namespace
}  // namespace quorate::etcd
