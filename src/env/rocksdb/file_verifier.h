#pragma once
// Verifies the checksums of the table files and blob files, as they are on the device.
//
// FileVerifier does so in the background, while the store is open. It is owned by the store, on the loop.
// Used in this folder only.

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/db.h>

#include "env/posix/worker_thread.h"
#include "env/rocksdb/store.h"
#include "env/rocksdb/throttle.h"

namespace quorate::env {

/// The names of the live table files and blob files. Each begins with a slash.
[[nodiscard]] std::vector<std::string> live_file_names(rocksdb::DB& db);
/// Reads the whole file from the device, and verifies its checksums. Blocking.
[[nodiscard]] rocksdb::Status verify_file(const rocksdb::DB& db, const std::string& name);

class FileVerifier {
 public:
  /// The arguments must outlive this object.
  FileVerifier(rocksdb::DB& db, Throttle& throttle, const EngineHooks& hooks)
      : db_(db), throttle_(throttle), hooks_(hooks) {}
  /// Cancels the callbacks, and waits for the current file.
  ~FileVerifier();
  FileVerifier(const FileVerifier&) = delete;
  FileVerifier& operator=(const FileVerifier&) = delete;

  /// See RecordStore::verify().
  void verify(Callback<Status> done);

 private:
  [[nodiscard]] Status verify_files() const;

  rocksdb::DB& db_;
  Throttle& throttle_;
  const EngineHooks& hooks_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  std::atomic<bool> is_closing_ = false;
  posix::WorkerThread thread_{"engine-verify"};  ///< last, because its jobs use the other members
};

}  // namespace quorate::env
