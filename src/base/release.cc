#include "base/release.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace quorate {
namespace {

struct NamedRelease {
  std::string_view name;
  Version version = 0;
};

constexpr std::array kReleases{NamedRelease{kOldestRelease, kOldestVersion}};
static_assert(kReleases.back().version == kNewestVersion, "name the release that will have the new version");

/// Patch releases never change a format.
std::string_view without_patch(std::string_view release) {
  const std::size_t last_dot = release.rfind('.');
  const bool has_patch = std::ranges::count(release, '.') == 2 && parse_number(release.substr(last_dot + 1));
  return has_patch ? release.substr(0, last_dot) : release;
}

}  // namespace

std::string release_of(Version version) {
  const auto found = std::ranges::find(kReleases, version, &NamedRelease::version);
  return found == kReleases.end() ? "" : std::string(found->name);
}

Result<Version> version_of_release(std::string_view release) {
  const auto found = std::ranges::find(kReleases, without_patch(release), &NamedRelease::name);
  // A later release is refused too. It may be a typo, and a limit that holds nothing lets the version rise for good.
  if (found == kReleases.end()) {
    std::string expected = "one of the releases " + join(kReleases, ", ", &NamedRelease::name);
    if (without_patch(release) == kLastUnsupportedRelease) {
      expected += std::string(". If the cluster is still held at ") + kLastUnsupportedRelease + ", " +
                  advice_for_unsupported_hold();
    }
    return fail(ErrorCode::invalid, std::move(expected));
  }
  return found->version;
}

std::string describe_unsupported_hold(std::string_view member) {
  return "member " + std::string(member) + " runs Quorate " + kOldestRelease + ", and the cluster is still held at " +
         kLastUnsupportedRelease;
}

std::string advice_for_unsupported_hold() {
  return std::string("release that hold first: run all members with Quorate ") + kOldestRelease +
         " and without --max-cluster-version, until the cluster version is " + std::to_string(kOldestVersion) +
         "; see docs/operating/upgrades.md#a-cluster-that-is-held-at-07";
}

}  // namespace quorate
