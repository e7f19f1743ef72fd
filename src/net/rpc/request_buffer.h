#pragma once
// The buffer of a request that arrives in parts. Thousands may be incomplete at once, so their unused capacity counts
// as client memory, and must stay small.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::rpc {

/// Appends `part`. The result must have at most `max_bytes`, and the capacity does not grow beyond that either.
inline void append_to_request(std::string& buffer, std::string_view part, std::size_t max_bytes) {
  const std::size_t needed = buffer.size() + part.size();
  if (needed > buffer.capacity()) {
    // With its terminator, the string fills a power of two. That is a size class of the allocator.
    const std::size_t capacity = std::max(needed, std::bit_ceil(needed) - 1);
    std::string larger;  // buffer.reserve() would double the capacity
    larger.reserve(std::min(capacity, max_bytes));
    larger.append(buffer).swap(buffer);
  }
  buffer.append(part);
}

/// The bytes that count as client memory.
[[nodiscard]] inline std::size_t memory_of_request(const std::string& buffer) {
  return buffer.empty() ? 0 : buffer.capacity();
}

}  // namespace quorate::rpc
