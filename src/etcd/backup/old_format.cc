#include "etcd/backup/old_format.h"

#include "backup/storage/record_converter.h"
#include "etcd/backup/adapter.h"
#include "etcd/files/snapshot_file.h"

namespace quorate::etcd {
namespace {

using quorate::backup::ObjectStore;
using quorate::backup::Part;
using quorate::backup::RecordConverter;

constexpr std::string_view kOldEtcdFile = "etcd.db";

Result<Part> convert_etcd_file(const std::filesystem::path& path, ObjectStore& store, const Part& empty) {
  Result<SnapshotFile> file = SnapshotFile::open(path);
  QUORATE_TRY(file);
  QUORATE_TRY(file->verify_checksum());
  RecordConverter records;
  QUORATE_TRY(records.open());
  const Result<backup::ImportStats> stats =
      file->import(backup::Importer(RecordConverter::kSpace, group::kRestoredEntry.index, &records));
  QUORATE_TRY(stats);
  return records.finish(store, empty, kBackupName, stats->revision);
}

}  // namespace

quorate::backup::OldFormat old_backup_format() {
  return {.matches_name = [](const std::filesystem::path& file) { return file.filename() == kOldEtcdFile; },
          .convert = convert_etcd_file,
          .folder_marker = kOldEtcdFile};
}

}  // namespace quorate::etcd
