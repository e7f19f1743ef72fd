#pragma once
// A node's metrics in the Prometheus text format. The server's metrics code is not reused, because it would make the
// library depend on prometheus-cpp.
//
// Called on the loop.

#include <string>

#include "env/posix/files.h"
#include "library/service/member/member.h"

namespace quorate::library {

[[nodiscard]] std::string metrics_of(const Member& member, const posix::PosixFiles& files);
[[nodiscard]] std::string metrics_of_stopped_node();

}  // namespace quorate::library
