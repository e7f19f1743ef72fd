#include "ranges/store/range_measurement.h"

#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxExpiredKeys = 8192;
constexpr std::size_t kMaxExpiredBytes = 1U << 20;

}  // namespace

Measurer::Measurer(const RangeState& state, WallTime now, std::uint64_t part_bytes)
    : result_{.version = state.descriptor.version,
              .measured = {.changed_bytes = state.changed_bytes,
                           .estimated_bytes = state.size_bytes,
                           .measurements = state.measurements}},
      now_(now),
      sampler_(kind_of(state.descriptor.id), part_bytes) {}

void Measurer::add(ByteView key, const records::Value& value) {
  Measured& measured = result_.measured;
  if (!value.is_expired(now_)) {
    sampler_.add(key, measured.size_bytes);
    measured.size_bytes += key.size() + value.bytes.size();
  } else if (measured.expired.size() < kMaxExpiredKeys && expired_bytes_ < kMaxExpiredBytes) {
    measured.expired.push_back(Buffer::copy_of(key));
    expired_bytes_ += key.size();
    return;
  }
  measured.next_expiry_s = earlier_expiry(measured.next_expiry_s, value.expiry_s());
}

Measurement Measurer::finish() {
  result_.split_keys = sampler_.split_keys(result_.measured.size_bytes);
  return std::move(result_);
}

}  // namespace quorate::ranges
