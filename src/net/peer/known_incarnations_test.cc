// Tests KnownIncarnations: the instances survive restarts of this node and damage to one copy.

#include "net/peer/known_incarnations.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <tuple>

#include <gtest/gtest.h>

#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "simulator/fakes/files.h"

namespace quorate::peer {
namespace {

constexpr ProcessInstance kIncarnation{Incarnation(3), 0xB1, 0x57};
constexpr std::size_t kFileBytes = std::size_t{32} << 10;

class KnownIncarnationsTest : public testing::Test {
 public:
  KnownIncarnationsTest() {
    char name[] = "/tmp/quorate-instances-XXXXXX";
    root_ = ::mkdtemp(name);
    loop_ = *posix::EventLoop::make();
    files_ = *posix::PosixFiles::open(root_, *loop_);
  }
  ~KnownIncarnationsTest() override {
    files_.reset();
    std::filesystem::remove_all(root_);
  }

 protected:
  [[nodiscard]] Result<std::unique_ptr<KnownIncarnations>> open() {
    Result<std::unique_ptr<KnownIncarnations>> instances = KnownIncarnations::open(*files_, "known_incarnations");
    if (instances) {
      (*instances)
          ->set_events(Callback<NodeId>::to<&KnownIncarnationsTest::on_noted>(this),
                       Callback<const Error&>::to<&KnownIncarnationsTest::on_failed>(this));
    }
    return instances;
  }
  void on_noted(std::uint64_t, NodeId node) { recorded_.push_back(node); }
  void on_failed(std::uint64_t, const Error& reason) { ADD_FAILURE() << reason.text; }
  void wait_for(std::size_t count) {
    for (int iteration = 0; iteration < 1000 && recorded_.size() < count; ++iteration) {
      loop_->run_once(std::chrono::milliseconds(10));
    }
    ASSERT_EQ(recorded_.size(), count);
  }
  [[nodiscard]] std::string path() const { return root_ + "/known_incarnations"; }
  [[nodiscard]] std::string bytes() const {
    std::ifstream file(path(), std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void put(const std::string& bytes) const { std::ofstream(path(), std::ios::binary) << bytes; }

  std::string root_;
  std::unique_ptr<posix::EventLoop> loop_;
  std::unique_ptr<posix::PosixFiles> files_;
  std::vector<NodeId> recorded_;
};

TEST_F(KnownIncarnationsTest, AreKeptOnceRecorded) {
  {
    const std::unique_ptr<KnownIncarnations> instances = std::move(*open());
    EXPECT_EQ(instances->find(NodeId(1)), nullptr);
    EXPECT_FALSE(instances->record(NodeId(1), kIncarnation));
    EXPECT_FALSE(instances->record(NodeId(2), {Incarnation(1)})) << "waits for the next write";
    EXPECT_EQ(*instances->find(NodeId(1)), kIncarnation) << "no other instance is accepted in the meantime";
    EXPECT_FALSE(instances->record(NodeId(1), kIncarnation)) << "not durable yet";
    wait_for(2);
    EXPECT_TRUE(instances->record(NodeId(1), kIncarnation));
    EXPECT_FALSE(instances->record(NodeId(2), {Incarnation(2)})) << "a later instance is news again";
    wait_for(3);
    instances->forget(NodeId(9));
  }
  const std::unique_ptr<KnownIncarnations> again = std::move(*open());
  EXPECT_EQ(*again->find(NodeId(1)), kIncarnation);
  EXPECT_EQ(again->find(NodeId(2))->incarnation, Incarnation(2));
  EXPECT_TRUE(again->record(NodeId(1), kIncarnation));
  again->forget(NodeId(1));
  EXPECT_EQ(again->find(NodeId(1)), nullptr);
  EXPECT_EQ(bytes().size(), kFileBytes);
}

TEST_F(KnownIncarnationsTest, DamageInOneCopyIsRepairedFromTheOther) {
  {
    const std::unique_ptr<KnownIncarnations> instances = std::move(*open());
    (void)instances->record(NodeId(1), kIncarnation);
    wait_for(1);
  }
  const std::string whole = bytes();
  const std::size_t written = 24 + 32 + 4;
  for (std::size_t copy = 0; copy < 2; ++copy) {
    for (std::size_t at = 0; at < written; ++at) {
      std::string damaged = whole;
      damaged[copy * kFileBytes / 2 + at] ^= 1;
      put(damaged);
      const Result<std::unique_ptr<KnownIncarnations>> instances = open();
      ASSERT_TRUE(instances) << instances.error().text;
      ASSERT_NE((*instances)->find(NodeId(1)), nullptr) << at;
      EXPECT_EQ(*(*instances)->find(NodeId(1)), kIncarnation);
      EXPECT_TRUE(bytes() == whole) << "written again, byte " << at;
    }
  }
  std::string damaged = whole;
  damaged[30] ^= 1;
  damaged[kFileBytes / 2 + 30] ^= 1;
  put(damaged);
  const Result<std::unique_ptr<KnownIncarnations>> instances = open();
  ASSERT_FALSE(instances);
  EXPECT_EQ(instances.error().code, ErrorCode::corrupt);
  EXPECT_NE(instances.error().text.find("remove the file and start again"), std::string::npos)
      << instances.error().text;
}

TEST_F(KnownIncarnationsTest, AddedFieldsOfALaterVersionAreSkippedUnlessTheyAreCritical) {
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 13, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 14, 9, "");
    }
    codec::Writer writer;
    writer.bytes("quorlife");
    writer.u32(2);
    writer.u32(1);
    writer.u64(5);
    for (const std::uint64_t value : {std::uint64_t{1}, std::uint64_t{3}, std::uint64_t{0xB1}, std::uint64_t{0x57}}) {
      writer.u64(value);
    }
    writer.sized_bytes(fields.view());
    writer.u32(codec::crc32c(writer.view()));
    std::string copy = writer.take();
    copy.resize(kFileBytes / 2, '\0');
    put(copy + copy);
    const Result<std::unique_ptr<KnownIncarnations>> instances = open();
    ASSERT_EQ(instances.has_value(), !is_critical);
    if (is_critical) {
      EXPECT_EQ(instances.error().code, ErrorCode::newer_format);
      EXPECT_NE(instances.error().text.find("field 14, which version 9 has added"), std::string::npos)
          << instances.error().text;
    } else {
      EXPECT_EQ(*(*instances)->find(NodeId(1)), kIncarnation);
    }
  }
}

TEST_F(KnownIncarnationsTest, AFileFromAnInterruptedCreationIsEmpty) {
  {
    (void)open();
  }
  const std::string whole = bytes();
  for (const std::size_t size : {std::size_t{0}, std::size_t{20}, kFileBytes / 2}) {
    put(whole.substr(0, size));
    const Result<std::unique_ptr<KnownIncarnations>> instances = open();
    ASSERT_TRUE(instances) << size << ": " << instances.error().text;
    EXPECT_EQ((*instances)->find(NodeId(1)), nullptr);
    EXPECT_TRUE(bytes() == whole) << size;
  }
}

/// A table on a disk in memory, whose writes complete when the test says so.
class IncarnationsFile : public testing::Test {
 protected:
  IncarnationsFile() { EXPECT_TRUE(reopen()); }

