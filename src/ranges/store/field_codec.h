#pragma once
// Encodes and decodes structs as protobuf messages, from one description of their fields:
//
//   void describe(auto& field, Is<Erase> auto& erase) { field(1, erase.keys); }      in this namespace
//
// Invariants:
//   1. Zero and empty values are omitted, except in lists and optionals. Unknown fields are skipped.
//   2. Encoding allocates one block and copies each byte once. Decoded buffers share the block of the message.
// Pure functions.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "codec/proto_fields.h"
#include "codec/varint.h"
#include "ranges/store/request.h"

namespace quorate::ranges::fields {

template <class Given, class Message>
concept Is = std::same_as<std::remove_const_t<Given>, Message>;
template <class Value>
concept Number = std::is_integral_v<Value> || std::is_enum_v<Value>;

class Encoder {
 public:
  /// If `out` is null, the encoder only counts the bytes.
  explicit Encoder(char* out = nullptr) : out_(out) {}
  [[nodiscard]] std::size_t size() const { return size_; }

  template <class Value>
  void operator()(std::uint32_t number, const Value& value) {
    if constexpr (Number<Value>) {
      if (value != Value()) {
        write(number, value);
      }
    } else if constexpr (requires { value.empty(); }) {
      if (!value.empty()) {
        write(number, value);
      }
    } else {
      write(number, value);
    }
  }
  template <class Kind>
  void operator()(std::uint32_t number, const StrongId<Kind>& id) {
    (*this)(number, id.value());
  }
  template <class Value>
  void operator()(std::uint32_t number, const std::optional<Value>& value) {
    if (value) {
      write(number, *value);
    }
  }
  template <class Value>
  void operator()(std::uint32_t number, const std::vector<Value>& values) {
    for (const Value& value : values) {
      write(number, value);
    }
  }

 private:
  void write(std::uint32_t number, const Buffer& value) { bytes(number, value.view()); }
  void write(std::uint32_t number, const std::string& value) { bytes(number, value); }
  void write(std::uint32_t number, const Descriptor& value) { bytes(number, encode_descriptor(value)); }
  template <Number Value>
  void write(std::uint32_t number, const Value& value) {
    varint(number << 3);
    varint(static_cast<std::uint64_t>(value));
  }
  template <class Message>
  void write(std::uint32_t number, const Message& message) {
    Encoder counter;
    describe(counter, message);
    begin(number, counter.size());
    if (out_ == nullptr) {
      size_ += counter.size();
    } else {
      describe(*this, message);
    }
  }
  void bytes(std::uint32_t number, ByteView value) {
    begin(number, value.size());
    if (out_ != nullptr && !value.empty()) {
      std::memcpy(out_ + size_, value.data(), value.size());
    }
    size_ += value.size();
  }
  void begin(std::uint32_t number, std::size_t size) {
    varint(number << 3 | 2U);
    varint(size);
  }
  void varint(std::uint64_t value) {
    if (out_ != nullptr) {
      codec::store_varint(out_ + size_, value);
    }
    size_ += codec::varint_size(value);
  }

  char* out_;
  std::size_t size_ = 0;
};

class Decoder {
 public:
  /// Decodes `bytes`, which must point into `block`. Returns false if they are malformed.
  template <class Message>
  [[nodiscard]] static bool decode(const Buffer& block, ByteView bytes, Message& message) {
    Decoder decoder(block, bytes);
    while (decoder.is_valid_ && decoder.field_.next()) {
      describe(decoder, message);
    }
    return decoder.is_valid_ && decoder.field_.ok();
  }

  /// The number of the current field.
  [[nodiscard]] std::uint32_t number() const { return field_.number(); }
  template <class Value>
  void operator()(std::uint32_t number, Value& value) {
    if (number == field_.number()) {
      is_valid_ = read(value);
    }
  }

 private:
  Decoder(const Buffer& block, ByteView bytes) : block_(block), field_(bytes) {}

