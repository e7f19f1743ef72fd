#include "env/rocksdb/file_splitter.h"

#include <filesystem>
#include <memory>
#include <string>

#include <gtest/gtest.h>
#include <unistd.h>

#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// Compacts a flush with a meta record, an erasure of an old revision, and new revisions. Returns the new files.
std::vector<std::string> files_after_a_flush(bool has_scattered_writes) {
  const std::string directory = ::testing::TempDir() + "quorate_splitter_" + std::to_string(::getpid());
  const auto splitter = std::make_shared<FileSplitter>(has_scattered_writes);
  rocksdb::Options options = make_rocksdb_options({});
  options.disable_auto_compactions = true;
  options.sst_partitioner_factory = splitter;
  std::unique_ptr<rocksdb::DB> db = open_database(options, directory, DatabaseAccess::read_write).value();
  const std::string space(16, 's');
  const auto flush_to = [&](int level, std::initializer_list<const char*> keys) {
    for (const char* key : keys) {
      EXPECT_TRUE(db->Put({}, space + key, "").ok());
    }
    EXPECT_TRUE(db->Flush({}).ok());
    EXPECT_TRUE(db->CompactFiles({}, {live_files(*db).levels[0].files.at(0).name}, level).ok());
    splitter->note_files(*db);
  };
  flush_to(6, {"m", "r1", "r2", "r3"});
  flush_to(5, {"m", "r4"});
  EXPECT_TRUE(db->Delete({}, space + "r2").ok());
  flush_to(4, {"m", "r4", "r5", "r6"});

  std::vector<std::string> spans;
  const rocksdb::ColumnFamilyMetaData files = live_files(*db);
  for (const rocksdb::SstFileMetaData& file : files.levels[4].files) {
    spans.push_back(file.smallestkey.substr(space.size()) + "-" + file.largestkey.substr(space.size()));
  }
  db.reset();
  std::filesystem::remove_all(directory);
  return spans;
}

TEST(FileSplitter, NewRecordsGetFilesThatOverlapNothingBelow) {
  EXPECT_EQ(files_after_a_flush(false), (std::vector<std::string>{"m-m", "r2-r4", "r5-r6"}));
}

TEST(FileSplitter, ScatteredWritesStayTogether) {
  EXPECT_EQ(files_after_a_flush(true), std::vector<std::string>{"m-r6"});
}

}  // namespace
}  // namespace quorate::env
