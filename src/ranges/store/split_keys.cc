#include "ranges/store/split_keys.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

constexpr std::uint64_t kSamplesInAPart = 32;
constexpr std::size_t kMaxSamples = 1024;
constexpr std::uint64_t kMaxMeasuredParts = 256;

}  // namespace

SplitKeySampler::SplitKeySampler(KeySpaceKind kind, std::uint64_t part_bytes)
    : kind_(kind),
      part_bytes_(std::max<std::uint64_t>(part_bytes, 1)),
      sample_distance_bytes_(part_bytes / kSamplesInAPart + 1) {}

void SplitKeySampler::add(ByteView key, std::uint64_t bytes_before) {
  if (bytes_before < (samples_.empty() ? 0 : samples_.back().bytes_before) + sample_distance_bytes_) {
    return;
  }
  if (kind_ == KeySpaceKind::transactional && mvcc::encoded_key_size(key) != key.size()) {
    return;  // never split between the records of one user key
  }
  samples_.push_back({Buffer::copy_of(key), bytes_before});
  if (samples_.size() == kMaxSamples) {
    for (std::size_t i = 0; i < kMaxSamples / 2; ++i) {
      samples_[i] = std::move(samples_[2 * i + 1]);
    }
    samples_.resize(kMaxSamples / 2);
    sample_distance_bytes_ *= 2;
  }
}

std::vector<Buffer> SplitKeySampler::split_keys(std::uint64_t size_bytes) const {
  const std::uint64_t parts = samples_.empty() ? 1 : std::min((size_bytes - 1) / part_bytes_ + 1, kMaxMeasuredParts);
  std::vector<Buffer> keys;
  for (std::uint64_t part = 1; part < parts; ++part) {
    const auto at = std::ranges::lower_bound(samples_, size_bytes * part / parts, {}, &Sample::bytes_before);
    const Buffer& key = at == samples_.end() ? samples_.back().key : at->key;
    if (keys.empty() || keys.back() != key) {
      keys.push_back(key);
    }
  }
  return keys;
}

}  // namespace quorate::ranges
