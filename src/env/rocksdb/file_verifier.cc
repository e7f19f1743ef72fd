#include "env/rocksdb/file_verifier.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <thread>

#include <rocksdb/sst_file_reader.h>

#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/options.h"

namespace quorate::env {
namespace {

/// Pause between files during verification.
constexpr auto kPauseBetweenFiles = std::chrono::milliseconds(500);
constexpr auto kPauseSlice = std::chrono::milliseconds(50);

}  // namespace

std::vector<std::string> live_file_names(rocksdb::DB& db) {
  const rocksdb::ColumnFamilyMetaData files = live_files(db);
  std::vector<std::string> names;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    std::ranges::transform(level.files, std::back_inserter(names), &rocksdb::SstFileMetaData::name);
  }
  std::ranges::transform(files.blob_files, std::back_inserter(names), &rocksdb::BlobMetaData::blob_file_name);
  return names;
}

rocksdb::Status verify_file(const rocksdb::DB& db, const std::string& name) {
  std::unique_ptr<rocksdb::SequentialFile> file;
  const rocksdb::Status found = db.GetEnv()->NewSequentialFile(db.GetName() + name, &file, {});
  if (const rocksdb::Status dropped = found.ok() ? file->InvalidateCache(0, 0) : found; !dropped.ok()) {
    return dropped;
  }
  if (name.ends_with(".blob")) {
    return verify_blob_file(*db.GetEnv(), db.GetName() + name);
  }
  rocksdb::SstFileReader reader(db.GetOptions());
  const rocksdb::Status opened = reader.Open(db.GetName() + name);
  return opened.ok() ? reader.VerifyChecksum(rocksdb::ReadOptions()) : opened;
}

FileVerifier::~FileVerifier() {
  *alive_ = false;
  is_closing_ = true;
}

void FileVerifier::verify(Callback<Status> done) {
  thread_.add([this, done, alive = alive_] {
    hooks_.post([done, alive, status = verify_files()] {
      if (*alive) {
        done(status);
      }
    });
  });
}

/// Verifies the files one at a time, with pauses to limit the disk load. Errors in a file that no longer exists are
/// ignored: a compaction made the file obsolete in the meantime, and its gradual truncation looks like corruption.
Status FileVerifier::verify_files() const {
  for (const std::string& name : live_file_names(db_)) {
    const rocksdb::Status status = verify_file(db_, name);
    if (!status.ok() && !db_.GetEnv()->FileExists(db_.GetName() + name).IsNotFound()) {
      return std::unexpected(engine_error(("verify its file " + name).c_str(), status));
    }
    throttle_.pace(BackgroundWork::upkeep);
    for (auto waited = kPauseSlice; waited <= kPauseBetweenFiles && !is_closing_; waited += kPauseSlice) {
      std::this_thread::sleep_for(kPauseSlice);
    }
    if (is_closing_) {
      break;
    }
  }
  return {};
}

}  // namespace quorate::env
