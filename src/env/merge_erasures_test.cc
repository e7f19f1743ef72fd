#include "env/merge_erasures.h"

#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

namespace quorate::env {
namespace {

Buffer erasure_key(std::uint64_t number) { return Buffer::copy_of(std::to_string(100'000 + number)); }

/// The records that remain after applying `batch` to a store that initially has the first `keys` keys.
std::map<std::string, std::string> records_after(const RecordBatch& batch, std::uint64_t keys) {
  std::map<std::string, std::string> records;
  for (std::uint64_t i = 0; i < keys; ++i) {
    records[std::string(erasure_key(i).view())] = "old";
  }
  for (const RecordBatch::Op& op : batch.ops) {
    const std::string key(op.key.view());
    const std::string value(op.value.view());
    if (op.kind == RecordBatch::Op::Kind::put) {
      records[key] = value;
    } else if (op.kind == RecordBatch::Op::Kind::erase) {
      records.erase(key);
    } else {
      records.erase(records.lower_bound(key), records.lower_bound(value));
    }
  }
  return records;
}

TEST(MergeErasures, OverlappingRangesBecomeOne) {
  RecordBatch batch;
  for (std::uint64_t i = 0; i < 2000; ++i) {
    batch.erase_range(erasure_key(i), erasure_key(2000 + i));
    batch.put(erasure_key(2000), erasure_key(i));
  }
  EXPECT_EQ(merge_erasures(batch).ops.size(), 2U);
}

TEST(MergeErasures, RandomBatchesKeepTheirEffect) {
  constexpr std::uint64_t kKeys = 30;
  std::mt19937_64 random(1);
  for (int run = 0; run < 2000; ++run) {
    RecordBatch batch;
    for (std::uint64_t i = 0; i < 16; ++i) {
      const std::uint64_t key = random() % kKeys;
      switch (random() % 4) {
        case 0: batch.erase_range(erasure_key(key), erasure_key(key + random() % 8)); break;
        case 1: batch.erase(erasure_key(key)); break;
        default: batch.put(erasure_key(key), erasure_key(i)); break;
      }
    }
    ASSERT_EQ(records_after(merge_erasures(batch), kKeys), records_after(batch, kKeys)) << "run " << run;
  }
}

}  // namespace
}  // namespace quorate::env
