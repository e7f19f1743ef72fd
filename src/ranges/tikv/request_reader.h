#pragma once
// Base class of the decoders of raw and transactional requests. Each request has its kvrpcpb.Context in field 1.
//
// Invariant: a list is rejected as soon as it exceeds ranges::kMaxKeys. This bounds memory: a key may take only two
// bytes on the wire, but many more once decoded.
// An instance decodes one request.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "codec/proto_fields.h"
#include "codec/varint.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/kv_fields.h"

namespace quorate::ranges::tikv {

/// Calls `take` for each number of a repeated field, packed or not, while it returns true. False if `take` returned
/// false, or if the message is malformed.
template <class Take>
[[nodiscard]] bool for_each_number(ByteView message, std::uint32_t number, Take take) {
  codec::FieldReader field(message);
  while (field.next()) {
    if (field.is_varint(number) && !take(field.value())) {
      return false;
    }
    for (ByteView packed = field.is_bytes(number) ? field.bytes() : ByteView(); !packed.empty();) {
      std::uint64_t value = 0;
      const std::size_t size = codec::read_varint(packed, value);
      if (size == 0 || !take(value)) {
        return false;
      }
      packed.remove_prefix(size);
    }
  }
  return field.ok();
}

/// Appends the numbers of a repeated field. False if the message is malformed, or there are more than `max`.
[[nodiscard]] bool read_numbers(ByteView message, std::uint32_t number, std::size_t max,
                                std::vector<std::uint64_t>& numbers);

class RequestReader {
 protected:
  explicit RequestReader(const Buffer& message) : message_(message) { read<kvrpcpb::AnyRequest::kContext>(context_); }

  /// Reads scalar fields of the request, or of a message in it.
  template <std::uint32_t... kNumbers, class... Values>
  void read(Values&... out) {
    read_in<kNumbers...>(message_.view(), out...);
  }
  template <std::uint32_t... kNumbers, class... Values>
  void read_in(ByteView part, Values&... out) {
    refuse_if(!codec::read_fields<kNumbers...>(part, out...), kMalformed);
  }

  /// Calls `take` for each occurrence of a repeated field, and returns their count.
  template <class Take>
  std::size_t for_each(std::uint32_t number, Take take) {
    std::size_t count = 0;
    for (codec::FieldReader field(message_.view()); error_text_.empty() && field.next();) {
      if (field.is_bytes(number) && ++count > kMaxKeys) {
        error_text_ = "quorate: a request may have " + std::to_string(kMaxKeys) + " keys at most";
      } else if (field.is_bytes(number)) {
        take(field.bytes());
      }
    }
    decoded_.keys += count;
    return count;
  }
  /// Reads the request's single key (protobuf field 2), and returns it as a list of one element.
  [[nodiscard]] std::vector<Buffer> one_key();
  [[nodiscard]] std::vector<Buffer> all_keys(std::uint32_t number);
  /// A repeated field of numbers in `part`.
  [[nodiscard]] std::vector<std::uint64_t> all_numbers(ByteView part, std::uint32_t number);

  [[nodiscard]] Buffer shared(ByteView bytes) const { return bytes.empty() ? Buffer() : message_.slice_of(bytes); }
  /// Records `text` as the request's error if `is_refused` is true. Only the first error is kept.
  void refuse_if(bool is_refused, std::string_view text) {
    if (is_refused && error_text_.empty()) {
      error_text_ = text;
    }
  }
  /// Decodes the request's kvrpcpb.Context, and returns the command or the first error. An error's text is meant for
  /// the client.
  [[nodiscard]] Result<DecodedCommand> finish(Operation operation);

  const Buffer& message_;
  ByteView context_;
  DecodedCommand decoded_;

 private:
  std::string error_text_;
};

}  // namespace quorate::ranges::tikv
