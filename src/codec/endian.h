#pragma once
// Loads and stores fixed-size integers in a given byte order. Each call compiles to one or two instructions; gcc does
// not optimise a loop over the bytes that well.
//
// The caller must provide sizeof(Integer) bytes, which need not be aligned. Pure; any thread.

#include <bit>
#include <concepts>
#include <cstring>

namespace quorate::codec {

template <std::integral Integer, std::endian kOrder = std::endian::little>
[[nodiscard]] inline Integer load(const char* from) {
  Integer value = 0;
  std::memcpy(&value, from, sizeof value);
  return kOrder == std::endian::native ? value : std::byteswap(value);
}

/// Stores `value` at `to`, and returns the address just past it.
template <std::endian kOrder = std::endian::little, std::integral Integer>
inline char* store(char* to, Integer value) {
  const Integer ordered = kOrder == std::endian::native ? value : std::byteswap(value);
  std::memcpy(to, &ordered, sizeof ordered);
  return to + sizeof ordered;
}

}  // namespace quorate::codec
