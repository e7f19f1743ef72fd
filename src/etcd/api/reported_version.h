#pragma once
// The etcd version that this server reports. Clients use it to decide which features are available, so it must be a
// semantic version whose behaviour is implemented here.

#include <string_view>

namespace quorate::etcd {

inline constexpr std::string_view kServerVersion = "3.7.5";
inline constexpr std::string_view kClusterVersion = "3.7.0";
inline constexpr std::string_view kStorageVersion = "3.7.0";

}  // namespace quorate::etcd
