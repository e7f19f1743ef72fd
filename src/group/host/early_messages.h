#pragma once
// Buffers messages for a replica that this node is about to start. The replicas of a new group start at slightly
// different times, and the first vote request would otherwise be lost.
//
// A message is kept for at most kKeepFor. When the buffer is full, the oldest messages are dropped.
// Owned by the router, on the node's loop.

#include <chrono>
#include <cstddef>
#include <vector>

#include "base/bytes.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"

namespace quorate::group {

class EarlyMessages {
 public:
  static constexpr Duration kKeepFor = std::chrono::milliseconds(100);
  static constexpr std::size_t kMaxMessages = 4096;
  static constexpr std::size_t kMaxBytes = 1U << 20;

  struct Message {
    Instant arrived;
    NodeId from;
    GroupId group;
    Buffer bytes;
  };

  /// Buffers a copy of the message, so that the receive buffer in which it arrived can be freed.
  void keep(Instant now, NodeId from, GroupId group, ByteView bytes);
  /// Removes and returns the group's messages, in their order.
  [[nodiscard]] std::vector<Message> take(Instant now, GroupId group);
  /// Drops the messages of a node that has reconnected. They may be from an earlier incarnation.
  void drop_from(NodeId node);

 private:
  void drop_old(Instant now);

  Fifo<Message> messages_;  ///< a taken or dropped message stays in the queue, with its group cleared
  std::size_t bytes_ = 0;
};

}  // namespace quorate::group
