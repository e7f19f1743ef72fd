#pragma once
// Decides when a range splits because of its load, and at which key. The leader counts the requests of each period.
// While the range is hot, it samples their keys. The split key is the median of the sample.
//
// A value, owned by the range's entry in the LeaderTaskScheduler.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "ranges/store/descriptor.h"
#include "ranges/store/request.h"

namespace quorate::ranges {

/// The key under which a request is counted: the first user key that it touches, not encoded.
[[nodiscard]] ByteView load_key_of(const Operation& operation);

class RangeLoad {
 public:
  /// `per_second` and `sustained`: the loads that the previous leader measured.
  RangeLoad(Instant now, std::uint32_t per_second, std::uint32_t sustained = 0) : since_(now), per_second_(per_second) {
    recent_.fill(sustained);
  }

  /// Counts a request. Returns true if it is the first one in the current measurement period.
  [[nodiscard]] bool count(Instant now, ByteView key);
  /// Ends the current measurement period. Keys are sampled while the load is at least `hot` requests per second; a
  /// `hot` of 0 disables sampling.
  void end_period(Instant now, std::uint32_t hot);

  [[nodiscard]] Instant period_began() const { return since_; }
  [[nodiscard]] bool is_idle() const { return requests_ == 0 && per_second_ == 0 && sustained() == 0; }
  /// Requests per second in the last period.
  [[nodiscard]] std::uint32_t per_second() const { return per_second_; }
  /// The median of the last eleven periods.
  [[nodiscard]] std::uint32_t sustained() const;
  /// The start of the key that had most requests when take_split_key() last found no key. Empty if there is none, or if
  /// the range is no longer hot.
  [[nodiscard]] const std::string& hot_key() const { return hot_key_; }
  /// Once the range has been hot for several periods, returns a key with at least a quarter of the requests on each
  /// side. There is no such key for a single hot key or for sequential keys. Starts a new sample.
  [[nodiscard]] std::optional<std::string> take_split_key(const Descriptor& range);

 private:
  Instant since_;
  std::uint32_t requests_ = 0;
  std::uint32_t per_second_ = 0;
  std::uint32_t sample_every_ = 0;  ///< sample the key of every nth request; 0 while the range is not hot
  std::uint32_t hot_periods_ = 0;
  std::array<std::uint32_t, 11> recent_{};  ///< `per_second_` of the last periods, the latest first
  std::string hot_key_;
  std::vector<std::string> sample_;  ///< the sampled keys, in request order
};

}  // namespace quorate::ranges
