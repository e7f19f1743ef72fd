#pragma once
// The header of a fragment: a frame with a part of a message. The part follows it. Pure;
// docs/internals/formats/peer.md describes the format.

#include <cstdint>

#include "base/bytes.h"
#include "codec/reader.h"
#include "codec/short_writer.h"

namespace quorate::peer {

struct FragmentHeader {
  std::uint64_t message = 0;  ///< a number that the sending process gives to no other message for this peer
  std::uint64_t message_bytes = 0;
  std::uint64_t offset = 0;  ///< of this part in the message
};

[[nodiscard]] inline Buffer encode_fragment_header(const FragmentHeader& header) {
  codec::ShortWriter writer;
  writer.u64(header.message);
  writer.u32(static_cast<std::uint32_t>(header.message_bytes));
  writer.u32(static_cast<std::uint32_t>(header.offset));
  return Buffer::copy_of(writer.view());
}

/// The caller checks `reader.ok()`.
[[nodiscard]] inline FragmentHeader read_fragment_header(codec::Reader& reader) {
  return {.message = reader.u64(), .message_bytes = reader.u32(), .offset = reader.u32()};
}

}  // namespace quorate::peer
