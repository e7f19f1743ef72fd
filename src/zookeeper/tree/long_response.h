#pragma once
// A read response that is too long to build at once. It is built in slices, as fast as the client reads.
//
// A read writes the short fields at once, and leaves gaps for lists and large data. A response is prefixed with its
// size, so the gaps are walked twice: first to measure them, then to fill them.
//
// Invariants:
//   1. Together, the slices reflect the state at the time when the read was executed (frozen_nodes.h).
//   2. One call visits a few thousand nodes, or copies about kSliceBytes plus the data of one node.
// Owned by the sender of the response, on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "zookeeper/tree/frozen_nodes.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/read.h"

namespace quorate::zookeeper::tree {

class LongResponse {
 public:
  static constexpr std::size_t kSliceBytes = 512U << 10;

  /// `bytes` is the response without its large parts; `gaps` describe those parts, in ascending order of their offsets
  /// in `bytes`. Call freeze() before the tree changes.
  LongResponse(const Tree& tree, const Caller& caller, std::string bytes, std::vector<Gap> gaps);
  void freeze();
  [[nodiscard]] FrozenNodes& view() { return nodes_; }

  /// True if the response's view of the tree was invalidated (FrozenNodes::is_lost()). Call no other method then.
  [[nodiscard]] bool is_lost() const { return nodes_.is_lost(); }
  /// Adds the size of the response's next slice to the total. Call it repeatedly until is_measured().
  void measure();
  [[nodiscard]] bool is_measured() const { return is_measured_; }
  /// The read's error, valid once is_measured(). no_auth: a permission check failed (Gap::Kind::check). bad_arguments:
  /// the response is too large for a frame, or a multiRead walks too many nodes.
  [[nodiscard]] ErrorCode error() const { return error_; }
  /// The size of the response, valid once is_measured(); 0 if there is an error.
  [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
  /// Returns the next slice of the response, which may be empty. Call it repeatedly until is_read().
  [[nodiscard]] std::string read();
  [[nodiscard]] bool is_read() const { return is_measured_ && read_bytes_ == size_bytes_; }
  /// Returns all remaining slices at once.
  [[nodiscard]] std::string read_all();
  /// The number of nodes visited so far.
  [[nodiscard]] std::uint64_t visited() const { return visited_; }

 private:
  /// Writes the next slice. True at the end of the response.
  [[nodiscard]] bool walk(JuteWriter& out);
  void begin_gap(JuteWriter& out);
  /// Writes the znode `next_` to `out` if it belongs in the list that `gap` stands for, and advances `next_`. Returns
  /// the number of bytes examined.
  [[nodiscard]] std::size_t visit(Gap& gap, const Caller& caller, JuteWriter& out);
  void end_gap(JuteWriter& out);

  FrozenNodes nodes_;
  const std::string bytes_;
  std::vector<Gap> gaps_;
  const std::uint64_t max_visited_;  ///< the limit on nodes visited while measuring
  // The position of the walk.
  std::size_t offset_ = 0;  ///< position in bytes_
  std::size_t gap_ = 0;
  std::optional<NodeIndex> next_;  ///< the next node of the current gap; unset before the gap has begun

  bool is_measured_ = false;
  ErrorCode error_ = ErrorCode::ok;
  std::size_t size_bytes_ = 0;
  std::size_t read_bytes_ = 0;
  std::uint64_t visited_ = 0;
};

}  // namespace quorate::zookeeper::tree
