#pragma once
// A product's part in `quorate usage`: it says who may ask, and reads its keys in ascending order.
//
// Owned by the product's service, on the loop.

#include <cstddef>
#include <string>

#include "base/callback.h"
#include "base/result.h"
#include "service/operator_call.h"
#include "usage/messages.h"

namespace quorate::usage {

/// The most keys or versions that a slice counts in memory. That takes some tens of microseconds.
inline constexpr std::size_t kSliceKeys = 256;
/// The size of a slice that another thread reads from the record store.
inline constexpr std::size_t kSliceBytes = 64U << 10;

/// A page in progress.
struct Scan {
  std::string prefix{};
  std::string user{};  ///< see OperatorCaller::user
  bool accepts_follower = false;
  std::size_t slices = 0;  ///< that were read for this page
  Tally tally{};
  /// The source updates the position, the coverage, `is_last` and `next_member`.
  Page page{};
};

class Source {
 public:
  virtual ~Source() = default;

  /// Called once for each page.
  [[nodiscard]] virtual Status authorize(const service::OperatorCaller& caller) = 0;
  /// Adds a bounded number of the keys with the scan's prefix to its tally, and calls `done`, inside this call or
  /// later. There is one call at a time. `scan` stays valid until `done`.
  virtual void read_slice(Scan& scan, Callback<Status> done) = 0;
};

}  // namespace quorate::usage
