#pragma once
// Builds request bodies (the bytes after the RequestHeader) for the simulator's ZooKeeper clients.
//
// Pure functions.

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "zookeeper/tree/protocol.h"

namespace quorate::sim {

inline constexpr std::int32_t kPersistent = 0;
inline constexpr std::int32_t kEphemeral = 1;
inline constexpr std::int32_t kEphemeralSequential = 3;

/// Builds a body that consists of a path. Pass `watch` only for reads that have a watch flag.
[[nodiscard]] std::string path_body(std::string_view path, std::optional<bool> watch = std::nullopt);
[[nodiscard]] std::string create_body(std::string_view path, std::int32_t mode, std::string_view data = "0",
                                      const zookeeper::tree::Identity& owner = {"world", "anyone"});
[[nodiscard]] std::string create_ttl_body(std::string_view path, std::chrono::milliseconds ttl);
[[nodiscard]] std::string set_body(std::string_view path, std::string_view data, std::int32_t version);
[[nodiscard]] std::string delete_body(std::string_view path);
/// The body of a multi with these operations and their bodies.
[[nodiscard]] std::string multi_body(std::span<const std::pair<zookeeper::tree::Operation, std::string>> parts);

}  // namespace quorate::sim
