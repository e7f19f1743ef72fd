#pragma once
// The library's record store. It is for few and small records: all are in memory, and a flush writes them all.
//
// There are two files with the same content (docs/internals/formats/record_file.md). A flush writes one, then the
// other.
// Invariants:
//   1. The invariants of env/record_store.h.
//   2. While one file is being written, the other one is intact and durable. So a crash loses no completed flush.
//   3. After a flush both files have its records. So damage in one of them loses nothing.
// Deterministic. Owned by the member, on its loop. No callback runs after its destruction.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "env/files.h"
#include "env/memory/record_store.h"
#include "env/record_store.h"

namespace quorate::library {

class RecordFile final : public env::RecordStore {
 public:
  /// Opens the store, and creates its files if they are missing. Blocks. Fails with ErrorCode::corrupt if both files
  /// are damaged. The arguments must outlive the store.
  [[nodiscard]] static Result<std::unique_ptr<RecordFile>> open(env::FileSystem& files, env::Loop& loop,
                                                                env::Clock& clock, env::Entropy& entropy);

  [[nodiscard]] env::Lookup get(ByteView key, Callback<> ready) override { return memory_.get(key, ready); }
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override { return records_.find(key); }
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to) override {
    return records_.scan(from, to);
  }
  [[nodiscard]] std::unique_ptr<env::RecordCursor> select(env::Selection selection) override {
    return memory_.select(std::move(selection));
  }
  void read_page_async(std::shared_ptr<env::RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<env::RecordPage>> done) override {
    memory_.read_page_async(std::move(cursor), max_bytes, done);
  }
  [[nodiscard]] Status write(env::RecordBatch batch) override;
  void flush(Callback<Status> done) override;
  void drain(Callback<> done) override;
  [[nodiscard]] bool stalled() const override { return false; }
  [[nodiscard]] std::uint64_t size_bytes() const override { return records_.bytes(); }

 private:
  /// The callers that wait for one flush.
  struct Waiting {
    std::vector<Callback<Status>> flushes;
    std::vector<Callback<>> drains;
  };

  RecordFile(env::Loop& loop, env::Clock& clock, env::Entropy& entropy) : memory_(records_, loop, clock, entropy) {}

  [[nodiscard]] Status recover(env::FileSystem& files);
  [[nodiscard]] std::string encode();
  void begin_flush();
  void on_written(std::uint64_t file, Status written);

  env::MemoryRecords records_;
  env::MemoryRecordStore memory_;   ///< serves the reads
  std::uint64_t flush_number_ = 0;  ///< the number of the last flush that was started
  std::string after_last_key_;      ///< a key greater than every stored key; the end bound for a full scan
  std::string bytes_;               ///< the encoded file, kept while its asynchronous write is in progress
  ByteView bytes_view_;
  Waiting running_;  ///< the callers of the flush in progress; empty if there is none
  Waiting next_;
  Status failure_;
  std::array<std::unique_ptr<env::File>, 2> files_;  ///< the two copies, in write order; destroyed before `bytes_`
};

}  // namespace quorate::library
