#include "node/startup/damage_report.h"

#include <algorithm>
#include <string>

namespace quorate::node {
namespace {

constexpr std::size_t kPlacesNamed = 8;

std::string lost_words(const consensus::Loss& loss) {
  const std::string end = std::to_string(loss.end.index.value());
  return loss.kind == consensus::Loss::Kind::tail
             ? "the last entries of its log, which went up to index " + end + "; its vote is known"
             : "its acknowledgements and votes; its log went up to index " + end + " or further";
}

}  // namespace

void report_damage(const wal::Recovery& recovery, const Notify& notify) {
  constexpr std::string_view kDamaged = "the write-ahead log is damaged";
  notify({Severity::info,
          "log recovered",
          {{"frames", std::to_string(recovery.frames)}, {"torn_bytes", std::to_string(recovery.torn_bytes)}}});
  if (!recovery.damage.empty() && recovery.damage_is_repaired) {
    notify(
        {Severity::info,
         "damage in the log has already been repaired",
         {{"where", recovery.damage.front()},
          {"means", "nothing is missing; the damaged file is deleted when the log no longer needs the rest of it"}}});
    return;
  }
  const std::size_t named = std::min(recovery.damage.size(), kPlacesNamed);
  for (std::size_t i = 0; i < named; ++i) {
    notify({Severity::error, kDamaged, {{"where", recovery.damage[i]}}});
  }
  if (named < recovery.damage.size()) {
    notify({Severity::error,
            kDamaged,
            {{"where", "and in more places"}, {"places", std::to_string(recovery.damage.size())}}});
  }
}

void report_loss(GroupId group, const consensus::CoreStatus& status, const Notify& notify) {
  if (status.loss.kind == consensus::Loss::Kind::none) {
    return;
  }
  const bool votes = status.loss.kind == consensus::Loss::Kind::tail;
  notify({Severity::error,
          "this member is waiting for log repair from its peers",
          {{"group", std::to_string(group.value())},
           {"lost", lost_words(status.loss)},
           {"until_then", votes ? "it does not lead" : "it does not vote, lead or count toward the quorum"},
           {"do", status.leader.is_none()
                      ? "start the other members: a majority (or --phase-1-quorum) of undamaged members repairs this "
                        "one automatically; if fewer are undamaged, copy all data directories and restore a backup"
                      : "no action is needed: the leader is sending the missing entries"}},
          /*is_server_advice=*/status.leader.is_none()});
}

}  // namespace quorate::node
