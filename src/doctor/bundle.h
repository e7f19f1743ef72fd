#pragma once
// The support bundle: one JSON document about a cluster, which an operator can attach to a public bug report.
//
// Invariant: it has no key, value, user name or secret. So it copies only what the lists in bundle.cc allow, and a new
// finding, event or metric label stays out until somebody adds it there. A member filters its own settings
// (server/config/settings_report.h). Pure functions.

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "doctor/diagnosis/diagnosis.h"
#include "doctor/membership_view.h"

namespace quorate::doctor {

/// The data of one member, before it is filtered.
struct BundledMember {
  std::uint64_t id = 0;
  std::string name{};
  std::string role{};
  std::optional<v1::NodeDescription> node{};  ///< unset if it has not responded
  std::optional<std::string> settings{};      ///< the response to server::kSettingsCall
  std::optional<std::string> metrics{};       ///< the text of /metrics
};

/// The program that writes the bundle.
struct BundleOrigin {
  std::string release;
  std::string commit;
  std::int64_t unix_ms = 0;
};

/// Each setting, finding, series and event has a line of its own, so that a person can review the document.
[[nodiscard]] std::string make_bundle(const BundleOrigin& origin, const Diagnosis& diagnosis,
                                      std::span<const BundledMember> members);

}  // namespace quorate::doctor
