#pragma once
// The allocator's figure of the bytes in use, with which tests compare what the code charges.

#include <cstdint>

#include <malloc.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define QUORATE_SANITIZED_HEAP
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define QUORATE_SANITIZED_HEAP
#endif
#endif

namespace quorate::fakes {

/// A sanitizer has its own allocator, so a test must skip its comparison.
#ifdef QUORATE_SANITIZED_HEAP
inline constexpr bool kMeasuresHeap = false;
#else
inline constexpr bool kMeasuresHeap = true;
#endif

/// The bytes that all threads hold, including C libraries, and the header and padding of each block. A few freed blocks
/// of each small size still count, so measure many objects at once.
[[nodiscard]] inline std::int64_t heap_in_use_bytes() {
  const struct mallinfo2 heap = ::mallinfo2();
  return static_cast<std::int64_t>(heap.uordblks + heap.hblkhd);
}

}  // namespace quorate::fakes
