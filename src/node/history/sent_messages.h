#pragma once
// The messages that a node's replica sends to the other members, for the web UI's live diagram.
//
// Invariants:
//   1. While no client is watching, nothing is kept, and a message costs one comparison.
//   2. If many messages go to a member at once, only some are kept, but all are counted.
//   3. Memory is bounded: at most kMaxMessages. The oldest are dropped first.
// Owned by the node, on its loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/contract/core.h"
#include "consensus/contract/effect.h"
#include "env/clock.h"

namespace quorate::history {

struct SentMessage {
  std::uint64_t number = 0;  ///< its sequence number among all sent messages, including those that were not kept
  std::int64_t unix_ms = 0;
  NodeId to;
  std::string text;  ///< the message as the protocol describes it
};

struct SentReport {
  std::uint64_t count = 0;  ///< all messages sent while a client was watching
  std::int64_t unix_ms = 0;
  std::vector<SentMessage> messages;
};

class SentMessages {
 public:
  using Describe = std::string (*)(ByteView message);
  static constexpr std::size_t kMaxMessages = 1000;
  /// At most one message to each member is kept in this interval.
  static constexpr Duration kInterval = std::chrono::milliseconds(20);
  /// Messages are no longer recorded once watch() has not been called for this long.
  static constexpr Duration kTimeout = std::chrono::seconds(5);

  SentMessages(const env::Clock& clock, Describe describe) : clock_(clock), describe_(describe) {}

  /// Starts or continues recording sent messages. Returns the recorded ones with sequence numbers above `after`.
  [[nodiscard]] SentReport watch(std::uint64_t after);

  void on_sent(const consensus::Send& message) {
    if (is_watched_) {
      keep(message);
    }
  }

 private:
  void keep(const consensus::Send& message);

  const env::Clock& clock_;
  const Describe describe_;
  bool is_watched_ = false;
  Instant requested_;  ///< the time of the last watch()
  std::uint64_t count_ = 0;
  std::map<NodeId, Instant> kept_;  ///< when a message to each member was last recorded; limits the sampling rate
  std::deque<SentMessage> messages_;
};

/// Wraps `factory`, so that its cores report what they send. `messages` must outlive these cores.
[[nodiscard]] consensus::CoreFactory watched(const consensus::CoreFactory& factory, SentMessages& messages);

}  // namespace quorate::history
