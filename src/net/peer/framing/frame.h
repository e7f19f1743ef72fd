#pragma once
// Frames: the units that are sent on a link. Each has a 32-byte header and a body, which are checksummed separately.
//
// Invariants:
// 1. A frame is returned only if both checksums match and its length is within the limit.
// 2. Beyond 256 KiB, memory is allocated only as bytes arrive, never on the basis of the header's length field alone.
// 3. A frame that arrived in one chunk is a slice of it. One that arrived in several is copied once or twice.
// A chunk may begin and end at any byte of a frame. Pure; docs/internals/formats/peer.md describes the format.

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
  hello = 1,               ///< identifies the sender: the first frame of either side
  refusal = 2,             ///< sent instead of a hello; says why the peer is refused
  heartbeat = 3,           ///< asks for a heartbeat_response
  heartbeat_response = 4,  ///< sent at once
  message = 5,             ///< a message for one channel and group
  members_request = 6,     ///< sent instead of a hello by a joining node, to request the member list
  members = 7,             ///< the response to members_request; the last frame of its connection
  relay = 8,               ///< a packet of a detour, to its relay; Frame::group is the id of the target
  relayed = 9,             ///< a packet of a detour, from its relay; Frame::group is the id of the origin
  probe = 10,              ///< tests a direct connection before its hello; the other side echoes it
  fragment = 11,           ///< a part of a message (fragment.h)
};

struct Frame {
  FrameType type = FrameType::message;
  std::uint8_t channel = 0;  ///< 0 unless the frame is a message or a fragment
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

  /// Adds the next chunk. Call it only after next() has returned need_more.
  void add(Buffer chunk);
  /// Reads the next frame. After `damaged` the reader is unusable, because it cannot find the next frame boundary.
  [[nodiscard]] Found next(Frame& frame);
  /// After `damaged`: what is wrong, as text for log lines.
  [[nodiscard]] std::string_view damage() const { return damage_; }
  /// The number of buffered bytes of an incomplete frame.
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
  /// A block is closed once it reaches this size. Allocators reuse blocks of this size, but return much larger ones to
  /// the system each time.
  static constexpr std::size_t kBlockBytes = 64U << 10;

  /// Appends a frame whose body is the concatenation of `parts`. `frame.body` is ignored.
  void add(const Frame& frame, std::span<const Buffer> parts);

  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Returns the whole batch as chunks. The span is valid until the next call of a non-const method.
  [[nodiscard]] std::span<const Buffer> chunks();
  void clear();

 private:
  void close_block();

  std::string block_;
  std::vector<Buffer> chunks_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::peer
