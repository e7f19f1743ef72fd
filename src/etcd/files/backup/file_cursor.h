#pragma once
// A cursor over the bytes of an etcd snapshot file. It builds each chunk from the records on demand.
//
// The file's header contains values that are known only at its end, so a first pass measures the records. Given a bound
// of the revisions, that pass reads only leases, users and roles. The file is never stored on disk or in memory, and a
// slow reader delays only its own cursor. Invariants:
//   1. A chunk has at most kChunkBytes. The last chunk is the SHA-256 of all others.
//   2. One step reads about kStepBytes of records.
//   3. Memory use is bounded by the database writer and the largest record, regardless of the file size.
// Owned by its reader, and by the record store while it reads a page. Any thread may use it, but only one at a time.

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

  /// `measured` and `written` are cursors over the same view of one group's records, for the first and the second pass.
  /// `max_revisions`: Store::max_stored_revisions() when that view was taken, if the store is running.
  FileCursor(std::shared_ptr<env::RecordCursor> measured, std::shared_ptr<env::RecordCursor> written,
             std::optional<store::RecordsSize> max_revisions = std::nullopt)
      : measured_(std::move(measured)), written_(std::move(written)), max_revisions_(max_revisions) {}

  /// The cursor yields the file as records. A first pass only computes the file's size, and yields empty values. After
  /// that, each value is the next chunk of the file. To advance by one record, read a page with a limit of one byte.
  [[nodiscard]] bool valid() const override { return stage_ != Stage::ended && status_.has_value(); }
  [[nodiscard]] ByteView key() const override { return "."; }
  [[nodiscard]] ByteView value() const override { return chunk_; }
  void next() override;
  [[nodiscard]] Status status() const override { return status_; }

  /// The size of the file without its checksum; 0 until the first pass has measured it.
  [[nodiscard]] std::uint64_t database_bytes() const { return totals_.bytes(); }

 private:
  enum class Stage : std::uint8_t { measuring, writing, summing, ended };

  [[nodiscard]] Status advance();
  [[nodiscard]] Status measure();
  [[nodiscard]] Status write();
  [[nodiscard]] Status export_pages();
  [[nodiscard]] Status add_record(const env::RecordCursor& records);

  std::shared_ptr<env::RecordCursor> measured_;
  std::shared_ptr<env::RecordCursor> written_;
  const std::optional<store::RecordsSize> max_revisions_;
  Exporter exporter_{max_revisions_};
  bbolt::Totals totals_;
  codec::Sha256 sum_;
  std::string pending_;     ///< the exporter's last pages, or the checksum
  std::size_t offset_ = 0;  ///< the offset of the next chunk in `pending_`
  ByteView chunk_;          ///< in `pending_`
  Stage stage_ = Stage::measuring;
  Status status_;
};

}  // namespace quorate::etcd::backup
