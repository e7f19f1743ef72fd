#include "library/state/record_file.h"

#include <gtest/gtest.h>

#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"
#include "simulator/fakes/record_store_conformance_for_test.h"

namespace quorate::library {
namespace {

struct RecordFileSubject final : fakes::ConformanceSubject {
  explicit RecordFileSubject(std::uint64_t seed) : entropy(seed) { EXPECT_TRUE(reopen()); }

  [[nodiscard]] env::RecordStore& store() override { return *records; }
  void let_run() override {
    files->complete_one();
    loop.pass(std::chrono::milliseconds(1));
  }
  /// Each crash interrupts a flush. Every second one is a power loss, which tears the unsynced writes.
  void kill_and_reopen() override {
    records->flush(Callback<Status>::to<&RecordFileSubject::on_flushed>(this));
    if (entropy.between(0, 1) == 0) {
      let_run();
    }
    if (entropy.between(0, 1) == 0) {
      disk.lose_power([this](const fakes::TestDisk::Write& write) {
        return fakes::TestDisk::Ranges{{0, static_cast<std::size_t>(entropy.between(0, write.bytes.size()))}};
      });
    }
    ASSERT_TRUE(reopen());
  }
  Status reopen() {
    records.reset();
    loop.crash();
    files = std::make_unique<fakes::TestFiles>(disk);
    auto opened = RecordFile::open(*files, loop, loop, entropy);
    QUORATE_TRY(opened);
    records = std::move(*opened);
    return {};
  }
  void on_flushed(std::uint64_t, Status) {}

  fakes::TestEntropy entropy;
  fakes::TestLoop loop;
  fakes::TestDisk disk;
  std::unique_ptr<fakes::TestFiles> files;
  std::unique_ptr<RecordFile> records;
};

TEST(RecordFile, ConformsThoughWritesAreTorn) {
  for (std::uint64_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RecordFileSubject subject(seed);
    fakes::check_conformance(subject, seed, 600);
  }
}

TEST(RecordFile, SurvivesDamageInOneFileAndReportsDamageInBoth) {
  for (const char* const first : {"records.0", "records.1"}) {
    RecordFileSubject subject(1);
    env::RecordBatch batch;
    batch.put(Buffer::copy_of("key"), Buffer::copy_of("value"));
    ASSERT_TRUE(subject.records->write(std::move(batch)));
    subject.records->flush(Callback<Status>::to<&RecordFileSubject::on_flushed>(&subject));
    while (subject.files->complete_one()) {
    }
    subject.disk.files.at(first).durable.back() = 'x';
    ASSERT_TRUE(subject.reopen());
    EXPECT_EQ(subject.records->get_blocking("key").value(), Buffer::copy_of("value"));
    for (auto& [name, content] : subject.disk.files) {
      content.durable.back() = 'x';
    }
    EXPECT_EQ(subject.reopen().error().code, ErrorCode::corrupt);
  }
}

TEST(RecordFile, AnUnreadableFileIsLikeADamagedOne) {
  for (const char* const first : {"records.0", "records.1"}) {
    RecordFileSubject subject(1);
    env::RecordBatch batch;
    batch.put(Buffer::copy_of("key"), Buffer::copy_of("value"));
    ASSERT_TRUE(subject.records->write(std::move(batch)));
    subject.records->flush(Callback<Status>::to<&RecordFileSubject::on_flushed>(&subject));
    while (subject.files->complete_one()) {
    }
    subject.disk.files.at(first).unreadable_at = 0;
    ASSERT_TRUE(subject.reopen());
    EXPECT_EQ(subject.records->get_blocking("key").value(), Buffer::copy_of("value"));
    EXPECT_EQ(subject.disk.files.at(first).durable.size(), env::kFileBlockBytes) << "the whole block is overwritten";
    for (auto& [name, content] : subject.disk.files) {
      content.unreadable_at = 0;
    }
    EXPECT_EQ(subject.reopen().error().code, ErrorCode::corrupt);
  }
}

}  // namespace
}  // namespace quorate::library
