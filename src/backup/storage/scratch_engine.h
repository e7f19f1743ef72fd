#pragma once
// A storage engine in a temporary directory, into which a backup is restored. Its lookups block.
//
// Invariant: the directory is deleted with this object, unless it was moved away. Owned by the command.

#include <memory>
#include <optional>
#include <string>

#include "env/posix/loop.h"
#include "env/remapping_store.h"

namespace quorate::backup {

class ScratchEngine final : public env::RecordStore {
 public:
  ~ScratchEngine() override;

  /// Replaces what a killed command has left at `path`. If that is empty, uses a new directory in $TMPDIR.
  [[nodiscard]] Status open(std::string path = {});
  /// Makes the records durable.
  [[nodiscard]] Status close();

  /// Answers `pending` only if the disk fails.
  env::Lookup get(ByteView key, Callback<> ready) override;
  Result<std::optional<Buffer>> get_blocking(ByteView key) override { return records_->get_blocking(key); }
  std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to) override { return records_->scan(from, to); }
  void read_page_async(std::shared_ptr<env::RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<env::RecordPage>> done) override {
    done(env::read_page(*cursor, max_bytes));
  }
  Status write(env::RecordBatch batch) override { return records_->write(std::move(batch)); }
  void flush(Callback<Status> done) override { records_->flush(done); }
  bool stalled() const override { return false; }
  std::uint64_t size_bytes() const override { return records_->size_bytes(); }

 private:
  void on_flushed(std::uint64_t, Status flushed);

  std::string path_;
  std::unique_ptr<posix::EventLoop> loop_;
  std::unique_ptr<env::RecordStore> engine_;
  std::optional<env::RemappingStore> records_;
  Status outcome_;
};

}  // namespace quorate::backup
