#include "simulator/fakes/files.h"

#include <istream>
#include <string>

#include <gtest/gtest.h>

#include "library/state/group_files.h"
#include "library/state/group_number.h"
#include "library/state/snapshot_records.h"

namespace quorate::library {
namespace {

class StateFiles : public testing::Test {
 protected:
  static constexpr StateName kName{Generation(1), LogIndex(9)};

  void save(const std::string& content) {
    const auto file = files.begin_state(kName.generation);
    (*file)->write(content);
    ASSERT_TRUE(files.finish_state(**file, kName));
  }

  fakes::TestDisk disk;
  fakes::TestFiles file_system{disk};
  GroupFiles files{
      group_of(7), {.state_machine_root = testing::TempDir() + "never_made", .block_bytes = 4}, file_system};
};

TEST_F(StateFiles, AStreamIsReadAcrossBlocks) {
  save("12345678 abc");
  const auto file = files.open_state(kName);
  std::istream in(file->get());
  long number = 0;
  std::string word;
  in >> number;
  in.unget();
  EXPECT_EQ(in.get(), '8');
  in >> word;
  EXPECT_EQ(number, 12345678);
  EXPECT_EQ(word, "abc");
  EXPECT_TRUE((*file)->finish());
}

TEST_F(StateFiles, ABlockOfTheMaximumSizeIsRead) {
  GroupFiles large(group_of(7), {.block_bytes = kMaxBlockBytes}, file_system);
  const auto written = large.begin_state(kName.generation);
  (*written)->write(std::string(kMaxBlockBytes, 'x'));
  ASSERT_TRUE(large.finish_state(**written, kName));
  const auto file = large.open_state(kName);
  EXPECT_EQ((*file)->read(kMaxBlockBytes).size(), kMaxBlockBytes);
  EXPECT_TRUE((*file)->finish());
}

TEST_F(StateFiles, NoDamagedByteIsGivenOutAndNoEndIsMissed) {
  const std::string content = "abcdabcdabcde";
  save(content);
  std::string& bytes = disk.files.at("group-7/state-1-9").durable;
  const std::string whole = bytes;
  const auto expect_noticed = [&](std::string damaged) {
    bytes = std::move(damaged);
    const auto file = files.open_state(kName);
    EXPECT_TRUE(content.starts_with((*file)->read(100)));
    const Status status = (*file)->finish();
    EXPECT_TRUE(!status && status.error().code == ErrorCode::corrupt);
  };
  for (std::size_t at = 0; at < whole.size(); ++at) {
    expect_noticed(whole.substr(0, at));
    expect_noticed(whole.substr(0, at) + static_cast<char>(whole[at] ^ 1) + whole.substr(at + 1));
  }
  expect_noticed(whole.substr(12));  // without the first block, whose content the next one repeats
}

TEST_F(StateFiles, ASnapshotWritesNothingOutsideItsDirectory) {
  std::string deep = "d";
  while (deep.size() < 200) {
    deep += "a/a";
  }
  for (const char* key : {"f../escaped", "f/tmp/escaped", "da/../../escaped", "x", "", "f", "d.", deep.c_str()}) {
    const Status written = SnapshotWriter(files, Generation(2)).write(key, "bytes");
    EXPECT_TRUE(!written && written.error().code == ErrorCode::invalid) << key;
  }
}

}  // namespace
}  // namespace quorate::library
