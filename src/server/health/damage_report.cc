#include "server/health/damage_report.h"

#include <algorithm>

namespace quorate::server {
namespace {

constexpr std::size_t kPlacesNamed = 8;

std::string lost_words(const consensus::Loss& loss) {
  const std::string end = std::to_string(loss.end.index.value());
  return loss.kind == consensus::Loss::Kind::tail
             ? "the last entries of its log, which went up to index " + end + "; its vote is known"
             : "its acknowledgements and votes; its log went up to index " + end + " or further";
}

}  // namespace

void report_damage(const storage::Recovery& recovery, EventLog& log) {
  if (!recovery.damage.empty() && recovery.damage_is_repaired) {
    log.info("damage in the log was repaired before", {{"where", recovery.damage.front()},
                                                       {"means",
                                                        "nothing is missing; the damaged file is deleted when "
                                                        "the log no longer needs the rest of it"}});
    return;
  }
  const std::size_t named = std::min(recovery.damage.size(), kPlacesNamed);
  for (std::size_t i = 0; i < named; ++i) {
    log.error("the write-ahead log is damaged", {{"where", recovery.damage[i]}});
  }
  if (named < recovery.damage.size()) {
    log.error("the write-ahead log is damaged",
              {{"where", "and in more places"}, {"places", std::to_string(recovery.damage.size())}});
  }
}

void report_records_laid_aside(const Error& why, const std::string& aside, EventLog& log) {
  log.error("the record store is damaged", {{"where", why.text},
                                            {"laid_aside_as", aside},
                                            {"do",
                                             "the other members send the data; check the disk, and remove the old "
                                             "record store when this member is repaired"}});
}

void report_comparison(GroupId group, const service::CorruptionCheck::Report& report, const NameOf& name_of,
                       EventLog& log) {
  const std::string revision = std::to_string(report.revision);
  const std::string compared = std::to_string(report.compared) + " of " + std::to_string(report.members);
  if (report.differs.empty()) {
    log.debug("finished peer corruption check", {{"revision", revision}, {"members compared", compared}});
    return;
  }
  std::string members;
  for (const NodeId member : report.differs) {
    const bool is_unclear = member == service::CorruptionCheck::kWholeCluster;
    members += (members.empty() ? "" : ", ") + (is_unclear ? "no majority has equal data" : name_of(member));
  }
  log.error("found different data on members",
            {{"group", std::to_string(group.value())},
             {"revision", revision},
             {"members compared", compared},
             {"differs", members},
             {"next", report.is_alarmed ? "the alarm CORRUPT is raised, and the cluster is read-only: replace the "
                                          "members that differ, then disarm it (etcdctl alarm disarm)"
                                        : "they are compared once more before an alarm is raised"}});
}

void report_loss(GroupId group, const consensus::CoreStatus& status, EventLog& log) {
  const bool votes = status.loss.kind == consensus::Loss::Kind::tail;
  log.error(
      "this member waits for repair by the others",
      {{"group", std::to_string(group.value())},
       {"lost", lost_words(status.loss)},
       {"until_then", votes ? "it does not lead" : "it does not vote, lead or count for a majority"},
       {"do",
        status.leader.is_none()
            ? "start the other members: each sends what it has, and a majority (or --phase-1-quorum) of undamaged "
              "members repairs this one without help; if fewer are undamaged, copy all "
              "data directories and restore a backup"
            : "nothing: the leader is sending what is missing"}});
}

}  // namespace quorate::server
