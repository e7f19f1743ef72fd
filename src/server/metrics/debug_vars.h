#pragma once
// The text of /debug/vars: what etcd shows of its process there, as far as it exists here.

#include <string>

namespace quorate::server {

/// A JSON object. Its names are those of Go's expvar.
[[nodiscard]] std::string debug_vars();

}  // namespace quorate::server
