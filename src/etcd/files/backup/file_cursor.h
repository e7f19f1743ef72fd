#pragma once
// The bytes of an etcd snapshot file as a cursor: it makes each piece from the records when it is read.
//
// The beginning of the file has values that are known only at its end, so the cursor reads the records twice: first to
// measure, then to write. Nothing is written to disk or kept in memory, and a slow reader delays only its own cursor.
// Invariants: 1. a piece has at most kChunkBytes; the last one is the SHA-256 of all others.
//             2. one step reads about kStepBytes of records.
//             3. memory is limited by the database writer and the largest record, for any size of the file.
// Owned by its reader, and by the record store while it reads a page. It may be used on any thread, by one at a time.

#include <memory>
#include <optional>
#include <string>

#include "codec/sha256.h"
#include "env/record_store.h"
#include "etcd/files/backup/exporter.h"

namespace quorate::etcd::backup {

class FileCursor final : public env::RecordCursor {
 public:
  static constexpr std::size_t kChunkBytes = 32U << 10;
  static constexpr std::size_t kStepBytes = 1U << 20;

  /// Two cursors over the same view of one group's records.
  FileCursor(std::shared_ptr<env::RecordCursor> measured, std::shared_ptr<env::RecordCursor> written)
      : measured_(std::move(measured)), written_(std::move(written)) {}

  /// A record with an empty value is a measuring step; any other record is the next piece of the file. A page with a
  /// limit of one byte has one record.
  [[nodiscard]] bool valid() const override { return stage_ != Stage::ended && status_.has_value(); }
  [[nodiscard]] ByteView key() const override { return "."; }
  [[nodiscard]] ByteView value() const override { return chunk_; }
  void next() override;
  [[nodiscard]] Status status() const override { return status_; }

  /// The size of the file without its checksum; 0 during measuring.
  [[nodiscard]] std::uint64_t database_bytes() const { return totals_.bytes(); }

 private:
  enum class Stage : std::uint8_t { measuring, writing, summing, ended };

  [[nodiscard]] Status advance();
  [[nodiscard]] Status measure();
  [[nodiscard]] Status write();
  [[nodiscard]] Status add_record(const env::RecordCursor& records);

  std::shared_ptr<env::RecordCursor> measured_;
  std::shared_ptr<env::RecordCursor> written_;
  Exporter exporter_;
  bbolt::Totals totals_;
  codec::Sha256 sum_;
  std::string pending_;     ///< written, but not returned yet
  std::size_t offset_ = 0;  ///< the offset of the next piece in `pending_`
  std::string chunk_;
  Stage stage_ = Stage::measuring;
  Status status_;
};

}  // namespace quorate::etcd::backup
