#pragma once
// A memory pool for HTTP/2 sessions. Freed blocks are cached by size class, so in the steady state a call's only heap
// allocation is its message.
//
// Invariants:
//   1. Unused memory is bounded: kKeptBytes per size class.
//   2. A block returns to the thread that it came from, because a session stays on one loop.
//   3. Sanitizer builds cache nothing, so that memory errors are detected.
// One per thread, shared by all connections of its loop.

#include <array>
#include <cstddef>
#include <vector>

namespace quorate::rpc {

class SessionMemory {
 public:
  SessionMemory() = default;
  ~SessionMemory();
  SessionMemory(const SessionMemory&) = delete;
  SessionMemory& operator=(const SessionMemory&) = delete;

  [[nodiscard]] static SessionMemory& of_this_thread();

  /// Like malloc, free and realloc: null if there is no memory; `size` may be 0.
  [[nodiscard]] void* take(std::size_t size);
  void give_back(void* piece);
  [[nodiscard]] void* resize(void* piece, std::size_t size);

 private:
  static constexpr std::size_t kSizes = 7;  ///< 64 bytes to 4 KiB; larger blocks come from the heap each time
  static constexpr std::size_t kKeptBytes = 2U << 20;

  std::array<std::vector<void*>, kSizes> kept_;
};

}  // namespace quorate::rpc
