#pragma once
// Response headers, encoded once for each revision and term, and an arena for small message parts that saves
// allocations.
//
// Invariants:
//   1. The bytes of a Buffer returned by commit() never change.
//   2. Consecutive calls with the same revision and term return the same buffer.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"

namespace quorate::etcd {

/// Allocates small Buffers that share memory blocks.
class BufferArena {
 public:
  /// Reserves space for `size` bytes. The next commit() returns the filled part.
  [[nodiscard]] char* reserve(std::size_t size);
  [[nodiscard]] Buffer commit(const char* end);

 private:
  static constexpr std::size_t kBlockBytes = 4096;
  std::shared_ptr<char[]> block_;
  std::size_t used_ = 0;
  std::size_t size_ = 0;
};

class Headers {
 public:
  Headers(ClusterId cluster, NodeId member);

  /// Returns the encoded ResponseHeader as field 1 of a response, including its tag and length. A zero revision is
  /// omitted.
  [[nodiscard]] const Buffer& header(std::int64_t revision, Term term);

  [[nodiscard]] BufferArena& arena() { return arena_; }

 private:
  std::string identity_;  ///< cluster_id and member_id, encoded
  BufferArena arena_;
  bool is_set_ = false;
  std::int64_t revision_ = 0;
  Term term_;
  Buffer header_;
};

}  // namespace quorate::etcd
