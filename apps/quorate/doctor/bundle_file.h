#pragma once
// Collects and writes the file of `quorate doctor --bundle`. doctor/bundle.h decides what goes into it. Blocking.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.h"
#include "doctor/bundle.h"

namespace quorate {

inline constexpr std::string_view kBundleToStdout = "-";

/// Adds each member's settings and metrics to its response, which must include its history. Empty if no node has
/// responded.
[[nodiscard]] std::vector<doctor::BundledMember> collect_bundled_members(const ClusterClient& cluster,
                                                                         const std::vector<NodeResponse>& responses);

/// Says on stderr what the bundle lacks.
[[nodiscard]] Status write_bundle(const std::string& path, const std::string& commit,
                                  const doctor::Diagnosis& diagnosis, std::span<const doctor::BundledMember> members);

}  // namespace quorate