  Status reopen() {
    finish_writes();
    Result<std::unique_ptr<KnownIncarnations>> opened = KnownIncarnations::open(files_, "file");
    QUORATE_TRY(opened);
    table_ = std::move(*opened);
    table_->set_events(Callback<NodeId>::to<&IncarnationsFile::on_recorded>(this),
                       Callback<const Error&>::to<&IncarnationsFile::on_failed>(this));
    return {};
  }
  void finish_writes() {
    for (int writes = 0; files_.complete_one(); ++writes) {
      ASSERT_LT(writes, 10);
    }
  }
  void on_recorded(std::uint64_t, NodeId) { ++recorded_; }
  void on_failed(std::uint64_t, const Error&) { ++failures_; }
  std::string& content() { return disk_.files.at("file").durable; }

  /// One copy with a valid checksum. It lists node 1 with the incarnation `sequence`.
  static std::string copy_of(std::uint64_t sequence, std::uint32_t version = 2, ByteView magic = "quorlife",
                             ByteView fields = {}) {
    codec::Writer writer;
    writer.bytes(magic);
    writer.u32(version);
    writer.u32(1);
    for (const std::uint64_t value : std::vector<std::uint64_t>{sequence, 1, sequence, 0, 0}) {
      writer.u64(value);
    }
    writer.sized_bytes(fields);
    writer.u32(codec::crc32c(writer.view()));
    std::string copy = writer.take();
    copy.resize(kFileBytes / 2, '\0');
    return copy;
  }

