#pragma once
// The releases that introduced the supported format versions (version.h). Operators name versions by these.

#include <string>
#include <string_view>

#include "base/result.h"
#include "base/version.h"

namespace quorate {

/// The release before kOldestRelease, at which that one can hold a cluster.
inline constexpr const char* kLastUnsupportedRelease = "0.7";

/// Such as "0.8". Empty if no supported release has this version.
[[nodiscard]] std::string release_of(Version version);

/// Parses a release such as "0.8" or "0.8.1". The error's text lists the valid ones, as in "one of the releases ...".
[[nodiscard]] Result<Version> version_of_release(std::string_view release);

/// Why a member must not run beside `member`, which runs kOldestRelease in a cluster that is still below
/// kOldestVersion.
[[nodiscard]] std::string describe_unsupported_hold(std::string_view member);
[[nodiscard]] std::string advice_for_unsupported_hold();

}  // namespace quorate
