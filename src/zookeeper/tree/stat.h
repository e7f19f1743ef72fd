#pragma once
// A node's Stat, as clients see it.
//
// A value.

#include <cstdint>

#include "zookeeper/tree/jute.h"

namespace quorate::znode {

struct Stat {
  std::int64_t created_zxid = 0;
  std::int64_t modified_zxid = 0;
  std::int64_t created_ms = 0;
  std::int64_t modified_ms = 0;
  std::int32_t version = 0;
  std::int32_t children_version = 0;
  std::int32_t access_version = 0;
  std::int64_t ephemeral_owner = 0;
  std::int32_t data_length = 0;
  std::int32_t child_count = 0;
  std::int64_t children_zxid = 0;
  friend bool operator==(const Stat&, const Stat&) = default;

  [[nodiscard]] static Stat read(codec::JuteReader& in) {
    Stat stat;
    stat.created_zxid = in.int64();
    stat.modified_zxid = in.int64();
    stat.created_ms = in.int64();
    stat.modified_ms = in.int64();
    stat.version = in.int32();
    stat.children_version = in.int32();
    stat.access_version = in.int32();
    stat.ephemeral_owner = in.int64();
    stat.data_length = in.int32();
    stat.child_count = in.int32();
    stat.children_zxid = in.int64();
    return stat;
  }
  void write(codec::JuteWriter& out) const {
    out.integers(created_zxid, modified_zxid, created_ms, modified_ms, version, children_version, access_version,
                 ephemeral_owner, data_length, child_count, children_zxid);
  }
};

}  // namespace quorate::znode
