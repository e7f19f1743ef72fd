#pragma once
// A response that is too large for one step. It is produced chunk by chunk, as fast as the client reads.
//
// Invariants:
//   1. All chunks together are the response at one revision. Their total size is known before the first chunk.
//   2. One call does a bounded amount of work.
// Created by the state machine, owned by the sender of the response, on the loop.

#include <cstdint>

#include "base/bytes.h"
#include "base/callback.h"
#include "group/state_machine/state_machine.h"

namespace quorate::group {

class StreamedReply {
 public:
  /// The largest message that etcd's servers and clients accept. The sender refuses a larger response without reading
  /// it.
  static constexpr std::uint64_t kMaxBytes = INT32_MAX;

  virtual ~StreamedReply() = default;
  /// Size of the response without its header.
  [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
  /// Bytes of the chunks that are already produced and wait in memory for read().
  [[nodiscard]] virtual std::uint64_t held_bytes() const { return 0; }
  /// Reads the next chunk, about 1 MiB. Must not be called again after all size_bytes() were returned.
  [[nodiscard]] virtual WorkStatus read(Buffer& chunk, Callback<> ready) = 0;
  /// True if the rest can never be read: a snapshot replaced the state, or the engine failed.
  [[nodiscard]] virtual bool is_lost() const = 0;
};

}  // namespace quorate::group
