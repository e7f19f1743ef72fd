#pragma once
// Reads little-endian fields from untrusted bytes.
//
// Invariants: 1. never reads outside the view.
//             2. after the first failure every read returns zero or an empty view, so a caller can read a whole
//                structure and check ok() once.
//             3. allocates nothing; views point into the source.
// A value type, meant to be used as a local variable.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>

#include "base/bytes.h"
#include "codec/endian.h"
#include "codec/varint.h"

namespace quorate::codec {

class Reader {
 public:
  explicit Reader(ByteView bytes) : bytes_(bytes) {}

  [[nodiscard]] bool ok() const { return ok_; }
  /// True if all input was consumed without a failure. A decoder checks this last.
  [[nodiscard]] bool finished() const { return ok_ && offset_ == bytes_.size(); }
  [[nodiscard]] bool at_end() const { return offset_ == bytes_.size(); }
  [[nodiscard]] std::size_t offset() const { return offset_; }
  [[nodiscard]] std::size_t remaining() const { return bytes_.size() - offset_; }
  /// Marks the reader as failed, when the caller finds a value out of range.
  void set_failed() {
    ok_ = false;
    offset_ = bytes_.size();
  }

  /// Consumes the next byte if it equals `byte`.
  [[nodiscard]] bool take_if(char byte) {
    const bool is_next = offset_ < bytes_.size() && bytes_[offset_] == byte;
    offset_ += is_next ? 1 : 0;
    return is_next;
  }

  [[nodiscard]] std::uint8_t u8() { return fixed<std::uint8_t>(); }
  [[nodiscard]] std::uint16_t u16() { return fixed<std::uint16_t>(); }
  [[nodiscard]] std::uint32_t u32() { return fixed<std::uint32_t>(); }
  [[nodiscard]] std::uint64_t u64() { return fixed<std::uint64_t>(); }
  [[nodiscard]] std::uint64_t varint() {
    std::uint64_t value = 0;
    const std::size_t taken = read_varint({bytes_.data() + offset_, remaining()}, value);
    if (taken == 0) {
      set_failed();
    }
    offset_ += taken;
    return value;
  }
  /// Reads exactly `size` bytes. The reader fails if fewer remain.
  [[nodiscard]] ByteView bytes(std::uint64_t size) {
    if (size > remaining()) {
      set_failed();
      return {};
    }
    const ByteView result(bytes_.data() + offset_, static_cast<std::size_t>(size));
    offset_ += result.size();
    return result;
  }
  /// Reads a varint length, followed by that many bytes.
  [[nodiscard]] ByteView sized_bytes() { return bytes(varint()); }
  /// All remaining bytes. The reader is then at its end.
  [[nodiscard]] ByteView rest() { return bytes(remaining()); }

 private:
  template <class Integer>
  Integer fixed() {
    const ByteView raw = bytes(sizeof(Integer));
    return raw.empty() ? 0 : load<Integer>(raw.data());
  }

  ByteView bytes_;
  std::size_t offset_ = 0;
  bool ok_ = true;
};

}  // namespace quorate::codec
