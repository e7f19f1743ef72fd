#pragma once
// A node's Stat, as clients see it.
//
// A value type.

#include <cstdint>

#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::tree {

struct Stat {
  std::int64_t czxid = 0;
  std::int64_t mzxid = 0;
  std::int64_t ctime_ms = 0;
  std::int64_t mtime_ms = 0;
  std::int32_t version = 0;
  std::int32_t cversion = 0;
  std::int32_t aversion = 0;
  std::int64_t ephemeral_owner = 0;
  std::int32_t data_length = 0;
  std::int32_t child_count = 0;
  std::int64_t pzxid = 0;
  friend bool operator==(const Stat&, const Stat&) = default;

  [[nodiscard]] static Stat read(JuteReader& in) {
    Stat stat;
    stat.czxid = in.int64();
    stat.mzxid = in.int64();
    stat.ctime_ms = in.int64();
    stat.mtime_ms = in.int64();
    stat.version = in.int32();
    stat.cversion = in.int32();
    stat.aversion = in.int32();
    stat.ephemeral_owner = in.int64();
    stat.data_length = in.int32();
    stat.child_count = in.int32();
    stat.pzxid = in.int64();
    return stat;
  }
  void write(JuteWriter& out) const {
    out.integers(czxid, mzxid, ctime_ms, mtime_ms, version, cversion, aversion, ephemeral_owner, data_length,
                 child_count, pzxid);
  }
};

}  // namespace quorate::zookeeper::tree
