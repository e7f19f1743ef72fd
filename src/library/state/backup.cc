#include "library/state/backup.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "codec/reader.h"
#include "codec/writer.h"
#include "group/restored_log.h"
#include "library/state/block_file.h"
#include "library/state/manifest.h"
#include "library/state/metadata.h"
#include "library/state/real_files.h"
#include "library/state/snapshot_records.h"

namespace quorate::library {
namespace {

constexpr std::string_view kBackupMagic = "quorate group backup 1\n";
constexpr std::size_t kBackupRecordHeadBytes = 8;  // the sizes of key and value

Status write_backup_records(SnapshotReader& snapshot, BlockWriter& out) {
  out.write(kBackupMagic);
  for (bool is_last = false; !is_last;) {
    const Result<env::RecordPage> page = snapshot.read_page(kMaxBlockBytes);
    QUORATE_TRY(page);
    codec::Reader records(page->bytes);
    for (const auto [key, value] : page->sizes) {
      codec::Writer head;
      head.u32(key);
      head.u32(value);
      out.write(head.view());
      out.write(records.bytes(key + value));
    }
    QUORATE_TRY(out.status());
    is_last = page->is_last;
  }
  return out.finish();
}

Status read_backup_records(BlockReader& in, const std::string& name, SnapshotWriter& state) {
  const auto refused = [&name] { return fail(ErrorCode::invalid, "'" + name + "' is not a backup of a group"); };
  if (in.read(kBackupMagic.size()) != kBackupMagic) {
    return refused();
  }
  for (std::string head; !(head = in.read(kBackupRecordHeadBytes)).empty();) {
    codec::Reader sizes(head);
    const std::size_t key_size = sizes.u32();
    const std::size_t value_size = sizes.u32();
    const std::string record = in.read(std::min(key_size + value_size, 2 * kMaxBlockBytes));
    QUORATE_TRY(in.status());
    if (!sizes.ok() || record.size() != key_size + value_size) {
      return refused();
    }
    if (const Status written = state.write(ByteView(record).substr(0, key_size), ByteView(record).substr(key_size));
        !written) {
      return std::unexpected(written.error().with_context("'" + name + "'"));
    }
  }
  return in.finish();
}

/// Also decodes the metadata, so that an error names the backup, and not a file of the new member.
Status finish_restored_state(SnapshotWriter& state, GroupFiles& files, LogIndex index) {
  QUORATE_TRY(state.finish(index));
  const Result<std::unique_ptr<BlockReader>> file = files.open_state({group::kFirstGeneration, index});
  QUORATE_TRY(file);
  QUORATE_TRY(read_metadata(**file));
  return {};
}

}  // namespace

Status write_backup(SnapshotReader& snapshot, const std::filesystem::path& backup, const GroupFiles& files) {
  const FileConfig& config = files.config();
  std::error_code reason;
  if (std::filesystem::exists(backup, reason)) {
    return file_error("create", backup, std::make_error_code(std::errc::file_exists));
  }
  const std::filesystem::path unfinished = backup.string() + ".part";
  std::filesystem::remove(unfinished, reason);
  Result<std::unique_ptr<env::File>> file = open_real_file(unfinished, env::OpenMode::create_new, config);
  QUORATE_TRY(file);
  BlockWriter out(std::move(*file), config.block_bytes, files.is_cancelled());
  if (const Status written = write_backup_records(snapshot, out); !written) {
    std::filesystem::remove(unfinished, reason);
    return written;
  }
  std::filesystem::rename(unfinished, backup, reason);
  if (reason) {
    return file_error("create", backup, reason);
  }
  return sync_real_directory(backup.parent_path(), config);
}

Status seed_group(SnapshotReader& snapshot, GroupFiles& files, const std::atomic<bool>& is_cancelled) {
  SnapshotWriter state(files, group::kFirstGeneration);
  while (!is_cancelled) {
    const Result<env::RecordPage> page = snapshot.read_page(kMaxBlockBytes);
    QUORATE_TRY(page);
    codec::Reader records(page->bytes);
    for (const auto [key_size, value_size] : page->sizes) {
      const ByteView key = records.bytes(key_size);
      QUORATE_TRY(state.write(key, records.bytes(value_size)));
    }
    if (page->is_last) {
      return state.finish(group::kRestoredEntry.index);
    }
  }
  return fail(ErrorCode::io, "the group has stopped");
}

Result<std::uint32_t> restore_group(GroupId group, const std::filesystem::path& backup, const FileConfig& config,
                                    env::FileSystem& files, env::RecordStore& records) {
  Result<std::unique_ptr<env::File>> file = open_real_file(backup, env::OpenMode::existing, config);
  QUORATE_TRY(file);
  BlockReader in(std::move(*file), backup.string());
  GroupFiles group_files(group, config, files);
  SnapshotWriter state(group_files, group::kFirstGeneration);
  QUORATE_TRY(read_backup_records(in, backup.string(), state));
  const LogIndex index = group::kRestoredEntry.index;
  if (const Status finished = finish_restored_state(state, group_files, index); !finished) {
    return std::unexpected(finished.error().with_context("'" + backup.string() + "'"));
  }
  QUORATE_TRY(
      write_manifest(records, {group, group::kFirstGeneration}, {.index = index, .is_on_disk = state.is_on_disk()}));
  return in.sum();
}

}  // namespace quorate::library
