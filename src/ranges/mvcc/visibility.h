#pragma once
// The read rule of snapshot isolation: decides which version a read sees, given the key's lock and latest version.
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
  Version version{};  ///< the visible version, for Kind::version; has no commit timestamp if taken from a lock
};

/// Determines what a read at `snapshot` sees of a key. `encoded` is the encoded user key, and `head` is its head
/// record. `snapshot.resolved` and `snapshot.committed` must be sorted.
[[nodiscard]] Visibility visibility_of(ByteView encoded, const Head& head, const Snapshot& snapshot);

}  // namespace quorate::ranges::mvcc
