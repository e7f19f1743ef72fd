#pragma once
// The etcd service's findings for its alarms, and the part of its health report that has the advice for quorum loss.

#include <cstdint>
#include <string>

#include "node/health/report.h"

namespace quorate::etcd {

[[nodiscard]] inline health::ServiceReport etcd_health(std::uint64_t revision) {
  return {.name = "etcd",
          .revision = revision,
          .recovery_advice =
              "do not restart the survivors, run `quorate backup create DIR --without-quorum --endpoints ENDPOINT`, "
              "and follow "
              "docs/operating/disaster-recovery.md#quorum-loss"};
}

/// The finding for the alarm NOSPACE or CORRUPT. `member`: the name of the member that raised it.
[[nodiscard]] inline health::Finding etcd_alarm(bool is_no_space, const std::string& member) {
  const std::string alarm = is_no_space ? "alarm NOSPACE" : "alarm CORRUPT";
  return {.urgency = health::Urgency::now,
          .kind = is_no_space ? "alarm_no_space" : "alarm_corrupt",
          .headline = alarm + ", raised by member " + member + ": writes are refused",
          .impact = is_no_space ? "the database of that member has reached --quota-backend-bytes; all members refuse "
                                  "writes, except deletions"
                                : "the members' data is inconsistent; all members refuse writes",
          .advice = is_no_space
                        ? "compact and delete, or raise the quota, then `etcdctl alarm disarm`: "
                          "docs/operating/disk-and-memory.md#space-quota"
                        : "compare the members with `etcdctl endpoint hashkv`, replace the one that differs, then "
                          "`etcdctl alarm disarm`",
          .resolved_message = alarm + " of member " + member + " is cleared"};
}

}  // namespace quorate::etcd
