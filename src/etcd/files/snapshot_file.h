#pragma once
// An etcd snapshot file on the local disk: opens it and verifies its checksum.
//
// Invariants:
//   1. Reads return only the database, not the checksum at the end of the file.
//   2. Reading never changes the file.
// Owned by one command, on its thread; blocking. docs/internals/formats/etcd_snapshot.md describes the format.

#include <string>

#include "base/result.h"
#include "env/posix/input/input_file.h"
#include "etcd/files/backup/importer.h"
#include "etcd/files/bbolt/reader.h"

namespace quorate::etcd {

class SnapshotFile final : public bbolt::Source {
 public:
  [[nodiscard]] static Result<SnapshotFile> open(const std::string& path);

  /// Reads the whole file and verifies the checksum. A file without a checksum is rejected.
  [[nodiscard]] Status verify_checksum();
  /// Reads the whole database and passes its records to the importer.
  [[nodiscard]] Result<backup::ImportStats> import(backup::Importer importer);

  [[nodiscard]] std::uint64_t size_bytes() const override { return database_bytes_; }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) override;

 private:
  SnapshotFile(std::string path, posix::InputFile file);

  std::string path_;
  posix::InputFile file_;
  std::uint64_t database_bytes_;  ///< less than the file size if there is a checksum
};

/// The output of `quorate snapshot status`, after the whole file was read and checked.
struct SnapshotStatus {
  backup::ImportStats stats;
  std::uint64_t database_bytes = 0;
  bool has_checksum = true;
};
/// Reads a snapshot file and summarizes it. If `needs_checksum` is false, a file without a checksum is accepted too,
/// such as a copy of etcd's member/snap/db.
[[nodiscard]] Result<SnapshotStatus> read_snapshot_status(const std::string& path, bool needs_checksum);

}  // namespace quorate::etcd
