#include "doctor/directory_findings.h"

#include <algorithm>

#include "base/name_list.h"
#include "base/quoting.h"
#include "base/text.h"
#include "node/health/evaluation.h"
#include "node/health/trends.h"
#include "terminal/table.h"

namespace quorate::doctor {
namespace {

using server::StoppedDirectory;

constexpr std::size_t kPlacesShown = 3;

std::string quoted(const StoppedDirectory& directory) { return "'" + directory.path + "'"; }

std::string entry_text(const EntryId& entry) {
  return entry.index.is_none()
             ? "empty"
             : "index " + std::to_string(entry.index.value()) + ", term " + std::to_string(entry.term.value());
}

void check_identity(const StoppedDirectory& directory, std::vector<Finding>& findings) {
  const ErrorCode code = directory.identity_status.error().code;
  const std::string& text = directory.identity_status.error().text;
  if (directory.is_empty) {
    findings.push_back({.urgency = Urgency::later,
                        .kind = "directory_empty",
                        .headline = quoted(directory) + " is empty",
                        .impact = "no member has started with it. If a member had data there, that data is lost",
                        .advice = "check --data-dir, and that its disk is mounted. For a lost disk see "
                                  "docs/operating/membership.md#replacing-a-member"});
  } else if (code == ErrorCode::newer_format) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "newer_version",
                        .headline = text,
                        .impact = "this binary cannot start with it",
                        .advice = "use the version that wrote it, or a newer one"});
  } else if (code == ErrorCode::not_found) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "not_a_data_directory",
                        .headline = quoted(directory) + " is not a Quorate data directory: " + text,
                        .impact = "a node will not find its data there",
                        .advice = "check --data-dir; to import etcd data, use `quorate import etcd`"});
  } else {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "identity_damaged",
                        .headline = text,
                        .impact = "a node will not start with it, because its past votes may be unknown",
                        .advice = "check the disk"});
  }
}

void check_log(const StoppedDirectory& directory, std::vector<Finding>& findings) {
  if (!directory.log) {
    const bool is_missing = directory.log.error().code == ErrorCode::not_found;
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = is_missing ? "log_missing" : "log_unreadable",
         .headline = "the log of " + quoted(directory) + " cannot be used: " + directory.log.error().text,
         .impact = "a node will not start with it; writes that it acknowledged may exist only on other members",
         .advice = is_missing ? "mount the disk with the log. If it is lost, replace the member: "
                                "docs/operating/membership.md#replacing-a-member"
                              : "replace the member, provided that a majority of the others is intact"});
    return;
  }
  if (directory.log_damage.empty()) {
    return;
  }
  std::string places;
  for (std::size_t i = 0; i < std::min(directory.log_damage.size(), kPlacesShown); ++i) {
    places += (i == 0 ? "" : "; ") + directory.log_damage[i];
  }
  findings.push_back({.urgency = Urgency::soon,
                      .kind = "log_damaged",
                      .headline = "the log in " + quoted(directory) + " is damaged in " +
                                  std::to_string(directory.log_damage.size()) +
                                  (directory.log_damage.size() == 1 ? " place: " : " places: ") + places,
                      .impact = "the member recovers the lost entries from its peers when it starts",
                      .advice = "check the disk, and start all members. If most of them are damaged, copy all data "
                                "directories first: docs/operating/failures.md#damaged-log"});
}

void check_files(const StoppedDirectory& directory, std::vector<Finding>& findings) {
  if (!directory.records) {
    findings.push_back(
        {.urgency = Urgency::soon,
         .kind = "records_damaged",
         .headline = "the record store in " + quoted(directory) + " is damaged: " + directory.records.error().text,
         .impact = "at startup, the member quarantines it and fetches the data from its peers",
         .advice = "check the disk, then start the member while a majority of the others is running"});
  }
  if (directory.is_quarantined) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = std::string(health::kQuarantineFinding),
                        .headline = "the member in " + quoted(directory) + " is quarantined",
                        .impact = "it neither serves nor votes. It may have acknowledged writes that the others lack",
                        .advice = "run `quorate member rejoin --data-dir " + shell_word(directory.path) +
                                  "`, which keeps the data: docs/operating/disaster-recovery.md#after-a-fork"});
  }
  if (!directory.old_records.empty()) {
    findings.push_back({.urgency = Urgency::later,
                        .kind = "old_records",
                        .headline = quoted(directory) + " contains a damaged record store from an earlier start: " +
                                    list_of_names(directory.old_records),
                        .impact = "it is unused and only takes up disk space",
                        .advice = "check the disk, and delete the old store once the member is repaired"});
  }
  if (!directory.foreign_files.empty()) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "wrong_owner",
                        .headline = "files in " + quoted(directory) + " are not owned by the directory's owner: " +
                                    list_of_names(directory.foreign_files),
                        .impact = "a node running as the directory's owner cannot open them",
                        .advice = "was the node ever started as another user? Run `chown -R --reference=" +
                                  shell_word(directory.path) + " " + shell_word(directory.path) + "`"});
  }
  if (health::is_nearly_full(directory.space.free_bytes, directory.space.total_bytes)) {
    findings.push_back(health::full_disk_finding(quoted(directory), directory.space));
  }
}

/// Reports differences between two data directories. Directories of the same cluster must have the same identity,
/// except for the member id.
void compare_with(const StoppedDirectory& first, const StoppedDirectory& other, std::vector<Finding>& findings) {
  const posix::DataIdentity& one = first.identity->who;
  const posix::DataIdentity& two = other.identity->who;
  const std::string both = quoted(first) + " and " + quoted(other);
  if (one.effective_cluster() != two.effective_cluster()) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "clusters_differ",
                        .headline = both + " belong to different clusters",
                        .impact = "their members reject each other",
                        .advice =
                            "check --initial-cluster and --initial-cluster-token, or restore all members from the "
                            "same backup"});
  } else if (one.member == two.member) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "same_member",
         .headline = both + " belong to the same member",
         .impact = "one is a copy. If both are started, or the older one, acknowledged writes can be lost",
         .advice = "keep the one with the more recent log, and move the other away"});
  } else if (one.protocol != two.protocol || one.quorum_sizes != two.quorum_sizes) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "protocols_differ",
                        .headline = both + " have different protocols or quorum sizes",
                        .impact = "their members reject each other",
                        .advice = "start all initial members with the same --consensus and quorum sizes"});
  }
}

}  // namespace

std::vector<Finding> examine_directories(const std::vector<StoppedDirectory>& directories) {
  std::vector<Finding> findings;
  for (const StoppedDirectory& directory : directories) {
    if (!directory.identity) {
      check_identity(directory, findings);
    } else {
      check_log(directory, findings);
    }
    check_files(directory, findings);
    for (const StoppedDirectory* other = directories.data(); other != &directory; ++other) {
      if (other->identity && directory.identity) {
        compare_with(*other, directory, findings);
      }
    }
  }
  sort_by_urgency(findings);
  return findings;
}

std::string describe_directories(const std::vector<StoppedDirectory>& directories) {
  std::vector<std::vector<std::string>> rows = {{"DIRECTORY", "MEMBER", "CLUSTER", "PROTOCOL", "LAST LOG ENTRY"}};
  for (const StoppedDirectory& directory : directories) {
    if (directory.identity) {
      const posix::DataIdentity& who = directory.identity->who;
      rows.push_back({directory.path, hex(who.member.value()), hex(who.effective_cluster().value()), who.protocol,
                      directory.log ? entry_text(directory.last_entry) : "unreadable"});
    }
  }
  return rows.size() == 1 ? "" : table_of(std::move(rows));
}

}  // namespace quorate::doctor
