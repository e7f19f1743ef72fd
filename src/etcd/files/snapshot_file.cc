#include "etcd/files/snapshot_file.h"

#include <algorithm>
#include <utility>

#include "codec/sha256.h"

namespace quorate::etcd {
namespace {

/// etcd's rule for detecting a checksum: the size of a database is a multiple of this unit. A file that exceeds such a
/// multiple by the size of a SHA-256 ends with a checksum.
constexpr std::uint64_t kUnitBytes = 512;
constexpr std::size_t kBlockBytes = 1U << 20;

std::unexpected<Error> in_file(const std::string& path, const Error& error) {
  return fail(error.code, "'" + path + "': " + error.text);
}

}  // namespace

SnapshotFile::SnapshotFile(std::string path, posix::InputFile file) : path_(std::move(path)), file_(std::move(file)) {
  const bool has_checksum = file_.size_bytes() % kUnitBytes == codec::kSha256Bytes;
  database_bytes_ = file_.size_bytes() - (has_checksum ? codec::kSha256Bytes : 0);
}

Result<SnapshotFile> SnapshotFile::open(const std::string& path) {
  Result<posix::InputFile> file = posix::InputFile::open(path);
  QUORATE_TRY(file);
  return SnapshotFile(path, std::move(*file));
}

Result<std::string> SnapshotFile::read(std::uint64_t offset, std::size_t size) { return file_.read(offset, size); }

Status SnapshotFile::verify_checksum() {
  if (database_bytes_ == file_.size_bytes()) {
    return fail(ErrorCode::corrupt,
                "'" + path_ + "' has no trailing SHA-256: it is truncated, or not a snapshot; a copy of etcd's " +
                    "member/snap/db has none either, and needs --skip-hash-check");
  }
  codec::Sha256 sum;
  for (std::uint64_t offset = 0; offset < database_bytes_; offset += kBlockBytes) {
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(kBlockBytes, database_bytes_ - offset));
    const Result<std::string> block = read(offset, size);
    QUORATE_TRY(block);
    sum.add(*block);
  }
  const Result<std::string> expected = read(database_bytes_, codec::kSha256Bytes);
  QUORATE_TRY(expected);
  if (sum.finish() != *expected) {
    return fail(ErrorCode::corrupt,
                "'" + path_ + "' does not match the SHA-256 at its end: it is damaged, " + "or was changed",
                "use another backup");
  }
  return {};
}

Result<backup::ImportStats> SnapshotFile::import(backup::Importer importer) {
  Result<bbolt::Reader> reader = bbolt::Reader::open(*this);
  if (!reader) {
    return in_file(path_, reader.error());
  }
  if (const Status walked = reader->walk(importer); !walked) {
    return in_file(path_, walked.error());
  }
  Result<backup::ImportStats> stats = importer.finish();
  return stats ? stats : in_file(path_, stats.error());
}

Result<SnapshotStatus> read_snapshot_status(const std::string& path, bool needs_checksum) {
  Result<SnapshotFile> file = SnapshotFile::open(path);
  QUORATE_TRY(file);
  if (needs_checksum) {
    QUORATE_TRY(file->verify_checksum());
  }
  const Result<backup::ImportStats> stats =
      file->import(backup::Importer({GroupId(1), group::kFirstGeneration}, LogIndex(1), nullptr));
  QUORATE_TRY(stats);
  return SnapshotStatus{*stats, file->size_bytes(), needs_checksum};
}

}  // namespace quorate::etcd