  template <Number Value>
  bool read(Value& value) {
    value = static_cast<Value>(field_.value());
    return field_.type() == codec::WireType::varint;
  }
  template <class Kind>
  bool read(StrongId<Kind>& id) {
    id = StrongId<Kind>(field_.value());
    return field_.type() == codec::WireType::varint;
  }
  template <class Value>
  bool read(std::optional<Value>& value) {
    value = Value();
    return read(*value);
  }
  template <class Value>
  bool read(std::vector<Value>& values) {
    return read(values.emplace_back());
  }
  template <class Value>
  bool read(Value& value) {
    if (field_.type() != codec::WireType::bytes) {
      return false;
    }
    if constexpr (std::same_as<Value, Buffer>) {
      value = block_.slice_of(field_.bytes());
    } else if constexpr (std::same_as<Value, std::string>) {
      value = field_.bytes();
    } else if constexpr (std::same_as<Value, Descriptor>) {
      value = decode_descriptor(field_.bytes()).value_or(Descriptor());
      return !value.id.is_none();
    } else {
      return decode(block_, field_.bytes(), value);
    }
    return true;
  }

  const Buffer& block_;
  codec::FieldReader field_;
  bool is_valid_ = true;
};

template <class Message>
[[nodiscard]] Buffer encode(const Message& message) {
  Encoder counter;
  describe(counter, message);
  if (counter.size() == 0) {
    return {};
  }
  std::shared_ptr<char[]> block = std::make_shared_for_overwrite<char[]>(counter.size());
  Encoder encoder(block.get());
  describe(encoder, message);
  const ByteView bytes(block.get(), counter.size());
  return Buffer::share(std::move(block), bytes);
}

template <class Message>
[[nodiscard]] bool decode(const Buffer& bytes, Message& message) {
  return Decoder::decode(bytes, bytes.view(), message);
}

/// Passes each value to the encoder or decoder `field`, with the field numbers 1, 2, 3, ...
void in_order(auto& field, auto&... values) {
  std::uint32_t number = 0;
  (field(++number, values), ...);
}

/// Encodes a variant as one field, whose number is `first` plus the index of its alternative.
template <class... Kinds>
void describe(Encoder& field, const std::variant<Kinds...>& one, std::uint32_t first = 1) {
  std::visit([&](const auto& kind) { field(first + static_cast<std::uint32_t>(one.index()), kind); }, one);
}
/// If the current field's number selects an alternative of the variant, decodes it into `one` and returns true.
template <std::uint32_t kPlace = 0, class... Kinds>
bool describe(Decoder& field, std::variant<Kinds...>& one, std::uint32_t first = 1) {
  if (field.number() == first + kPlace) {
    field(field.number(), one.template emplace<kPlace>());
    return true;
  }
  if constexpr (kPlace + 1 < sizeof...(Kinds)) {
    return describe<kPlace + 1>(field, one, first);
  } else {
    return false;
  }
}

// ---- messages that appear in both requests and stored records

/// Adds the fields of `gc_state` to the enclosing message, numbered from `first`. In a raw range they are all zero, so
/// they take no space.
void describe_gc_state(auto& field, Is<mvcc::GcState> auto& gc_state, std::uint32_t first) {
  field(first, gc_state.txn_safe_point);
  field(first + 1, gc_state.safe_point);
  field(first + 2, gc_state.locks);
  field(first + 3, gc_state.oldest_lock);
  field(first + 4, gc_state.newest_lock);
  field(first + 5, gc_state.oldest_garbage);
  field(first + 6, gc_state.recent_garbage);
}

void describe(auto& field, Is<Pair> auto& pair) {
  field(1, pair.key);
  field(2, pair.value);
  field(3, pair.ttl_s);
}

void describe(auto& field, Is<Merge> auto& merge) {
  field(1, merge.target);
  field(2, merge.target_version);
  field(3, merge.source);
  field(4, merge.source_version);
  field(5, merge.source_start);
  field(6, merge.source_end);
}

}  // namespace quorate::ranges::fields
