#include "library/state/backup.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "env/posix/file_replacement.h"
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

class BackupSink final : public SnapshotSink {
 public:
  BackupSink(std::filesystem::path backup, const GroupFiles& files) : backup_(std::move(backup)), files_(files) {}

  Status write(const env::RecordPage& page) override {
    if (!out_) {
      QUORATE_TRY(begin());
    }
    codec::Reader records(page.bytes);
    for (const auto [key, value] : page.sizes) {
      codec::Writer head;
      head.u32(key);
      head.u32(value);
      out_->write(head.view());
      out_->write(records.bytes(key + value));
    }
    return page.is_last ? finish() : out_->status();
  }

  [[nodiscard]] bool uses_data_disk() const override { return uses_data_disk_; }

  void abandon() override {
    out_.reset();
    unfinished_.reset();
  }

 private:
  Status begin() {
    if (std::error_code ignored; std::filesystem::exists(backup_, ignored)) {
      return file_error("create", backup_, std::make_error_code(std::errc::file_exists));
    }
    const FileConfig& config = files_.config();
    Result<posix::FileReplacement> created =
        posix::FileReplacement::begin(backup_, {.suffix = ".part", .syncs = config.syncs_real_files});
    QUORATE_TRY(created);
    const std::filesystem::path path = created->temporary_path();
    Result<std::unique_ptr<env::File>> file = duplicate_real_file(created->descriptor(), path, config);
    QUORATE_TRY(file);
    uses_data_disk_ = are_on_one_disk(path, config.state_machine_root);
    unfinished_.emplace(std::move(*created));
    out_.emplace(std::move(*file), config.block_bytes, files_.is_cancelled()).write(kBackupMagic);
    return {};
  }

  Status finish() {
    QUORATE_TRY(out_->finish());
    return unfinished_->commit();
  }

  const std::filesystem::path backup_;
  const GroupFiles& files_;
  std::optional<posix::FileReplacement> unfinished_;
  std::optional<BlockWriter> out_;  ///< writes to `unfinished_`
  bool uses_data_disk_ = false;
};

class SeedSink final : public SnapshotSink {
 public:
  SeedSink(GroupId group, const FileConfig& config, env::FileSystem& files) : files_(group, config, files) {}

  Status write(const env::RecordPage& page) override {
    QUORATE_TRY(state_.write(page));
    return page.is_last ? state_.finish(group::kRestoredEntry.index) : Status();
  }
  [[nodiscard]] bool uses_data_disk() const override { return true; }
  void abandon() override { std::ignore = files_.remove_generations(group::kFirstGeneration, group::kFirstGeneration); }

 private:
  GroupFiles files_;
  SnapshotWriter state_{files_, group::kFirstGeneration};
};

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

std::unique_ptr<SnapshotSink> make_backup_sink(std::filesystem::path backup, const GroupFiles& files) {
  return std::make_unique<BackupSink>(std::move(backup), files);
}

std::unique_ptr<SnapshotSink> make_seed_sink(GroupId group, const FileConfig& config, env::FileSystem& files) {
  return std::make_unique<SeedSink>(group, config, files);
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

Result<std::uint32_t> import_group(GroupId group, const std::filesystem::path& directory, const FileConfig& config,
                                   env::FileSystem& files, env::RecordStore& records) {
  const auto view = std::make_shared<FileView>(directory, config, nullptr);
  QUORATE_TRY(view->list_root());
  if (view->size_bytes() == 0) {
    return fail(ErrorCode::invalid, "'" + directory.string() + "' has no data to import");
  }
  GroupFiles group_files(group, config, files);
  SnapshotReader reader(group_files,
                        std::make_shared<SavedState>(SavedState{
                            .is_on_disk = true, .view = view, .metadata = encode_metadata({.is_on_disk = true})}));
  SeedSink sink(group, config, files);
  std::uint32_t sum = 0;
  for (bool is_last = false; !is_last;) {
    const Result<env::RecordPage> page = reader.read_page(kMaxBlockBytes);
    QUORATE_TRY(page);
    QUORATE_TRY(sink.write(*page));
    sum = codec::crc32c(page->bytes, sum);
    is_last = page->is_last;
  }
  QUORATE_TRY(write_manifest(records, {group, group::kFirstGeneration},
                             {.index = group::kRestoredEntry.index, .is_on_disk = true}));
  return sum;
}

}  // namespace quorate::library
