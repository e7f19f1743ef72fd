#include "backup/old_backup.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <optional>
#include <vector>

#include "backup/manifest.h"
#include "backup/services.h"
#include "backup/storage/repository.h"
#include "backup/storage/scratch_engine.h"
#include "codec/crc32c.h"
#include "codec/proto_fields.h"
#include "codec/reader.h"
#include "env/posix/input/input_file.h"
#include "env/posix/system_error.h"
#include "etcd/files/snapshot_file.h"
#include "group/restored_log.h"
#include "node/context/service.h"
#include "ranges/hosting/flags.h"
#include "zookeeper/files/snapshot_file.h"

namespace quorate::backup_cli {
namespace {

using Path = std::filesystem::path;

constexpr std::string_view kRangeFileMagic = "quorate-ranges 1\n";
constexpr std::string_view kOldTreePrefix = "snapshot.";  // the zxid follows, in hexadecimal
constexpr const char* kOldEtcdFile = "etcd.db";

std::vector<Path> sorted_entries(const Path& folder) {
  std::vector<Path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    entries.push_back(at->path());
  }
  std::ranges::sort(entries);
  return entries;
}

bool is_range_file(const Path& path) {
  const Result<posix::InputFile> file = posix::InputFile::open(path);
  return file && file->read(0, kRangeFileMagic.size()) == kRangeFileMagic;
}

/// The time in a folder's name, such as 20261230T120000Z.
std::optional<std::int64_t> time_ms_in_name(const Path& folder) {
  const std::string name = (folder / "").parent_path().filename();
  std::tm utc{};
  const char* const end = ::strptime(name.c_str(), "%Y%m%dT%H%M%SZ", &utc);
  return end != nullptr && *end == '\0' ? std::optional(std::int64_t{::timegm(&utc)} * 1000) : std::nullopt;
}

/// The file or folder to restore; empty if there is none.
Path find_old_backup(const Path& path) {
  std::error_code error;
  if (is_range_file(path)) {
    return path;
  }
  if (!sorted_entries(path / "manifests").empty()) {
    return {};
  }
  if (std::filesystem::exists(path / kOldEtcdFile, error)) {
    return path;
  }
  Path newest;
  for (const Path& folder : sorted_entries(path)) {
    newest = time_ms_in_name(folder) && std::filesystem::exists(folder / kOldEtcdFile, error) ? folder : newest;
  }
  return newest;
}

/// Converts the file of a key space to a part.
class RangeFileConverter {
 public:
  RangeFileConverter(backup::ObjectStore& store, const backup::Part& empty) : out_(store, empty) {
    out_.part.service = ranges::service_name(ranges::KeySpaceKind::raw);
  }

  Result<backup::Part> convert(const Path& path) {
    constexpr std::size_t kFrameHeadBytes = 9;
    constexpr std::uint32_t kMaxFrameBytes = 32U << 20;
    const Result<posix::InputFile> file = posix::InputFile::open(path);
    QUORATE_TRY(file);
    std::uint64_t offset = kRangeFileMagic.size();
    for (std::uint32_t checksum = 0;;) {
      const Result<std::string> head = file->read(offset, kFrameHeadBytes);
      QUORATE_TRY(head);
      codec::Reader fields(*head);
      const ByteView kind = fields.bytes(1);
      const Result<std::string> content = file->read(offset + kFrameHeadBytes, std::min(fields.u32(), kMaxFrameBytes));
      QUORATE_TRY(content);
      checksum = codec::crc32c(*content, codec::crc32c(kind, checksum));
      const std::uint64_t next = offset + kFrameHeadBytes + content->size();
      const bool is_intact = fields.u32() == checksum && fields.ok();
      if (is_intact && kind == "E" && next == file->size_bytes()) {
        QUORATE_TRY(out_.flush());
        return out_.part;
      }
      const Result<bool> is_valid = is_intact ? add_frame(kind, *content) : false;
      QUORATE_TRY(is_valid);
      if (!*is_valid) {
        return fail(ErrorCode::corrupt,
                    "'" + path.string() + "' is damaged or incomplete after byte " + std::to_string(offset),
                    "use another copy");
      }
      offset = next;
    }
  }

