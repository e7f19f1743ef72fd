#pragma once
// Carries the messages of the consistency check, and remembers which members are late.
//
// Invariant: a message is never delivered inside send().
// Owned by the ConsistencyCheck, on the loop.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/callback.h"
#include "node/consistency/comparison_report.h"
#include "node/context/node_view.h"

namespace quorate::service {
class MemberCalls;
}  // namespace quorate::service

namespace quorate::node {

/// Consecutive records of a state. Equal states are cut into equal slices.
struct StateSlice {
  std::uint64_t hash = 0;
  std::uint64_t records = 0;
  bool is_last = false;
  /// One element for each record. They are sent only in response to `list`.
  std::vector<std::uint64_t> hashes{};
  std::vector<std::string> names{};
};

/// README.md shows the order of the messages.
struct ComparisonMessage {
  enum class Kind : std::uint8_t { begin, open, next, list, end, slice, declined };

  Kind kind = Kind::begin;
  NodeId coordinator{};
  std::uint64_t attempt = 0;  ///< unique for the coordinator
  std::uint64_t step = 0;     ///< counts the attempt's requests; a response repeats it
  GroupId group{};
  LogIndex index{};
  std::uint64_t slice_records = 0;  ///< the limit for a slice
  StateSlice slice{};
  ComparisonReport verdict{};
};

class ComparisonChannel {
 public:
  using Receiver = Callback<NodeId, const ComparisonMessage&>;

  /// `carrier` is the group whose channel `calls` uses. It runs on all members. Attempts are numbered after
  /// `last_attempt`, which must differ for each start of the node.
  ComparisonChannel(const NodeView& node, service::MemberCalls& calls, GroupId carrier, std::uint64_t last_attempt,
                    Receiver receiver);

  /// True if no connected member runs an older version than this node.
  [[nodiscard]] bool is_open() const;
  [[nodiscard]] std::uint64_t new_attempt() { return ++last_attempt_; }
  /// The time that a member has for a response.
  [[nodiscard]] Duration timeout() const;
  void send(NodeId to, const ComparisonMessage& message);

  /// False if `member` is disconnected or has just timed out. Otherwise each of thousands of groups would wait for it.
  [[nodiscard]] bool is_responsive(NodeId member) const;
  void on_timeout(NodeId member);

 private:
  const NodeView& node_;
  service::MemberCalls& calls_;
  const GroupId carrier_;
  std::uint64_t last_attempt_;
  std::map<NodeId, Instant> timed_out_at_;
};

}  // namespace quorate::node
