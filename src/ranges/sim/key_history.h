#pragma once
// The values of all keys of a run, over time. Time counts in steps: each write that takes effect is one step.
//
// Expiry is checked against a lower and an upper clock bound, because the nodes' clocks differ and jump. A key whose
// expiry time lies between the bounds may or may not exist. Owned by the checker.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"
#include "ranges/store/request.h"

namespace quorate::ranges::simulated {

/// A point in the history, identified by the number of steps before it.
using Moment = std::size_t;

/// Bounds for the clocks that may have decided whether a key has expired.
struct Clocks {
  WallTime earliest{};
  WallTime latest{};
};

class KeyHistory {
 public:
  [[nodiscard]] Moment now() const { return now_; }
  /// Advances the history's logical time. Subsequent changes are recorded at the returned moment.
  Moment advance() { return ++now_; }
  /// Records a write. Its TTL counts from `time`, which is the leader's clock.
  void put(const Pair& pair, WallTime time);
  /// Sets the key back to an earlier value, with that value's expiry. False if the key never had this value.
  [[nodiscard]] bool restore(const Pair& pair);
  void erase(ByteView key);
  /// Erases the keys in [from, to). Throughout this class, an empty `to` means no upper bound.
  void erase(ByteView from, ByteView to);

  /// True if `pairs` is a legal result of looking up `keys` at the moment `at`.
  [[nodiscard]] bool fits(Moment at, Clocks clocks, std::span<const Buffer> keys, std::span<const Pair> pairs) const;
  [[nodiscard]] bool fits(Moment at, Clocks clocks, const Scan& scan, std::span<const Pair> pairs) const;
  /// True if `digest` is the interval's checksum at that moment, or if it is uncertain which keys have expired.
  [[nodiscard]] bool fits(Moment at, Clocks clocks, const Checksum& interval, const Digest& digest) const;
  /// The keys and values of the interval, for a violation message.
  [[nodiscard]] std::string describe(Moment at, ByteView from, ByteView to) const;

 private:
  struct Version {
    Moment since = 0;
    std::optional<Buffer> value{};
    std::int64_t expiry_ms = 0;  ///< 0: never
  };
  using Versions = std::vector<Version>;
  using Keys = std::map<std::string, Versions, std::less<>>;
  enum class Presence : std::uint8_t { absent, uncertain, present };

  [[nodiscard]] static const Version& version_at(const Versions& versions, Moment at);
  [[nodiscard]] static Presence presence_of(const Version& version, Clocks clocks);
  [[nodiscard]] std::vector<const Keys::value_type*> between(ByteView from, ByteView to) const;
  [[nodiscard]] static bool take(const Keys::value_type& key, Moment at, Clocks clocks, bool keys_only,
                                 std::span<const Pair>& pairs);

  Keys keys_;
  Moment now_ = 0;
};

}  // namespace quorate::ranges::simulated
