#include "doctor/version_hold.h"

#include "base/release.h"

namespace quorate::doctor {
namespace {

std::vector<NodeId> members_with_passed_limit(const ClusterSummary& summary, Version cluster_version) {
  return summary.members_that([cluster_version](const NodeReport& node) {
    return node.max_cluster_version != 0 && node.max_cluster_version < cluster_version;
  });
}

/// The members may be newer than this program, which then does not know their release.
std::string name_of_version(Version version) {
  const std::string release = release_of(version);
  return release.empty() ? "version " + std::to_string(version) : "release " + release;
}

}  // namespace

VersionHold find_version_hold(const ClusterSummary& summary, Version cluster_version) {
  Version lowest = 0;
  for (const NodeReport& node : summary.reports()) {
    const Version limit = node.max_cluster_version;
    const bool holds = limit != 0 && limit >= cluster_version;
    if (holds && (lowest == 0 || limit < lowest)) {
      lowest = limit;
    }
  }
  if (lowest == 0) {
    return {};
  }
  return {lowest,
          summary.members_that([lowest](const NodeReport& node) { return node.max_cluster_version == lowest; })};
}

std::string describe_cluster_version(const ClusterSummary& summary, Version cluster_version) {
  std::string text = "cluster version " + std::to_string(cluster_version);
  if (const std::string release = release_of(cluster_version); !release.empty()) {
    text += " (release " + release + ")";
  }
  if (const VersionHold hold = find_version_hold(summary, cluster_version); !hold.members.empty()) {
    text += ", held at " + name_of_version(hold.limit) + " by " + summary.names_of(hold.members);
  }
  if (const std::vector<NodeId> late = members_with_passed_limit(summary, cluster_version); !late.empty()) {
    text += ", already above the --max-cluster-version of " + summary.names_of(late);
  }
  return text;
}

void evaluate_version_hold(const ClusterSummary& summary, Version cluster_version, std::vector<Finding>& findings) {
  if (const std::vector<NodeId> late = members_with_passed_limit(summary, cluster_version); !late.empty()) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "version_above_limit",
         .headline = "the cluster version has already risen to " + name_of_version(cluster_version) +
                     ", above the --max-cluster-version of " + summary.names_of(late),
         .impact = "no member can be rolled back to an earlier release",
         .advice = "remove the flag; to go back, see docs/operating/upgrades.md#after-the-version-has-risen"});
  }
  const VersionHold hold = find_version_hold(summary, cluster_version);
  const std::vector<NodeId> allowing_more = summary.members_that([&hold](const NodeReport& node) {
    return node.version > hold.limit && (node.max_cluster_version == 0 || node.max_cluster_version > hold.limit);
  });
  if (!hold.members.empty() && hold.limit < kOldestVersion) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "version_hold_unsupported",
         .headline = "the cluster version is still held at an unsupported release by " + summary.names_of(hold.members),
         .impact = "these members cannot be upgraded",
         .advice = "release the hold first: restart them without --max-cluster-version"});
  } else if (!hold.members.empty() && !allowing_more.empty()) {
    findings.push_back(
        {.urgency = Urgency::later,
         .kind = "version_held_by_some",
         .headline = "the cluster version is held at " + name_of_version(hold.limit) + " by " +
                     summary.names_of(hold.members) + ", but not by " + summary.names_of(allowing_more),
         .impact = "if the members that hold it are removed or replaced, it rises, and a rollback becomes impossible",
         .advice = "set the same --max-cluster-version on all members, or on none to finish the upgrade"});
  }
}

}  // namespace quorate::doctor
