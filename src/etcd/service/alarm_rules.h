#pragma once
// Decides which writes the leader refuses while an alarm is active, as in etcd. Pure.
//
//   CORRUPT  all writes, except changes of the alarms
//   NOSPACE  writes that may grow the store

#include <span>

#include "etcd/store/command.h"
#include "etcd/store/store.h"
#include "etcd/wire/request.h"
#include "service/answer.h"

namespace quorate::service {

[[nodiscard]] inline Outcome check_alarms(std::span<const kv::Alarm> alarms, kv::CommandKind kind, bool may_grow) {
  for (const kv::Alarm& alarm : alarms) {
    if (alarm.type == codec::AlarmRequest::corrupt && kind != kv::CommandKind::alarm) {
      return Outcome::corrupt;
    }
    if (alarm.type == codec::AlarmRequest::no_space && may_grow) {
      return Outcome::no_space;
    }
  }
  return Outcome::ok;
}

}  // namespace quorate::service
