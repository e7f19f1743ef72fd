#include "ranges/store/measurement.h"

#include <algorithm>
#include <utility>

#include "ranges/mvcc/keys.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMostExpiredKeys = 8192;
constexpr std::size_t kMostExpiredBytes = 1U << 20;
constexpr std::uint64_t kSamplesInAPart = 32;
constexpr std::size_t kMostSamples = 1024;
constexpr std::uint64_t kMostMeasuredParts = 256;

}  // namespace

Measurer::Measurer(const RangeState& state, WallTime now, std::uint64_t part_bytes)
    : result_{.version = state.descriptor.version,
              .measured = {.changed_bytes = state.changed_bytes,
                           .estimated_bytes = state.size_bytes,
                           .measurements = state.measurements}},
      is_transactional_(kind_of(state.descriptor.id) == KeySpaceKind::transactional),
      now_(now),
      part_bytes_(std::max<std::uint64_t>(part_bytes, 1)),
      sample_distance_bytes_(part_bytes / kSamplesInAPart + 1) {}

void Measurer::add(ByteView key, const records::Value& value) {
  Measured& measured = result_.measured;
  if (!value.is_expired(now_)) {
    sample(key);
    measured.size_bytes += key.size() + value.bytes.size();
  } else if (measured.expired.size() < kMostExpiredKeys && expired_bytes_ < kMostExpiredBytes) {
    measured.expired.push_back(Buffer::copy_of(key));
    expired_bytes_ += key.size();
    return;
  }
  measured.next_expiry_s = earlier_expiry(measured.next_expiry_s, value.expiry_s());
}

void Measurer::sample(ByteView key) {
  const std::uint64_t bytes_before = result_.measured.size_bytes;
  if (bytes_before < (samples_.empty() ? 0 : samples_.back().bytes_before) + sample_distance_bytes_) {
    return;
  }
  if (is_transactional_ && mvcc::encoded_key_size(key) != key.size()) {
    return;  // the records of a user key stay together
  }
  samples_.push_back({Buffer::copy_of(key), bytes_before});
  if (samples_.size() == kMostSamples) {
    for (std::size_t i = 0; i < kMostSamples / 2; ++i) {
      samples_[i] = std::move(samples_[2 * i + 1]);
    }
    samples_.resize(kMostSamples / 2);
    sample_distance_bytes_ *= 2;
  }
}

Measurement Measurer::finish() {
  const std::uint64_t size = result_.measured.size_bytes;
  const std::uint64_t parts = samples_.empty() ? 1 : std::min((size - 1) / part_bytes_ + 1, kMostMeasuredParts);
  for (std::uint64_t part = 1; part < parts; ++part) {
    const auto at = std::ranges::lower_bound(samples_, size * part / parts, {}, &Sample::bytes_before);
    const Buffer& key = at == samples_.end() ? samples_.back().key : at->key;
    if (result_.split_keys.empty() || result_.split_keys.back() != key) {
      result_.split_keys.push_back(key);
    }
  }
  return std::move(result_);
}

}  // namespace quorate::ranges
