#pragma once
// Random numbers from the kernel, suitable for identifiers and secrets.
//
// Invariant: each number comes from the kernel and is returned only once. Do not use one object on both sides of a
// fork.
// Owned by `server`, on the loop.

#include <array>
#include <cstdint>

#include "env/entropy.h"

namespace quorate::posix {

class SystemEntropy final : public env::Entropy {
 public:
  /// Aborts if the kernel returns no random bytes, because the node cannot run safely without them.
  std::uint64_t next() override;

 private:
  void refill();

  std::array<std::uint64_t, 32> words_{};  // getrandom() returns up to 256 bytes without interruption
  std::size_t used_ = 32;
};

}  // namespace quorate::posix
