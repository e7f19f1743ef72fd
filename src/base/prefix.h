#pragma once
// The keys that begin with a prefix, as an interval in the order of bytes. A pure function.

#include <string>

namespace quorate {

/// The first key after all keys that begin with `prefix`; empty if there is none.
[[nodiscard]] inline std::string first_key_after(std::string prefix) {
  while (prefix.ends_with('\xFF')) {
    prefix.pop_back();
  }
  if (!prefix.empty()) {
    prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  }
  return prefix;
}

}  // namespace quorate