  fakes::TestDisk disk_;
  fakes::TestFiles files_{disk_};
  std::unique_ptr<KnownIncarnations> table_;
  int recorded_ = 0;
  int failures_ = 0;
};

TEST_F(IncarnationsFile, AnUnreadableCopyIsLikeADamagedOne) {
  content() = copy_of(5) + copy_of(5);
  disk_.files.begin()->second.unreadable_at = 0;
  ASSERT_TRUE(reopen());
  EXPECT_EQ(table_->find(NodeId(1))->incarnation, Incarnation(5));
}

TEST_F(IncarnationsFile, TheNewestValidCopyCountsAndReplacesTheOther) {
  codec::Writer truncated;
  codec::write_added_field(truncated, 1, std::string(9, '\0'));
  const std::pair<const char*, std::string> rows[] = {
      {"the first is newer", copy_of(5) + copy_of(4)},
      {"the second is newer", copy_of(4) + copy_of(5)},
      {"another kind of file", copy_of(6, 2, "whatever") + copy_of(5)},
      {"an unknown version", copy_of(6, 3) + copy_of(5)},
      {"a truncated disk state", copy_of(6, 2, "quorlife", truncated.view()) + copy_of(5)},
  };
  for (const auto& [description, bytes] : rows) {
    SCOPED_TRACE(description);
    content() = bytes;
    ASSERT_TRUE(reopen());
    EXPECT_EQ(table_->find(NodeId(1))->incarnation, Incarnation(5));
    EXPECT_TRUE(content().substr(0, kFileBytes / 2) == content().substr(kFileBytes / 2));
  }
}

TEST_F(IncarnationsFile, AnUnreadableFileIsNotTakenForAMissingOne) {
  files_.failure.at = files_.calls + 1;
  const Status opened = reopen();
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, ErrorCode::io);
}

TEST_F(IncarnationsFile, AnInstanceIsRecordedOnlyWhenBothCopiesAreDurable) {
  EXPECT_FALSE(table_->record(NodeId(1), kIncarnation));
  files_.complete_one();
  files_.fail_next_write = true;
  finish_writes();
  EXPECT_EQ(failures_, 1);
  EXPECT_EQ(recorded_, 0);
  EXPECT_FALSE(table_->record(NodeId(1), kIncarnation));
  EXPECT_TRUE(KnownIncarnations().record(NodeId(1), kIncarnation)) << "without a file there is nothing to wait for";
}

TEST_F(IncarnationsFile, KeepsTheSeenStartsOfAPeer) {
  EXPECT_TRUE(table_->seen_starts(NodeId(1)).empty());
  (void)table_->record(NodeId(1), kIncarnation, DiskProgress{7, 1});
  ASSERT_TRUE(reopen());
  EXPECT_EQ(table_->seen_starts(NodeId(1)),
            (std::vector<SeenStart>{{kIncarnation.incarnation, kIncarnation.start, {7, 1}}}));
}

TEST_F(IncarnationsFile, ProgressIsSavedOnlyIfItIsNewAndNoWriteRuns) {
  (void)table_->record(NodeId(1), kIncarnation, DiskProgress{});
  table_->note_progress(NodeId(1), {.position = 8});
  for (const std::uint64_t written_copies : {2U, 4U, 4U}) {
    table_->save_progress();
    finish_writes();
    EXPECT_EQ(files_.begun_writes, written_copies);
  }
}

TEST_F(IncarnationsFile, KeepsTheDiskStateAndBarsOlderProgramsFromAnUntrustedDisk) {
  const struct {
    const char* description;
    DiskState state;
    bool is_critical;
  } rows[] = {
      {"lost frames", {.may_lack_groups = true}, false},
      {"unique incarnations", {.has_unique_incarnations = true}, false},
      {"forked", {.forks = {{NodeId(2), Divergence{GroupId(1), LogIndex(7)}}}}, false},
      {"rolled back", {.provers = {NodeId(2)}}, true},
      {"quarantined", {.quarantine = Divergence{GroupId(1), LogIndex(7)}, .member_urls = "urls"}, true},
  };
  const auto fields_of = [](const DiskState& state) {
    return std::tie(state.provers, state.quarantine, state.member_urls, state.may_lack_groups,
                    state.has_unique_incarnations, state.forks);
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    table_->own() = row.state;
    ASSERT_TRUE(table_->save_now() && reopen());
    EXPECT_TRUE(fields_of(table_->own()) == fields_of(row.state));
    codec::Reader after_header(ByteView(content()).substr(24));
    EXPECT_EQ(codec::skip_sized_added_fields(after_header), !row.is_critical);
  }
}

TEST_F(IncarnationsFile, UrlsAndSeenStartsAreLeftOutIfACopyWouldOverflow) {
  table_->own().member_urls.assign(kFileBytes, 'u');
  for (std::uint64_t node = 1; node <= KnownIncarnations::kMaxNodes; ++node) {
    (void)table_->record(NodeId(node), kIncarnation, DiskProgress{UINT64_MAX, 0});
  }
  ASSERT_TRUE(reopen());
  EXPECT_EQ(content().size(), kFileBytes);
  EXPECT_NE(table_->find(NodeId(KnownIncarnations::kMaxNodes)), nullptr);
}

}  // namespace
}  // namespace quorate::peer
