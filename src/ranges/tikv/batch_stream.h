#pragma once
// Tikv.BatchCommands: a stream whose messages each carry many commands. An id pairs a command with its response.
//
// Invariants:
//   1. Responses are sent as they become ready, batched into one message per loop iteration.
//   2. A command that fails does not end the stream, because the client would then retry all other commands in
//      progress. The exception is a commit with an unknown outcome.
//   3. A stream reads no message while it has kMaxPending commands in progress, or many responses wait behind a sliced
//      one. While the memory for requests is short, it reads only if its own requests are small.
// Owned by the Api, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ranges/tikv/command_dispatcher.h"

namespace quorate::ranges::tikv {

class BatchStreams {
 public:
  static constexpr std::size_t kMaxPending = 4096;
  static constexpr std::size_t kMaxCommandsInMessage = 16'384;

  BatchStreams(Context& context, CommandDispatcher& commands);
  ~BatchStreams();
  BatchStreams(const BatchStreams&) = delete;
  BatchStreams& operator=(const BatchStreams&) = delete;

  void open(rpc::Call& call);
  /// For a graceful stop. Each stream stops reading messages, and ends after its last response.
  void drain();

 private:
  class BatchStream;

  void flush_later(std::uint64_t stream);
  void flush(std::uint64_t);

  Context& context_;
  CommandDispatcher& commands_;
  std::map<std::uint64_t, std::unique_ptr<BatchStream>> streams_;
  std::uint64_t last_stream_ = 0;
  std::vector<std::uint64_t> to_flush_;  ///< the streams that the scheduled flush() must write to
  std::vector<std::uint64_t> ids_;       ///< request IDs of the message being read; kept here to avoid reallocating
};

}  // namespace quorate::ranges::tikv
