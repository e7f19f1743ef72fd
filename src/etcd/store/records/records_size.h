#pragma once
// The size of a set of revision records. A value type.

#include <cstdint>

namespace quorate::etcd::store {

struct RecordsSize {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;  ///< of their keys and values in the engine

  RecordsSize& operator+=(const RecordsSize& other) {
    records += other.records;
    bytes += other.bytes;
    return *this;
  }
  RecordsSize& operator-=(const RecordsSize& other) {
    records -= other.records;
    bytes -= other.bytes;
    return *this;
  }
};

}  // namespace quorate::etcd::store
