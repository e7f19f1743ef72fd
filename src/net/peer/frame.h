#pragma once
// Frames: the units that are sent on a link. Each has a header of 32 bytes and a body, with a checksum each.
//
// Invariants:
// 1. A frame is returned only if both checksums match and its length is within the limit.
// 2. Above 256 KiB memory is allocated as bytes arrive, never for a length that only the header claims.
// 3. A frame that arrived in one chunk is a slice of it. One that arrived in several is copied once or twice.
// A chunk may begin and end at any byte of a frame. Pure; docs/internals/formats/peer.md has the bytes.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace quorate::peer {

inline constexpr std::size_t kFrameHeaderBytes = 32;

enum class FrameType : std::uint8_t {
  hello = 1,             ///< identifies the sender: the first frame of either side
  refusal = 2,           ///< instead of a hello: why the other side is refused
  heartbeat = 3,         ///< sent by the side that connected
  heartbeat_response = 4,  ///< sent at once by the side that accepted
  message = 5,           ///< names a channel and a group
  members_request = 6,          ///< instead of a hello, from a node that wants to join: asks for the members
  members = 7,           ///< the answer to it, and the last frame of its connection
};

struct Frame {
  FrameType type = FrameType::message;
  std::uint8_t channel = 0;  ///< 0 unless the frame is a message
  GroupId group;
  Incarnation sender;  ///< the incarnation of the process that sent it
  Buffer body;
};

/// Finds frames in the chunks of one stream.
class FrameReader {
 public:
  enum class Found : std::uint8_t { frame, need_more, damaged };

  explicit FrameReader(std::size_t max_body_bytes) : max_body_bytes_(max_body_bytes) {}

  void set_limit(std::size_t max_body_bytes) { max_body_bytes_ = max_body_bytes; }

  /// Takes the next chunk; only when next() returned need_more.
  void add(Buffer chunk);
  /// The next frame. After damage the reader is of no further use: it cannot know where the next frame begins.
  [[nodiscard]] Found next(Frame& frame);
  /// After `damaged`: what is wrong, as text for log lines.
  [[nodiscard]] std::string_view damage() const { return damage_; }
  /// Bytes held of an incomplete frame.
  [[nodiscard]] std::size_t held_bytes() const { return partial_.size(); }

 private:
  struct Header;
  [[nodiscard]] bool read_header(ByteView bytes, Header& header);
  [[nodiscard]] Found emit(const Header& header, Buffer body, Frame& frame);
  [[nodiscard]] Found next_across_chunks(Frame& frame);
  void move_to_partial(std::size_t wanted);
  Found damaged(std::string what);

  std::size_t max_body_bytes_;
  Buffer chunk_;
  std::size_t offset_ = 0;  ///< bytes of chunk_ that were read
  std::string partial_;     ///< the beginning of a frame, from earlier chunks
  std::string damage_;
};

/// Frames to be sent. Small parts are copied into one block; large ones stay slices of their buffers.
class FrameBatch {
 public:
  static constexpr std::size_t kCopyBelow = 1024;  ///< smaller parts are copied
  /// A block takes no more small parts once it is larger than this. Allocators reuse blocks of this size, but return
  /// much larger ones to the system each time.
  static constexpr std::size_t kBlockBytes = 64U << 10;

  /// `frame.body` is ignored: the body is the concatenation of `parts`.
  void add(const Frame& frame, std::span<const Buffer> parts);

  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// The whole batch as chunks; valid until the next call.
  [[nodiscard]] std::span<const Buffer> chunks();
  void clear();

 private:
  void close_block();

  std::string block_;
  std::vector<Buffer> chunks_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::peer
