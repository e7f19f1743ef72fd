#pragma once
// The memory that one allocation takes. mimalloc has four size classes between two powers of two.

#include <algorithm>
#include <bit>
#include <cstdint>

namespace quorate::etcd::store {

[[nodiscard]] constexpr std::uint64_t allocated_bytes(std::uint64_t size) {
  const std::uint64_t step = std::max<std::uint64_t>(16, std::bit_floor(size) / 4);
  return (size + step - 1) & ~(step - 1);
}

}  // namespace quorate::etcd::store
