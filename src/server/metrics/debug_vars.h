#pragma once
// The content of /debug/vars: the subset of etcd's process variables that applies to Quorate.

#include <string>

namespace quorate::server {

/// Returns a JSON object with the field names of Go's expvar.
[[nodiscard]] std::string debug_vars();

}  // namespace quorate::server
