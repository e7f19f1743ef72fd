#include "env/rocksdb/file_splitter.h"

#include <algorithm>
#include <string_view>

namespace quorate::env {
namespace {

/// A key begins with its group, its generation and its kind of record.
std::string_view kind_of(std::string_view key) {
  constexpr std::size_t kKindBytes = 17;
  return key.size() < kKindBytes ? "" : key.substr(0, kKindBytes);
}

/// More than all services have kinds. A restore of many ranges would otherwise get several files for each.
constexpr int kMaxUnforcedSplits = 32;

class SplitAtKeys final : public rocksdb::SstPartitioner {
 public:
  /// Unless it `is_forced`, it also splits between two kinds of records, and lets RocksDB move files unchanged.
  SplitAtKeys(std::vector<std::string> keys, bool is_forced) : keys_(std::move(keys)), is_forced_(is_forced) {}

  [[nodiscard]] const char* Name() const override { return "SplitAtKeys"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    const std::string_view previous = request.prev_user_key->ToStringView();
    const std::string_view current = request.current_user_key->ToStringView();
    const auto next = std::ranges::upper_bound(keys_, previous);
    const bool passes_split_key = next != keys_.end() && *next <= current;
    const bool begins_kind = !is_forced_ && kind_of(previous) != kind_of(current);
    if (!passes_split_key && !begins_kind) {
      return rocksdb::kNotRequired;
    }
    return is_forced_ || ++splits_ <= kMaxUnforcedSplits ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return !is_forced_; }

 private:
  const std::vector<std::string> keys_;
  const bool is_forced_;
  int splits_ = 0;
};

}  // namespace

void FileSplitter::note_files(rocksdb::DB& db) {
  if (has_scattered_writes_) {
    return;
  }
  std::vector<rocksdb::LiveFileMetaData> files;
  db.GetLiveFilesMetaData(&files);
  decltype(last_keys_) last_keys;
  for (const rocksdb::LiveFileMetaData& file : files) {
    std::string& last = last_keys[{std::string(kind_of(file.largestkey)), file.level}];
    last = std::max(last, file.largestkey);
  }
  const std::lock_guard lock(mutex_);
  last_keys_ = std::move(last_keys);
}

void FileSplitter::force_splits_at(std::vector<std::string> keys) {
  const std::lock_guard lock(mutex_);
  forced_keys_ = std::move(keys);
}

std::unique_ptr<rocksdb::SstPartitioner> FileSplitter::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const std::lock_guard lock(mutex_);
  if (!forced_keys_.empty()) {
    return std::make_unique<SplitAtKeys>(forced_keys_, /*is_forced=*/true);
  }
  if (has_scattered_writes_) {
    return nullptr;
  }
  // The new records of a kind begin after its last key in the deeper levels.
  std::vector<std::string> keys;
  for (const auto& [kind_and_level, last] : last_keys_) {
    if (kind_and_level.second <= context.output_level) {
      continue;
    }
    if (keys.empty() || kind_of(keys.back()) != kind_and_level.first) {
      keys.emplace_back();
    }
    keys.back() = std::max(keys.back(), last);
  }
  for (std::string& key : keys) {
    key += '\0';
  }
  return std::make_unique<SplitAtKeys>(std::move(keys), /*is_forced=*/false);
}

}  // namespace quorate::env
