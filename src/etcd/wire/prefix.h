#pragma once
// A prefix as a range of etcd's API. A pure function.

#include <string>
#include <utility>

#include "base/prefix.h"

namespace quorate::etcd::wire {

/// The `range_end` that selects the keys with this prefix. A single zero byte stands for the end of the key space.
[[nodiscard]] inline std::string end_of_prefix(std::string prefix) {
  const std::string end = first_key_after(std::move(prefix));
  return end.empty() ? std::string(1, '\0') : end;
}

}  // namespace quorate::etcd::wire
