#pragma once
// v1::Node::recover(): runs a member without a network and without state machines, on the calling thread, until it is
// the only member of its cluster (library/service/member/member.h).

#include "base/result.h"
#include "quorate/options.h"

namespace quorate::library {

/// Blocks. `options` must be validated, and its directory an absolute path.
[[nodiscard]] Status recover_directory(const v1::Options& options);

}  // namespace quorate::library
