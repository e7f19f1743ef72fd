#pragma once
// The space that some keys take, and one row of a report. Value types.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

namespace quorate::usage {

/// What "recent" means. A member that has run for a shorter time may know less.
inline constexpr std::uint64_t kRecentSeconds = 3600;

enum class Measure : std::uint8_t { bytes, keys, history, recent };
inline constexpr std::array kMeasures = {Measure::bytes, Measure::keys, Measure::history, Measure::recent};

/// Bytes are counted before compression, and for one replica.
struct Size {
  std::uint64_t keys = 0;  ///< live ones
  std::uint64_t live_bytes = 0;
  std::uint64_t old_versions = 0;   ///< overwritten, deleted or expired, and still stored
  std::uint64_t history_bytes = 0;  ///< of the old versions
  std::uint64_t recent_bytes = 0;   ///< the part of all these bytes that was written recently; may be an estimate

  [[nodiscard]] std::uint64_t bytes() const { return live_bytes + history_bytes; }
  [[nodiscard]] std::uint64_t of(Measure measure) const {
    switch (measure) {
      case Measure::bytes: return bytes();
      case Measure::keys: return keys;
      case Measure::history: return history_bytes;
      case Measure::recent: return std::min(recent_bytes, bytes());
    }
    return 0;
  }
  Size& operator+=(const Size& other) {
    keys += other.keys;
    live_bytes += other.live_bytes;
    old_versions += other.old_versions;
    history_bytes += other.history_bytes;
    recent_bytes += other.recent_bytes;
    return *this;
  }
  friend bool operator==(const Size&, const Size&) = default;
};

struct Row {
  std::string name{};
  bool is_key = false;  ///< only the key `name`; otherwise all keys that begin with it
  Size size{};
  friend bool operator==(const Row&, const Row&) = default;
};

}  // namespace quorate::usage
