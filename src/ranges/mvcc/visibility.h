#pragma once
// The read rule of snapshot isolation: decides from the head of a key which version a read sees.
//
// Pure functions.

#include <cstdint>

#include "base/bytes.h"
#include "ranges/mvcc/records.h"

namespace quorate::ranges::mvcc {

struct Visibility {
  enum class Kind : std::uint8_t {
    nothing,
    version,
    lock,
    /// The caller must look up the first old version that was replaced after the read timestamp. That version is
    /// visible if it was committed at or before the read timestamp.
    old_version,
  };
  Kind kind = Kind::nothing;
  Version version{};  ///< for Kind::version. If read from a lock, it has no commit timestamp
};

/// `encoded` is the encoded user key that `head` belongs to. `snapshot.resolved` and `snapshot.committed` must be
/// sorted.
[[nodiscard]] Visibility visibility_of(ByteView encoded, const Head& head, const Snapshot& snapshot);

}  // namespace quorate::ranges::mvcc