 private:
  // The fields of the frames T, R and P, and of a pair in P
  static constexpr std::uint32_t kTimestampField = 1;
  static constexpr std::uint32_t kStartField = 1, kIsManualField = 2;
  static constexpr std::uint32_t kPairField = 1;
  static constexpr std::uint32_t kKeyField = 1, kValueField = 2, kExpiryField = 3;

  /// Returns false if the frame is malformed.
  Result<bool> add_frame(ByteView kind, ByteView content) {
    if (kind == "T" && out_.part.splits.empty()) {
      std::uint64_t timestamp = 0;
      const bool is_read = codec::read_fields<kTimestampField>(content, timestamp);
      out_.part.service = ranges::service_name(ranges::KeySpaceKind::transactional);
      out_.part.version = static_cast<std::int64_t>(timestamp);
      return is_read;
    }
    if (kind == "R") {
      ByteView start;
      bool is_manual = false;
      const bool is_read = codec::read_fields<kStartField, kIsManualField>(content, start, is_manual);
      out_.part.splits.push_back({std::string(start), is_manual});
      return is_read;
    }
    return kind == "P" ? add_pairs(content) : false;
  }

  /// The restore checks the order of the keys.
  Result<bool> add_pairs(ByteView content) {
    codec::FieldReader pairs(content);
    while (pairs.next()) {
      ByteView key;
      ByteView value;
      std::uint64_t expiry_s = 0;
      if (!pairs.is_bytes(kPairField) ||
          !codec::read_fields<kKeyField, kValueField, kExpiryField>(pairs.bytes(), key, value, expiry_s)) {
        return false;
      }
      codec::Writer record;
      record.varint(expiry_s * 1000);
      record.bytes(value);
      QUORATE_TRY(out_.add(key, record.view()));
    }
    return pairs.ok();
  }

  backup::PartWriter out_;
};

/// Sorts the records of a service with one log, and converts them to a part.
class RecordConverter final : public group::RecordSink {
 public:
  static constexpr group::RecordSpace kSpace{node::kFirstGroup, group::kFirstGeneration};

  Status open() { return engine_.open(); }
  Status put(Buffer key, Buffer value) override {
    env::RecordBatch batch;
    batch.put(std::move(key), std::move(value));
    return engine_.write(std::move(batch));
  }

  Result<backup::Part> finish(backup::ObjectStore& store, backup::Part part, const char* service,
                              std::int64_t version) {
    part.service = service;
    part.version = version;
    part.position = {group::kRestoredEntry.index, group::kRestoredEntry.term};
    backup::PartWriter out(store, std::move(part));
    const std::unique_ptr<env::RecordCursor> records = engine_.scan(kSpace.first().view(), kSpace.end_key().view());
    for (; records->valid(); records->next()) {
      QUORATE_TRY(out.add(records->key().substr(group::kSpaceBytes), records->value()));
    }
    QUORATE_TRY(records->status());
    QUORATE_TRY(out.flush());
    return out.part;
  }

