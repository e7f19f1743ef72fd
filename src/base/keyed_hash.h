#pragma once
// A hash for tables whose keys come from clients: SipHash-1-3 (Aumasson and Bernstein, "SipHash: a fast short-input
// PRF", 2012). Without the key, an attacker cannot construct collisions (hash flooding).
//
// The key may differ between processes, so no ordering, response or state may depend on the hash.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate {

/// The secret key of the hash. A server chooses it at random; tests and the simulator use the default.
struct HashKey {
  std::uint64_t first = 0;
  std::uint64_t second = 0;
};

struct KeyedHash {
  using is_transparent = void;
  HashKey key{};
  [[nodiscard]] std::size_t operator()(std::string_view bytes) const;
};

}  // namespace quorate
