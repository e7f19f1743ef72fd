#include "node/health/resource_findings.h"

#include <string>

#include "base/size_text.h"
#include "base/text.h"
#include "node/health/evaluation.h"

namespace quorate::health {
namespace {

std::string time_text(Duration span) {
  const auto minutes = span / std::chrono::minutes(1);
  if (minutes < 2) {
    return std::to_string(span / std::chrono::seconds(1)) + " s";
  }
  if (minutes < 120) {
    return std::to_string(minutes) + " min";
  }
  if (minutes < 48 * 60) {
    return std::to_string(minutes / 60) + " h";
  }
  return std::to_string(minutes / (24 * 60)) + " days";
}

/// A headline is "<users> fill <space>" or "<users> nearly fill <space>".
struct ResourceWords {
  Resource resource;
  bool is_in_bytes;
  const char* users;
  const char* space;
  const char* impact;
  const char* advice;
};

constexpr ResourceWords kResourceWords[] = {
    {Resource::memory, true, "keys and znodes", "their share of the memory limit",
     "writes that add data get the error of a full quota, unless a majority has more memory; reads and deletions work",
     "delete and compact data, or raise the container's limit or --memory-limit-bytes. A larger quota does not help. "
     "Many connections and watches lower the share"},
    {Resource::inodes, false, "files", "the inodes of the disk",
     "writes that add data are refused, unless a majority has more inodes. With none left, the member cannot restart",
     "find the files of other programs with `du --inodes` and delete them, or enlarge the file system"},
    {Resource::connections, false, "client connections", "their share of the file descriptors",
     "new connections are refused, except for a few short ones; existing connections are not affected",
     "look for a client that does not close its connections, or raise the limit (LimitNOFILE= in the systemd unit, or "
     "`ulimit -n`) and restart the member"},
    {Resource::client_memory, true, "connections and watches", "their share of the client memory",
     "new watches and connections are refused, except for a few short connections",
     "find the clients with `quorate top`, or raise the memory limit, or --max-client-memory-bytes if it is set"}};

Finding resource_finding(const NodeReport& node, const ResourceUsage& usage, const ResourceWords& words) {
  const auto text_of = [&words](std::uint64_t amount) {
    return words.is_in_bytes ? size_text(amount) : std::to_string(amount);
  };
  const std::string users = "member " + node.name + ": " + words.users;
  const std::string fill = std::string(usage.is_full ? " fill " : " nearly fill ") + words.space;
  const std::string amounts = ": " + text_of(usage.used) + " of " + text_of(usage.limit);
  return {.urgency = usage.is_full ? Urgency::now : Urgency::soon,
          .kind = std::string(resource_name(usage.resource)) + (usage.is_full ? "_full" : "_nearly_full"),
          .headline = users + fill + amounts,
          .impact = std::string(usage.is_full ? "" : "at the limit, ") + words.impact,
          .advice = words.advice,
          .resolved_message = users + " no longer" + fill,
          .member = node.self,
          .is_server_advice = usage.resource != Resource::inodes};
}

/// The usual advice is to delete data, but a member that drops entries drops the deletions too.
void advise_on_dropped_entries(const NodeReport& node, Resource resource, Finding& finding) {
  const ResourceUsage* const usage = node.find_resource(resource);
  if (usage == nullptr || !usage->drops_entries) {
    return;
  }
  finding.impact = "the member takes no entries, so it falls behind and deletions do not reach it. It still votes";
  const std::string replace =
      ". Or delete data through the other members, and then replace this member with an empty one";
  if (resource == Resource::memory) {
    finding.advice = "raise the container's limit or --memory-limit-bytes, and restart the member" + replace;
  } else if (resource == Resource::disk) {
    finding.advice = "free disk space or enlarge the disk; the member then catches up by itself" + replace;
  }
}

}  // namespace

Finding full_disk_finding(const std::string& where, const DiskReport& disk) {
  const std::string space = size_text(disk.free_bytes) + " of " + size_text(disk.total_bytes) + " free";
  const std::string advice = "delete and compact data, free disk space, or move the data directory to a larger disk";
  if (disk.is_below_reserve) {
    return {
        .urgency = Urgency::now,
        .kind = "disk_full",
        .headline = where + ": the disk is full: " + space + ", and the reserve is " + size_text(disk.reserve_bytes),
        .impact = "writes that add data are refused, unless a majority has more space; reads and deletions work",
        .advice = advice + ". Writes resume by themselves",
        .resolved_message = where + ": the disk is above its reserve again"};
  }
  return {.kind = "disk_nearly_full",
          .headline = where + ": the disk is nearly full: " + space +
                      (disk.time_left ? "; at the present rate it is full in " + time_text(*disk.time_left) : ""),
          .impact = "when the disks of a majority are full, writes that add data are refused",
          .advice = advice,
          .resolved_message = where + ": the disk has enough free space again"};
}

void evaluate_resources(const NodeReport& node, std::vector<Finding>& findings) {
  for (const ResourceWords& words : kResourceWords) {
    const ResourceUsage* const usage = node.find_resource(words.resource);
    if (usage != nullptr && usage->is_nearly_full) {
      findings.push_back(resource_finding(node, *usage, words));
      advise_on_dropped_entries(node, words.resource, findings.back());
    }
  }
  if (node.disk.is_nearly_full) {  // its finding also has the reserve and the time left
    findings.push_back(full_disk_finding("member " + node.name, node.disk));
    findings.back().member = node.self;
    advise_on_dropped_entries(node, Resource::disk, findings.back());
  }
}

}  // namespace quorate::health
