#pragma once
// Decides which writes the leader rejects while an alarm is active, as in etcd. Pure.
//
//   CORRUPT  all writes, except alarm commands
//   NOSPACE  writes that may grow the store

#include <span>

#include "etcd/store/command.h"
#include "etcd/store/store.h"
#include "etcd/wire/request.h"
#include "service/response.h"

namespace quorate::etcd {

[[nodiscard]] inline service::Outcome check_alarms(std::span<const store::Alarm> alarms, store::CommandKind kind,
                                                   bool may_grow) {
  for (const store::Alarm& alarm : alarms) {
    if (alarm.type == wire::AlarmRequest::corrupt && kind != store::CommandKind::alarm) {
      return service::Outcome::corrupt;
    }
    if (alarm.type == wire::AlarmRequest::no_space && may_grow) {
      return service::Outcome::no_space;
    }
  }
  return service::Outcome::ok;
}

}  // namespace quorate::etcd
