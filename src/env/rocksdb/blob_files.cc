#include "env/rocksdb/blob_files.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <utility>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "env/posix/process_limits.h"

namespace quorate::env {
namespace {

/// One step of the garbage collection empties old blob files with the total size of this many full ones.
constexpr std::uint64_t kBlobFilesOfAStep = 4;

/// Each flush with a large value creates a blob file, however small, and each file needs a descriptor. Merging them may
/// rewrite the whole store, so a larger store may have more of them.
std::uint64_t max_blob_files(std::uint64_t full_files) {
  constexpr std::uint64_t kFilesOfASmallStore = 64;
  return kFilesOfASmallStore +
         std::clamp(static_cast<std::uint64_t>(posix::descriptor_limit()) / 16, 2 * full_files, 8 * full_files);
}

/// The fraction of the blob files, oldest first, that has about `bytes`. It covers at least one file.
double age_cutoff(const rocksdb::ColumnFamilyMetaData& files, std::uint64_t bytes) {
  std::size_t count = 0;
  for (std::uint64_t sum = 0; count < files.blob_files.size() && sum < bytes; ++count) {
    sum += files.blob_files[count].blob_file_size;
  }
  // RocksDB multiplies the fraction by the number of files, and rounds down.
  return std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.blob_files.size()));
}

/// A table file that refers to the oldest blob file, or null if there are no blob files.
const rocksdb::SstFileMetaData* table_with_oldest_blob(const rocksdb::ColumnFamilyMetaData& files) {
  const rocksdb::SstFileMetaData* found = nullptr;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      if (table.oldest_blob_file_number != 0 &&
          (found == nullptr || table.oldest_blob_file_number < found->oldest_blob_file_number)) {
        found = &table;
      }
    }
  }
  return found;
}

/// The size of the obsolete blob files that open scans still keep on disk.
std::uint64_t pinned_blob_bytes(rocksdb::DB& db) {
  std::uint64_t all_bytes = 0;
  std::uint64_t live_bytes = 0;
  db.GetIntProperty("rocksdb.total-blob-file-size", &all_bytes);
  db.GetIntProperty("rocksdb.live-blob-file-size", &live_bytes);
  return all_bytes - std::min(all_bytes, live_bytes);
}

/// The header has no checksum: a magic number, a version, the column family, flags, the compression and two expiries.
bool is_blob_file_header(codec::Reader header) {
  constexpr std::uint32_t kMagic = 0x248F37;
  if (header.u32() != kMagic || header.u32() != 1 || header.u32() != 0 || header.u8() != 0) {
    return false;
  }
  const std::uint8_t compression = header.u8();
  return (compression == rocksdb::kNoCompression || compression == rocksdb::kLZ4Compression) && header.u64() == 0 &&
         header.u64() == 0;
}

/// A checksum as RocksDB stores it.
std::uint32_t masked_crc(ByteView bytes) { return std::rotr(codec::crc32c(bytes), 15) + 0xA282EAD8U; }

}  // namespace

rocksdb::ColumnFamilyMetaData live_files(rocksdb::DB& db) {
  rocksdb::ColumnFamilyMetaData files;
  db.GetColumnFamilyMetaData(&files);
  return files;
}

std::uint64_t live_file_bytes(rocksdb::DB& db) {
  std::uint64_t table_bytes = 0;
  std::uint64_t blob_bytes = 0;
  db.GetIntProperty("rocksdb.live-sst-files-size", &table_bytes);
  db.GetIntProperty("rocksdb.live-blob-file-size", &blob_bytes);
  return table_bytes + blob_bytes;
}

std::uint64_t blob_garbage_bytes(const rocksdb::ColumnFamilyMetaData& files) {
  std::uint64_t bytes = 0;
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    bytes += file.garbage_blob_bytes;
  }
  return bytes;
}

