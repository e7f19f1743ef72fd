#pragma once
// v1::Node::recover(): runs a member without a network and without state machines, on the calling thread, until it is
// the only member of its cluster (library/service/member/member.h).

#include <string>

#include "base/result.h"
#include "quorate/options.h"

namespace quorate::library {

/// Returns what was kept and lost, as text. Blocks. `options` must be validated, and its directory an absolute path.
[[nodiscard]] Result<std::string> recover_directory(const v1::Options& options);
/// The same on a temporary copy of the directory. So a plan cannot differ from the recovery.
[[nodiscard]] Result<std::string> recover_copy(const v1::Options& options);

}  // namespace quorate::library
