#include "backup/storage/old_backup.h"

#include <array>
#include <cstdlib>
#include <fstream>
#include <vector>

#include <gtest/gtest.h>

#include "backup/manifest.h"

namespace quorate::backup {
namespace {

namespace fs = std::filesystem;

/// A part without records, whose service is the stem of the file's name.
Result<Part> part_named_after(const fs::path& file, ObjectStore& /*store*/, const Part& empty) {
  Part part = empty;
  part.service = file.stem();
  return part;
}

constexpr std::array kMadeUpFormats{
    OldFormat{.matches_name = [](const fs::path& file) { return file.extension() == ".extra"; },
              .convert = part_named_after,
              .is_whole_backup = [](const fs::path& file) { return file.filename() == "alone"; }},
    OldFormat{.matches_name = [](const fs::path& file) { return file.filename() == "main.db"; },
              .convert = part_named_after,
              .folder_marker = "main.db"}};

class OldBackupTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { fs::remove_all(root_); }

  void add_file(const std::string& name) const {
    const fs::path path = fs::path(root_) / name;
    fs::create_directories(path.parent_path());
    std::ofstream(path) << name;
  }

  /// The time and the service of each converted part.
  static std::vector<std::string> parts_of(const std::string& path) {
    std::vector<std::string> parts;
    const Status status = with_old_backup(path, kMadeUpFormats, [&parts](ObjectStore& store) -> Status {
      const std::string id = store.list("manifests").value().at(0);
      const Result<std::vector<Part>> read = read_manifest(store, id);
      QUORATE_TRY(read);
      for (const Part& part : *read) {
        parts.push_back(id.substr(0, id.find('-')) + " " + part.service);
      }
      return {};
    });
    return status ? parts : std::vector{status.error().text};
  }

  std::string root_ = fs::temp_directory_path() / "old-backup-test-XXXXXX";
};

TEST_F(OldBackupTest, TheNewestMarkedFolderIsConvertedWithoutForeignFiles) {
  for (const char* name : {"20261229T120000Z/main.db", "20261230T120000Z/main.db", "20261230T120000Z/more.extra",
                           "20261230T120000Z/notes.txt", "20261231T120000Z/more.extra", "unfinished/main.db"}) {
    add_file(name);
  }
  EXPECT_TRUE(is_old_backup(root_, kMadeUpFormats));
  EXPECT_EQ(parts_of(root_), (std::vector<std::string>{"20261230T120000Z main", "20261230T120000Z more"}));
}

TEST_F(OldBackupTest, ASingleFileIsABackupOnlyIfItsFormatSaysSo) {
  add_file("alone");
  add_file("more.extra");
  EXPECT_FALSE(is_old_backup(root_, kMadeUpFormats));
  EXPECT_FALSE(is_old_backup(root_ + "/more.extra", kMadeUpFormats));
  EXPECT_EQ(parts_of(root_ + "/alone"), std::vector<std::string>{"19700101T000000Z alone"});
}

TEST_F(OldBackupTest, ANewerBackupHidesTheOldOnes) {
  add_file("20261230T120000Z/main.db");
  add_file("manifests/20270104T120000Z-5f3a9c01");
  EXPECT_FALSE(is_old_backup(root_, kMadeUpFormats));
  EXPECT_TRUE(is_old_backup(root_ + "/20261230T120000Z", kMadeUpFormats));
}

}  // namespace
}  // namespace quorate::backup
