#pragma once
// The table of etcd's methods. Each row has the path, the AuthPolicy, the Audit and the handler of one method.
//
// Invariants:
//   1. A method that is not in the table does not exist for clients.
//   2. No other code special-cases a method by name. It reads a field of the method's row instead.

#include <span>

#include "etcd/api/method_info.h"

namespace quorate::etcd {

[[nodiscard]] std::span<const Method> method_table();

}  // namespace quorate::etcd
