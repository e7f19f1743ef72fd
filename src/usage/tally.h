#pragma once
// Adds up the sizes of keys by prefix, in one pass over the keys in ascending order.
//
// Keys with a common prefix are adjacent. So only the prefixes of the latest key are open, and the sum of any other is
// final. A final sum goes to a Ranking.
//
// Invariants:
//   1. A row has the exact sum of all keys that begin with its name.
//   2. Memory is bounded, whatever the number and the shape of the keys.
//   3. A tally that continues from state() gives the same rows, also in another process.
// A value type.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "usage/ranking.h"

namespace quorate::usage {

/// Keys are cut to this length, and then count as a prefix.
inline constexpr std::size_t kMaxNameBytes = 1024;

[[nodiscard]] constexpr bool is_separator(char byte) { return byte == '/' || byte == ':'; }

struct TallyState {
  /// A point at which earlier keys differ from `key`.
  struct Fork {
    std::uint32_t length = 0;  ///< of the prefix that they share
    Size size{};               ///< of those keys
  };
  std::string key{};  ///< the latest one
  Size of_key{};
  std::vector<Fork> forks{};  ///< by ascending length
  Size total{};               ///< of all keys so far

  [[nodiscard]] bool is_valid() const;
};

class Tally {
 public:
  /// All keys begin with the same `common_bytes`, which get no row. `state` must be valid.
  explicit Tally(std::size_t common_bytes = 0, TallyState state = {})
      : common_bytes_(common_bytes), state_(std::move(state)) {}

  /// `key` must not precede the previous one. If it is the same, the sizes add up.
  void add(ByteView key, const Size& size);
  /// Call it after the last key.
  void finish() { close_beyond(0); }

  [[nodiscard]] const TallyState& state() const { return state_; }
  /// The largest of the rows that have become final since the last call.
  [[nodiscard]] std::vector<Row> take_rows() { return ranking_.take(); }

 private:
  /// Closes the latest key, and its prefixes that are longer than `length`.
  void close_beyond(std::size_t length);

  std::size_t common_bytes_;
  TallyState state_;
  Ranking ranking_;
};

}  // namespace quorate::usage
