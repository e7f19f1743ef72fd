#pragma once
// The keys of a state machine's records begin with group and generation. So records of two groups, or of two
// generations of a group, are separate. A snapshot is received as a new generation, beside the current one.
//
// Invariants:
//   1. Both numbers are big-endian, 8 bytes each. So the records of a generation are adjacent, and those of a group
//      too.
//   2. Generations of a group increase.
// Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"

namespace quorate::group {

inline constexpr std::size_t kSpaceBytes = 16;
/// The generation of a group that never received a snapshot.
inline constexpr Generation kFirstGeneration{1};

struct RecordSpace {
  GroupId group;
  Generation generation;

  /// The prefix of all keys of this space.
  [[nodiscard]] Buffer first() const {
    std::array<char, kSpaceBytes> bytes{};
    for (std::size_t i = 0; i < 8; ++i) {
      bytes[i] = static_cast<char>(static_cast<unsigned char>(group.value() >> (56 - 8 * i)));
      bytes[8 + i] = static_cast<char>(static_cast<unsigned char>(generation.value() >> (56 - 8 * i)));
    }
    return Buffer::copy_of({bytes.data(), bytes.size()});
  }
  /// The first key after all keys of this space.
  [[nodiscard]] Buffer end_key() const { return RecordSpace{group, generation.next()}.first(); }
  /// The generation in a record's key; nothing if the key is too short.
  [[nodiscard]] static std::optional<Generation> generation_of(ByteView key) {
    if (key.size() < kSpaceBytes) {
      return std::nullopt;
    }
    std::uint64_t value = 0;
    for (std::size_t i = 8; i < kSpaceBytes; ++i) {
      value = value << 8 | static_cast<unsigned char>(key[i]);
    }
    return Generation(value);
  }
  /// The lower bound of the group's keys, across all generations.
  [[nodiscard]] static Buffer first_of(GroupId group) { return RecordSpace{group, Generation()}.first(); }
  [[nodiscard]] static Buffer after_all(GroupId group) { return first_of(group.next()); }
};

}  // namespace quorate::group