rocksdb::Status collect_blob_garbage(rocksdb::DB& db, std::uint64_t max_garbage_bytes, double max_garbage_share,
                                     std::atomic<bool>& canceled) {
  const std::uint64_t full_file_bytes = db.GetOptions().blob_file_size;
  const auto is_wasteful = [&](const rocksdb::ColumnFamilyMetaData& now) {
    const std::uint64_t all_bytes = now.size + now.blob_file_size;
    const auto share_bytes = static_cast<std::uint64_t>(max_garbage_share * static_cast<double>(all_bytes));
    return blob_garbage_bytes(now) > max_garbage_bytes + share_bytes ||
           now.blob_files.size() > max_blob_files(all_bytes / full_file_bytes);
  };
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  options.canceled = &canceled;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;

  rocksdb::ColumnFamilyMetaData files = live_files(db);
  // Files that appear meanwhile are left to the next call, so that this one ends under any load.
  const std::uint64_t last_blob_file = files.blob_files.empty() ? 0 : files.blob_files.back().blob_file_number;
  rocksdb::Status status;
  for (std::uint64_t last_table = 0; status.ok() && is_wasteful(files); files = live_files(db)) {
    const rocksdb::SstFileMetaData* const table = table_with_oldest_blob(files);
    if (table == nullptr || table->oldest_blob_file_number > last_blob_file) {
      break;
    }
    if (std::exchange(last_table, table->file_number) == table->file_number) {
      return rocksdb::Status::Busy("a table file was not rewritten", table->name);
    }
    if (pinned_blob_bytes(db) > 2 * kBlobFilesOfAStep * full_file_bytes) {
      return rocksdb::Status::TryAgain("a scan still reads the old files");  // more steps only take space
    }
    options.blob_garbage_collection_age_cutoff = age_cutoff(files, kBlobFilesOfAStep * full_file_bytes);
    const rocksdb::Slice key = table->smallestkey;  // its whole range could select all files of the other levels
    status = db.CompactRange(options, &key, &key);
  }
  return status;
}

rocksdb::Status check_blob_file_sizes(rocksdb::DB& db) {
  const rocksdb::ColumnFamilyMetaData files = live_files(db);
  for (const rocksdb::BlobMetaData& file : files.blob_files) {
    const std::string path = file.blob_file_path + file.blob_file_name;
    if (std::uint64_t size = 0; db.GetEnv()->GetFileSize(path, &size).ok() && size == file.blob_file_size) {
      continue;
    }
    // A compaction may have deleted the file in the meantime.
    if (std::ranges::count(live_files(db).blob_files, file.blob_file_number, &rocksdb::BlobMetaData::blob_file_number) >
        0) {
      return rocksdb::Status::Corruption("a blob file is missing or has the wrong size", path);
    }
  }
  return {};
}

/// The format is described in RocksDB's db/blob/blob_log_format.h.
rocksdb::Status verify_blob_file(rocksdb::Env& env, const std::string& path) {
  constexpr std::uint64_t kFileHeaderBytes = 30;
  constexpr std::uint64_t kRecordHeaderBytes = 32;  // key size, value size, expiry, their checksum, the data's checksum
  constexpr std::uint64_t kFooterBytes = 32;        // ends with its checksum
  std::uint64_t left = 0;
  std::unique_ptr<rocksdb::SequentialFile> file;
  rocksdb::Status status = env.GetFileSize(path, &left);
  if (status.ok()) {
    status = env.NewSequentialFile(path, &file, {});
  }
  std::string buffer;
  const auto read = [&](std::uint64_t size) {
    rocksdb::Slice bytes;
    if (status.ok() && size <= left) {
      buffer.resize(size);
      status = file->Read(size, &bytes, buffer.data());
      left -= size;
    }
    return codec::Reader(bytes.ToStringView());
  };
  bool is_intact = is_blob_file_header(read(kFileHeaderBytes));
  while (is_intact && left > kFooterBytes) {
    codec::Reader header = read(kRecordHeaderBytes);
    const ByteView fields = header.bytes(3 * sizeof(std::uint64_t));
    const std::uint32_t fields_crc = header.u32();
    const std::uint32_t data_crc = header.u32();
    codec::Reader sizes(fields);
    const std::uint64_t key_bytes = sizes.u64();
    is_intact = masked_crc(fields) == fields_crc && masked_crc(read(key_bytes + sizes.u64()).rest()) == data_crc;
  }
  codec::Reader footer = read(kFooterBytes);
  const std::uint32_t footer_crc = masked_crc(footer.bytes(kFooterBytes - sizeof(std::uint32_t)));
  is_intact = is_intact && footer.u32() == footer_crc;
  return is_intact || !status.ok() ? status : rocksdb::Status::Corruption("checksum mismatch", path);
}

}  // namespace quorate::env
