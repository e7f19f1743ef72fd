#pragma once
// The replicated state that the library keeps beside the user's state machine. Each state file begins with it.
//
// Invariant: it depends only on the log, like the state machine. Format: docs/internals/formats/library.md.

#include <cstdint>
#include <string>

#include "base/result.h"
#include "library/state/block_file.h"
#include "library/state/sessions.h"

namespace quorate::library {

struct Metadata {
  bool is_on_disk = false;
  std::uint32_t version = 1;  ///< v1::Step::version
  std::uint64_t index = 0;    ///< the number of commands that the state machine has applied: v1::Step::index
  std::uint64_t time_ms = 0;  ///< the highest timestamp in the applied log entries, as Unix time
  Sessions sessions{};
};

[[nodiscard]] std::string encode_metadata(const Metadata& metadata);
[[nodiscard]] Result<Metadata> read_metadata(BlockReader& file);

}  // namespace quorate::library
