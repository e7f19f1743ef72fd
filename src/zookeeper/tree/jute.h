#pragma once
// Jute, the encoding of ZooKeeper's client protocol: big-endian fields in order, without tags or padding. Strings,
// buffers and vectors are prefixed with a signed 32-bit length, and -1 means null.
//
// The reader is safe for untrusted input. Invariants:
//   1. It never reads outside the view.
//   2. After the first failure every read returns zero or nothing, so a caller can check ok() once per record.
//   3. It allocates nothing; views point into the source.
//   4. A vector's count never exceeds what the remaining bytes can hold.
// Values, owned by one function.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "codec/endian.h"

namespace quorate::zookeeper::tree {

class JuteReader {
 public:
  explicit JuteReader(ByteView bytes) : bytes_(bytes) {}

  [[nodiscard]] bool ok() const { return ok_; }
  /// True if all bytes have been read. An older client may omit a record's last fields, and a newer one may add fields.
  [[nodiscard]] bool at_end() const { return bytes_.empty(); }
  [[nodiscard]] std::size_t remaining() const { return bytes_.size(); }
  /// The bytes that have not been read yet.
  [[nodiscard]] ByteView rest() const { return bytes_; }
  /// Marks the reader as failed, when the caller finds a value out of range.
  void set_failed() {
    ok_ = false;
    bytes_ = {};
  }

  [[nodiscard]] std::uint8_t byte() { return fixed<std::uint8_t>(); }
  [[nodiscard]] bool boolean() { return byte() != 0; }
  [[nodiscard]] std::int32_t int32() { return static_cast<std::int32_t>(fixed<std::uint32_t>()); }
  [[nodiscard]] std::int64_t int64() { return static_cast<std::int64_t>(fixed<std::uint64_t>()); }
  /// Reads a byte buffer. Returns nullopt for null, which differs from an empty buffer.
  [[nodiscard]] std::optional<ByteView> buffer() {
    const std::int32_t size = int32();
    if (!ok_ || size == -1) {
      return std::nullopt;
    }
    if (size < 0 || static_cast<std::size_t>(size) > bytes_.size()) {
      set_failed();
      return std::nullopt;
    }
    return take(static_cast<std::size_t>(size));
  }
  /// Reads a string. Null is read as empty, because no request field distinguishes the two.
  [[nodiscard]] ByteView string() { return buffer().value_or(ByteView()); }
  /// Reads a vector's length (0 if null). Fails if that many elements of `min_element_bytes` cannot fit in the input.
  [[nodiscard]] std::size_t count(std::size_t min_element_bytes) {
    const std::int32_t count = int32();
    if (!ok_ || count == -1) {
      return 0;
    }
    if (count < 0 || static_cast<std::size_t>(count) > bytes_.size() / min_element_bytes) {
      set_failed();
      return 0;
    }
    return static_cast<std::size_t>(count);
  }

 private:
  ByteView take(std::size_t size) {
    const ByteView taken(bytes_.data(), size);
    bytes_.remove_prefix(size);
    return taken;
  }
  template <class Unsigned>
  Unsigned fixed() {
    if (bytes_.size() < sizeof(Unsigned)) {
      set_failed();
      return 0;
    }
    return codec::load<Unsigned, std::endian::big>(take(sizeof(Unsigned)).data());
  }

  ByteView bytes_;
  bool ok_ = true;
};

/// Appends jute fields to a string that it owns.
class JuteWriter {
 public:
  void reserve(std::size_t size) { out_.reserve(size); }
  /// Keeps the allocated capacity.
  void clear() { out_.clear(); }

  void boolean(bool value) { out_.push_back(value ? '\1' : '\0'); }
  void int32(std::int32_t value) { integers(value); }
  void int64(std::int64_t value) { integers(value); }
  /// Writes several fields at once, each with the size of its type.
  template <class... Integers>
  void integers(Integers... values) {
    std::array<char, (sizeof(Integers) + ...)> raw;
    char* to = raw.data();
    ((to = codec::store<std::endian::big>(to, values)), ...);
    out_.append(raw.data(), raw.size());
  }
  void buffer(std::optional<ByteView> value) {
    if (!value) {
      int32(-1);
      return;
    }
    int32(static_cast<std::int32_t>(value->size()));
    out_.append(*value);
  }
  void string(ByteView value) { buffer(value); }
  /// The count of a vector; its elements follow.
  void count(std::size_t count) { int32(static_cast<std::int32_t>(count)); }
  /// Appends bytes that are already encoded.
  void encoded(ByteView bytes) { out_.append(bytes); }
  /// Overwrites the field at `offset`, for lengths that are known only at the end.
  void patch_int32(std::size_t offset, std::int32_t value) {
    for (std::size_t i = 0; i < sizeof value; ++i) {
      out_[offset + i] = static_cast<char>(static_cast<std::uint32_t>(value) >> (8 * (3 - i)));
    }
  }

  [[nodiscard]] std::size_t size() const { return out_.size(); }
  [[nodiscard]] ByteView view() const { return out_; }
  /// Returns the bytes and leaves the writer empty.
  [[nodiscard]] std::string take() { return std::exchange(out_, {}); }

 private:
  std::string out_;
};

}  // namespace quorate::zookeeper::tree
