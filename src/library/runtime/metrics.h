#pragma once
// A node's metrics in the Prometheus text format.
//
// Called on the loop.

#include <string>

#include "env/posix/files.h"
#include "library/service/member/member.h"

namespace quorate::library {

[[nodiscard]] std::string metrics_of(const Member& member, const posix::PosixFiles& files);
[[nodiscard]] std::string metrics_of_stopped_node();

}  // namespace quorate::library