 private:
  backup::ScratchEngine engine_;
};

Result<backup::Part> convert_etcd_file(const Path& path, backup::ObjectStore& store, const backup::Part& empty) {
  Result<etcd::SnapshotFile> file = etcd::SnapshotFile::open(path);
  QUORATE_TRY(file);
  QUORATE_TRY(file->verify_checksum());
  RecordConverter records;
  QUORATE_TRY(records.open());
  const Result<etcd::backup::ImportStats> stats =
      file->import(etcd::backup::Importer(RecordConverter::kSpace, group::kRestoredEntry.index, &records));
  QUORATE_TRY(stats);
  return records.finish(store, empty, kEtcd, stats->revision);
}

Result<backup::Part> convert_tree_file(const Path& path, backup::ObjectStore& store, const backup::Part& empty) {
  const auto zxid = parse_number<std::int64_t>(path.filename().string().substr(kOldTreePrefix.size()), 16);
  if (!zxid) {
    return fail(ErrorCode::invalid, "the name of '" + path.string() + "' does not end with a hexadecimal zxid");
  }
  zookeeper::files::ServerState state;
  if (const Status read = zookeeper::read_zookeeper_snapshot(path, state); !read) {
    return std::unexpected(read.error().with_context("'" + path.string() + "'"));
  }
  if (!state.is_complete()) {
    return fail(ErrorCode::corrupt, "'" + path.string() + "' lacks the ACL of a znode");
  }
  QUORATE_TRY(state.check_ephemerals());
  state.zxid = *zxid;
  state.add_missing_sessions();
  RecordConverter records;
  QUORATE_TRY(records.open());
  QUORATE_TRY(zookeeper::files::write_records(
      state, RecordConverter::kSpace, group::kRestoredEntry.index,
      [&records](Buffer key, Buffer value) { return records.put(std::move(key), std::move(value)); }));
  return records.finish(store, empty, kTree, state.zxid);
}

/// The id of the restored cluster depends on the backup's id. So that depends only on the files, which all members
/// have.
Result<backup::Part> name_old_backup(const Path& backup, const std::vector<Path>& files) {
  constexpr std::uint64_t kBytesAtOnce = 1U << 20;
  std::uint32_t checksum = 0;
  for (const Path& path : files) {
    const Result<posix::InputFile> file = posix::InputFile::open(path);
    QUORATE_TRY(file);
    for (std::uint64_t offset = 0; offset < file->size_bytes(); offset += kBytesAtOnce) {
      const Result<std::string> bytes = file->read(offset, kBytesAtOnce);
      QUORATE_TRY(bytes);
      checksum = codec::crc32c(*bytes, checksum);
    }
  }
  const std::int64_t time_ms = time_ms_in_name(backup).value_or(0);
  return backup::Part{.backup = backup::backup_id(time_ms, checksum), .timeline = "0.4", .time_ms = time_ms};
}

Status convert_old_backup(const Path& backup, backup::ObjectStore& store) {
  const auto is_tree = [](const Path& path) { return path.filename().string().starts_with(kOldTreePrefix); };
  std::vector<Path> files = sorted_entries(backup);
  std::erase_if(files, [&](const Path& path) {
    return path.filename() != kOldEtcdFile && path.extension() != ".backup" && !is_tree(path);
  });
  const bool is_single_file = files.empty();
  if (is_single_file) {
    files.push_back(backup);
  }
  const Result<backup::Part> empty = name_old_backup(backup, files);
  QUORATE_TRY(empty);
  const auto convert = [&](const Path& path) {
    if (is_single_file || path.extension() == ".backup") {
      return RangeFileConverter(store, *empty).convert(path);
    }
    return is_tree(path) ? convert_tree_file(path, store, *empty) : convert_etcd_file(path, store, *empty);
  };
  std::vector<backup::Part> parts;
  for (const Path& path : files) {
    Result<backup::Part> part = convert(path);
    QUORATE_TRY(part);
    parts.push_back(std::move(*part));
  }
  return backup::write_manifest(store, parts);
}

}  // namespace

bool is_old_backup(const std::string& path) { return backup::names_directory(path) && !find_old_backup(path).empty(); }

Status restore_old_backup(const Options& options) {
  std::error_code error;
  std::string scratch = std::filesystem::temp_directory_path(error) / "quorate-old-backup-XXXXXX";
  if (::mkdtemp(scratch.data()) == nullptr) {
    return std::unexpected(posix::system_error("create '" + scratch + "'", errno));
  }
  const backup::StorePointer store = backup::seal_objects(backup::open_directory(scratch), "");
  Status restored = convert_old_backup(find_old_backup(options.repository), *store);
  if (restored) {
    restored = restore_member(*store, options);
  }
  std::filesystem::remove_all(scratch, error);
  return restored;
}

}  // namespace quorate::backup_cli
