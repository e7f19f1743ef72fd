#include "ranges/sim/key_history.h"

#include <algorithm>

#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

/// CRC-64/XZ, bit by bit. Independent of the range's implementation.
std::uint64_t plain_crc(ByteView key, ByteView value) {
  std::uint64_t crc = ~0ULL;
  for (const ByteView part : {key, value}) {
    for (const char byte : part) {
      crc ^= static_cast<unsigned char>(byte);
      for (int bit = 0; bit < 8; ++bit) {
        crc = (crc >> 1) ^ ((crc & 1) * 0xC96C5795D7870F42ULL);
      }
    }
  }
  return ~crc;
}

}  // namespace

void KeyHistory::put(const Pair& pair, WallTime time) {
  const std::int64_t expiry_ms = pair.ttl_s == 0 ? 0 : time.unix_ms + static_cast<std::int64_t>(pair.ttl_s) * 1000;
  keys_[std::string(pair.key.view())].push_back({now_, pair.value, expiry_ms});
}

bool KeyHistory::restore(const Pair& pair) {
  Versions& versions = keys_[std::string(pair.key.view())];
  const auto former = std::ranges::find(versions, std::optional(pair.value), &Version::value);
  if (former == versions.end()) {
    return false;
  }
  versions.push_back({now_, pair.value, former->expiry_ms});
  return true;
}

void KeyHistory::erase(ByteView key) {
  if (const auto found = keys_.find(key); found != keys_.end()) {
    found->second.push_back({now_});
  }
}

void KeyHistory::erase(ByteView from, ByteView to) {
  for (const auto* key : between(from, to)) {
    erase(key->first);
  }
}

const KeyHistory::Version& KeyHistory::version_at(const Versions& versions, Moment at) {
  static const Version kNone;
  const auto after = std::ranges::upper_bound(versions, at, {}, &Version::since);
  return after == versions.begin() ? kNone : *std::prev(after);
}

KeyHistory::Presence KeyHistory::presence_of(const Version& version, Clocks clocks) {
  if (!version.value || (version.expiry_ms != 0 && clocks.earliest.unix_ms >= version.expiry_ms)) {
    return Presence::absent;
  }
  return version.expiry_ms != 0 && clocks.latest.unix_ms >= version.expiry_ms ? Presence::uncertain : Presence::present;
}

std::vector<const KeyHistory::Keys::value_type*> KeyHistory::between(ByteView from, ByteView to) const {
  std::vector<const Keys::value_type*> found;
  for (auto key = keys_.lower_bound(from); key != keys_.end() && (to.empty() || key->first < to); ++key) {
    found.push_back(&*key);
  }
  return found;
}

/// Matches `key` against the first of `pairs`, and consumes that pair if it has this key. Returns false if the pair
/// contradicts the history, or is missing although the key must exist.
bool KeyHistory::take(const Keys::value_type& key, Moment at, Clocks clocks, bool keys_only,
                      std::span<const Pair>& pairs) {
  const Version& version = version_at(key.second, at);
  const Presence presence = presence_of(version, clocks);
  if (pairs.empty() || pairs.front().key.view() != key.first) {
    return presence != Presence::present;
  }
  const Pair& pair = pairs.front();
  pairs = pairs.subspan(1);
  return presence != Presence::absent &&
         (keys_only || (pair.value == *version.value && (pair.ttl_s == 0) == (version.expiry_ms == 0)));
}

bool KeyHistory::fits(Moment at, Clocks clocks, std::span<const Buffer> keys, std::span<const Pair> pairs) const {
  for (const Buffer& key : keys) {
    const auto found = keys_.find(key.view());
    if (found != keys_.end() && !take(*found, at, clocks, false, pairs)) {
      return false;
    }
  }
  return pairs.empty();
}

bool KeyHistory::fits(Moment at, Clocks clocks, const Scan& scan, std::span<const Pair> pairs) const {
  auto keys = between(scan.from.view(), scan.to.view());
  if (scan.is_backward) {
    std::ranges::reverse(keys);
  }
  const std::size_t count = pairs.size();
  for (const auto* key : keys) {
    if (pairs.empty() && count == scan.limit) {
      break;
    }
    if (!take(*key, at, clocks, scan.keys_only, pairs)) {
      return false;
    }
  }
  return pairs.empty() && count <= scan.limit;
}

bool KeyHistory::fits(Moment at, Clocks clocks, const Checksum& interval, const Digest& digest) const {
  Digest sum;
  for (const auto* key : between(interval.from.view(), interval.to.view())) {
    const Version& version = version_at(key->second, at);
    const Presence presence = presence_of(version, clocks);
    if (presence == Presence::uncertain) {
      return true;
    }
    if (presence == Presence::present) {
      sum.crc ^= plain_crc(key->first, version.value->view());
      sum.bytes += key->first.size() + version.value->size();
      ++sum.pairs;
    }
  }
  return sum.crc == digest.crc && sum.pairs == digest.pairs && sum.bytes == digest.bytes;
}

std::string KeyHistory::describe(Moment at, ByteView from, ByteView to) const {
  std::vector<Pair> pairs;
  for (const auto* key : between(from, to)) {
    if (const Version& version = version_at(key->second, at); version.value) {
      pairs.push_back({Buffer::copy_of(key->first), *version.value, version.expiry_ms == 0 ? 0U : 1U});
    }
  }
  return text_of(pairs);
}

}  // namespace quorate::ranges::simulated
