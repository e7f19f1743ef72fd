#pragma once
// Encodes the frames for a client, and collects them until the end of the loop iteration.
//
// Invariants:
//   1. The bytes leave in the order in which they were added.
//   2. A small body is copied, so that many responses share one chunk. A large one is never copied.
// Owned by an OutboundFlow.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "net/rpc/server.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

struct ReplyHeader {
  static constexpr std::size_t kBytes = 16;

  std::int32_t xid = 0;
  std::int64_t zxid = 0;
  tree::ErrorCode error = tree::ErrorCode::ok;
};

class FrameWriter {
 public:
  /// Copying less than this is cheaper than sending it as a separate chunk.
  static constexpr std::size_t kCopyBelow = 2048;
  /// Small messages are collected in blocks of this size.
  static constexpr std::size_t kBlockBytes = 32U << 10;

  /// `more`: how many similar responses will probably follow at once.
  void add_response(const ReplyHeader& header, const Buffer& body, std::size_t more);
  /// Adds bytes that need no framing.
  void add_bytes(const Buffer& bytes);

  [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
  /// Both remove all bytes.
  void write_to(rpc::Output& output);
  [[nodiscard]] std::vector<Buffer> take();

 private:
  void end_chunks();

  tree::JuteWriter small_;  ///< comes after `chunks_`
  std::vector<Buffer> chunks_;
  std::size_t size_bytes_ = 0;
};

}  // namespace quorate::zookeeper
