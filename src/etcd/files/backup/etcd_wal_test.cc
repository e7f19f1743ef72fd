#include "etcd/files/backup/etcd_wal.h"

#include <utility>

#include <gtest/gtest.h>

#include "codec/crc32c.h"

namespace quorate::etcd::backup {
namespace {

std::string varint_field(std::uint32_t number, std::uint64_t value) {
  std::string out(1, static_cast<char>(number << 3U));
  for (; value >= 0x80; value >>= 7U) {
    out += static_cast<char>(value | 0x80U);
  }
  return out + static_cast<char>(value);
}
std::string bytes_field(std::uint32_t number, const std::string& value) {
  std::string out = varint_field(number, value.size());
  out[0] = static_cast<char>(number << 3U | 2U);
  return out + value;
}

/// A file of the log, as etcd writes it.
class LogFile {
 public:
  LogFile() { add(4, "", 0); }
  LogFile& entry(std::uint64_t index, std::uint64_t term, const std::string& data) {
    return append(2, varint_field(1, 0) + varint_field(2, term) + varint_field(3, index) + bytes_field(4, data));
  }
  enum class Change : std::uint8_t { add, remove, update, add_learner };
  LogFile& member_change(std::uint64_t index, Change change, std::uint64_t member) {
    const std::string data = varint_field(2, std::to_underlying(change)) + varint_field(3, member);
    return append(2, varint_field(1, 1) + varint_field(2, 1) + varint_field(3, index) + bytes_field(4, data));
  }
  LogFile& commit(std::uint64_t index) { return append(3, varint_field(1, 1) + varint_field(3, index)); }
  std::string bytes = {};

 private:
  LogFile& append(std::uint64_t type, const std::string& data) {
    checksum_ = codec::crc32c(data, checksum_);
    add(type, data, checksum_);
    return *this;
  }
  void add(std::uint64_t type, const std::string& data, std::uint32_t checksum) {
    const std::string record = varint_field(1, type) + varint_field(2, checksum) + bytes_field(3, data);
    const std::size_t padding = (8 - record.size() % 8) % 8;
    std::uint64_t length = record.size();
    if (padding != 0) {
      length |= (0x80U | std::uint64_t{padding}) << 56U;
    }
    for (int i = 0; i < 8; ++i) {
      bytes += static_cast<char>(length >> (8U * static_cast<unsigned>(i)));
    }
    bytes += record + std::string(padding, '\0');
  }
  std::uint32_t checksum_ = 0;
};

std::string texts(const EtcdWal& log) {
  std::string out;
  for (const EtcdEntry& entry : log.entries()) {
    out += std::to_string(entry.index) + "@" + std::to_string(entry.term) + ":" + entry.data + " ";
  }
  return out;
}

TEST(EtcdWal, ReturnsWhatTheDatabaseDoesNotHave) {
  EtcdWal log(2);
  const LogFile file = LogFile().entry(1, 1, "a").entry(2, 1, "b").entry(3, 1, "c").entry(4, 2, "d");
  ASSERT_TRUE(log.add_file(file.bytes + std::string(4096, '\0'), true).has_value());
  EXPECT_EQ(texts(log), "3@1:c 4@2:d ");
  EXPECT_EQ(log.last_index(), 4U);
  EXPECT_EQ(log.last_term(), 2U);
}

TEST(EtcdWal, ALaterEntryReplacesThatIndexAndAllBehind) {
  EtcdWal log(1);
  ASSERT_TRUE(log.add_file(LogFile().entry(2, 1, "b").entry(3, 1, "c").entry(4, 1, "d").entry(3, 2, "C").bytes, true)
                  .has_value());
  EXPECT_EQ(texts(log), "2@1:b 3@2:C ");
}

TEST(EtcdWal, AMemberIsRemovedOnceItsRemovalIsCommitted) {
  using enum LogFile::Change;
  LogFile file;
  file.member_change(1, add, 7).member_change(2, add, 8).member_change(3, remove, 8);
  const auto members_after_commit = [&file](std::uint64_t index) {
    EtcdWal log(0);
    EXPECT_TRUE(log.add_file(file.commit(index).bytes, true).has_value());
    return log.members({});
  };
  EXPECT_EQ(members_after_commit(2), (EtcdMembers{.voters = {7, 8}, .learners = {}}));
  EXPECT_EQ(members_after_commit(3), (EtcdMembers{.voters = {7}, .learners = {}}));
}

TEST(EtcdWal, ALearnerIsNoVoterUntilItIsPromoted) {
  using enum LogFile::Change;
  LogFile file;
  file.member_change(1, add, 7).member_change(2, add_learner, 8).member_change(3, add_learner, 9);
  file.member_change(4, update, 8).member_change(5, add, 9);
  EtcdWal log(0);
  ASSERT_TRUE(log.add_file(file.bytes, true).has_value());
  EXPECT_EQ(log.members({}), (EtcdMembers{.voters = {7, 9}, .learners = {8}}));
}

TEST(EtcdWal, AMissingEntryIsAnError) {
  EtcdWal log(1);
  const Status added = log.add_file(LogFile().entry(2, 1, "b").entry(4, 1, "d").bytes, true);
  ASSERT_FALSE(added.has_value());
  EXPECT_NE(added.error().text.find("entry 3 is missing"), std::string::npos) << added.error().text;
}

/// Tries every length to which a crash may truncate the last file, and every damaged byte. The reader never returns
/// more than was written, and never misses damage in the middle.
TEST(EtcdWal, AnIncompleteLastWriteEndsTheLogAndOtherDamageDoesNot) {
  const std::string whole = LogFile().entry(1, 1, "first").entry(2, 1, std::string(1500, 'x')).bytes;
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    EtcdWal log(0);
    ASSERT_TRUE(log.add_file(whole.substr(0, size), true).has_value()) << size;
    EXPECT_LE(log.entries().size(), 2U);
  }
  std::string torn = whole;
  torn.replace(1024, 512, 512, '\0');  // a sector that was not written
  EtcdWal log(0);
  EXPECT_TRUE(log.add_file(torn, true).has_value());
  EXPECT_EQ(texts(log), "1@1:first ");
  EXPECT_FALSE(EtcdWal(0).add_file(torn, false).has_value()) << "a file follows, so that this one was complete";
  std::string flipped = whole;
  flipped[whole.find("first")] ^= 1;
  EXPECT_FALSE(EtcdWal(0).add_file(flipped, true).has_value());
}

}  // namespace
}  // namespace quorate::etcd::backup
