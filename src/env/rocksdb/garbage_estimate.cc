#include "env/rocksdb/garbage_estimate.h"

#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include <rocksdb/table_properties.h>
#include <rocksdb/utilities/debug.h>

#include "base/hash.h"
#include "codec/reader.h"
#include "env/rocksdb/blob_files.h"

namespace quorate::env {
namespace {

/// The name of a sample's property is this prefix and the record's key. Its value is a hash of the record's value, a
/// space, and the uncompressed bytes that the sample stands for.
constexpr std::string_view kSamplePrefix = "quorate.sample.";
/// The same for a value in a blob file, but with a hash of the reference to it, and with bytes on disk.
constexpr std::string_view kBlobSamplePrefix = "quorate.blob-sample.";
constexpr std::size_t kMaxSampledKeyBytes = 16U << 10;  // properties stay in memory
constexpr std::uint64_t kMaxProbes = 128;

std::string fingerprint_of(const rocksdb::Slice& value) {
  Hasher hasher;
  hasher.add(std::string_view(value.data(), value.size()));
  return std::to_string(hasher.value()) + " ";
}

/// A reference to a blob is a type, a file number, an offset and the size (RocksDB's db/blob/blob_index.h).
std::uint64_t blob_size_of(const rocksdb::Slice& reference) {
  codec::Reader reader(reference.ToStringView());
  static_cast<void>(reader.u8());
  static_cast<void>(reader.varint());
  static_cast<void>(reader.varint());
  return reader.varint();
}

/// True if the record of the sample with this name and value has been erased or replaced.
bool is_garbage(rocksdb::DB& db, std::string_view name, std::string_view sample) {
  const bool is_blob = name.starts_with(kBlobSamplePrefix);
  const rocksdb::Slice key = name.substr((is_blob ? kBlobSamplePrefix : kSamplePrefix).size());
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  std::string value;
  if (const rocksdb::Status found = db.Get(options, key, &value); !found.ok()) {
    return found.IsNotFound();
  }
  // This call returns the reference instead of the value. It cannot replace Get(), as it may miss an erased range.
  std::vector<rocksdb::KeyVersion> newest;
  if (is_blob && rocksdb::GetAllKeyVersions(&db, key, key, 1, &newest).ok() && !newest.empty()) {
    value = newest.front().value;
  }
  return !sample.starts_with(fingerprint_of(value));
}

struct RecordSampler final : rocksdb::TablePropertiesCollector {
  explicit RecordSampler(std::uint64_t stride) : stride_bytes(stride) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value, rocksdb::EntryType type,
                             rocksdb::SequenceNumber, std::uint64_t) override {
    const bool is_blob = type == rocksdb::kEntryBlobIndex;
    std::uint64_t& bytes = is_blob ? blob_bytes : table_bytes;
    bytes += key.size() + (is_blob ? blob_size_of(value) : value.size());
    if (bytes >= stride_bytes && (is_blob || type == rocksdb::kEntryPut) && key.size() <= kMaxSampledKeyBytes) {
      samples[std::string(is_blob ? kBlobSamplePrefix : kSamplePrefix) + key.ToString()] =
          fingerprint_of(value) + std::to_string(bytes - bytes % stride_bytes);
      bytes %= stride_bytes;
    }
    return {};
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    properties->insert(samples.begin(), samples.end());
    return {};
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "RecordSampler"; }

  const std::uint64_t stride_bytes;
  std::uint64_t table_bytes = stride_bytes / 2;
  std::uint64_t blob_bytes = stride_bytes / 2;
  rocksdb::UserCollectedProperties samples;
};

struct RecordSamplers final : rocksdb::TablePropertiesCollectorFactory {
  explicit RecordSamplers(std::uint64_t stride) : stride_bytes(stride) {}

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return new RecordSampler(stride_bytes);
  }
  const char* Name() const override { return "RecordSamplers"; }

  const std::uint64_t stride_bytes;
};

}  // namespace

void sample_records(rocksdb::Options& options, std::uint64_t stride_bytes) {
  options.table_properties_collector_factories.push_back(std::make_shared<RecordSamplers>(stride_bytes));
}

std::uint64_t estimate_garbage_bytes(rocksdb::DB& db, std::uint64_t before_unix_s) {
  rocksdb::TablePropertiesCollection files;
  if (!db.GetPropertiesOfAllTables(&files).ok()) {
    return 0;
  }
  const std::uint64_t probe_bytes = live_file_bytes(db) / kMaxProbes + 1;
  std::uint64_t garbage_bytes = 0;
  std::uint64_t bytes = 0;  // on disk, since the last probe
  for (const auto& [path, file] : files) {
    for (const auto& [name, sample] : file->user_collected_properties) {
      const bool is_blob = name.starts_with(kBlobSamplePrefix);
      if ((is_blob || name.starts_with(kSamplePrefix)) && file->file_creation_time < before_unix_s) {
        const std::uint64_t weight = std::strtoull(sample.c_str() + (sample.find(' ') + 1), nullptr, 10);
        bytes += is_blob ? weight : weight * file->data_size / (file->raw_key_size + file->raw_value_size + 1);
      }
      if (bytes >= probe_bytes) {
        garbage_bytes += is_garbage(db, name, sample) ? bytes : 0;
        bytes = 0;
      }
    }
  }
  return garbage_bytes;
}

}  // namespace quorate::env
