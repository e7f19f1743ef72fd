#pragma once
// Compresses and decompresses blocks of bytes, off the loop.
//
// Invariants:
// 1. Jobs complete in the order of the calls. Their callbacks run on the loop, in a later iteration.
// 2. A decompression takes no more memory than the size that the caller states, whatever its input is.
// Owned by the program around the node. Called on the loop.

#include <cstddef>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"

namespace quorate::env {

class Compressor {
 public:
  using Done = Callback<Result<Buffer>>;
  /// Keeps a job alive. If the caller drops it, the callback does not run.
  using Job = std::shared_ptr<const Done>;

  virtual ~Compressor() = default;

  /// Compresses the concatenation of `parts`. The result may be larger than the input.
  [[nodiscard]] virtual Job compress(std::vector<Buffer> parts, Done done) = 0;
  /// Fails with ErrorCode::corrupt unless `compressed` expands to exactly `size_bytes`.
  [[nodiscard]] virtual Job decompress(Buffer compressed, std::size_t size_bytes, Done done) = 0;
};

}  // namespace quorate::env
