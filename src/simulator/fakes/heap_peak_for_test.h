#pragma once
// Measures the peak of the allocated bytes, by replacing operator new. Include it in one file of a test program.
// Under a sanitizer, which has its own allocator, the peak is always 0.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>

#include <malloc.h>

#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::fakes {

inline thread_local std::int64_t g_heap_bytes = 0;
inline thread_local std::int64_t g_heap_peak_bytes = 0;

/// The most bytes that `action` holds at one time.
std::uint64_t heap_peak_of(const auto& action) {
  g_heap_bytes = g_heap_peak_bytes = 0;
  action();
  return static_cast<std::uint64_t>(g_heap_peak_bytes);
}

}  // namespace quorate::fakes

#ifndef QUORATE_SANITIZED_HEAP
[[gnu::weak, gnu::noinline]] void* operator new(std::size_t size) {
  void* const block = std::malloc(size);
  if (block == nullptr) {
    std::abort();
  }
  quorate::fakes::g_heap_bytes += static_cast<std::int64_t>(::malloc_usable_size(block));
  quorate::fakes::g_heap_peak_bytes = std::max(quorate::fakes::g_heap_peak_bytes, quorate::fakes::g_heap_bytes);
  return block;
}
[[gnu::weak, gnu::noinline]] void operator delete(void* memory) noexcept {
  if (memory != nullptr) {
    quorate::fakes::g_heap_bytes -= static_cast<std::int64_t>(::malloc_usable_size(memory));
    std::free(memory);
  }
}
[[gnu::weak, gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { operator delete(memory); }
#endif
