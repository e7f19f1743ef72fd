#pragma once
// Like Writer, but for a few integers and without allocation. Used for the header of each request or entry.
//
// Invariant: at most kCapacity bytes are written. A varint needs kMaxVarintBytes of free space, whatever its value. A
// value type, meant to be used as a local variable.

#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/bytes.h"
#include "codec/endian.h"
#include "codec/varint.h"

namespace quorate::codec {

class ShortWriter {
 public:
  static constexpr std::size_t kCapacity = 64;

  void u8(std::uint8_t value) { fixed(value); }
  void u16(std::uint16_t value) { fixed(value); }
  void u32(std::uint32_t value) { fixed(value); }
  void u64(std::uint64_t value) { fixed(value); }
  void varint(std::uint64_t value) { end_at(store_varint(room(kMaxVarintBytes), value)); }

  [[nodiscard]] ByteView view() const { return {bytes_, size_}; }

 private:
  template <class Integer>
  void fixed(Integer value) {
    end_at(store(room(sizeof value), value));
  }
  char* room(std::size_t size) {
    QUORATE_ASSERT(size_ + size <= kCapacity, "the numbers fit");
    return bytes_ + size_;
  }
  void end_at(const char* end) { size_ = static_cast<std::size_t>(end - bytes_); }

  char bytes_[kCapacity];
  std::size_t size_ = 0;
};

}  // namespace quorate::codec
