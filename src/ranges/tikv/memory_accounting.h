#pragma once
// Counts the bytes of buffers for as long as any slice of them exists, regardless of its owner.
//
// Used on the loop. A counted buffer may be released on any thread, and may outlive the ByteCount.

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "net/rpc/server.h"

namespace quorate::ranges::tikv {

class ByteCount {
 public:
  /// Returns a buffer that shares the bytes of `buffer`. They count toward bytes() while any slice of it exists.
  [[nodiscard]] Buffer counted(Buffer buffer);
  [[nodiscard]] std::size_t bytes() const { return bytes_->load(std::memory_order_relaxed); }

 private:
  std::shared_ptr<std::atomic<std::size_t>> bytes_ = std::make_shared<std::atomic<std::size_t>>(0);
};

/// Counts, per connection, the large responses that are still waiting to be sent. The connection's own backpressure
/// does not bound them: it only blocks new calls, and each call in progress may still produce a response of many
/// megabytes.
class UnreadResponses {
 public:
  /// Responses below this size are not counted, because the limit on commands in progress already bounds their total.
  static constexpr std::size_t kLargeBytes = 4U << 10;
  static constexpr std::size_t kMaxBytes = 64U << 20;

  [[nodiscard]] Buffer counted(const rpc::Call& call, std::string response);
  /// True if the call's connection must not get another large response now.
  [[nodiscard]] bool is_full(const rpc::Call& call) const;
  /// Sends the response of a unary call, and ends the call.
  void finish(rpc::Call& call, std::string response);

 private:
  std::map<std::string, ByteCount, std::less<>> by_client_;  ///< keyed by the client's address and port
  /// Entries with a zero count are dropped when `by_client_` reaches this size.
  std::size_t clean_at_ = 0;
};

}  // namespace quorate::ranges::tikv
