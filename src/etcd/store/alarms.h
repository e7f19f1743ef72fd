#pragma once
// The active alarms, such as NOSPACE. etcd/service/alarm_rules.h decides what they forbid. Owned by the store.

#include <set>
#include <utility>
#include <vector>

#include "etcd/store/image.h"
#include "etcd/store/records/journal.h"
#include "etcd/store/task.h"

namespace quorate::kv {

class Alarms {
 public:
  explicit Alarms(Journal& journal) : journal_(journal) {}
  void adopt(Image& image) { alarms_ = std::move(image.alarms); }
  [[nodiscard]] std::vector<Alarm> all() const { return {alarms_.begin(), alarms_.end()}; }

  void execute(Task& task) {
    codec::AlarmRequest request;
    if (!codec::read_request(task.command.request, request)) {
      task.reply.failure = Failure::malformed;
      return;
    }
    const Alarm alarm{request.member, request.alarm};
    const Buffer key = journal_.keys().alarm(alarm.member, alarm.type);
    bool answered = false;
    if (request.action == codec::AlarmRequest::activate && alarm.type != codec::AlarmRequest::none) {
      answered = true;
      if (alarms_.insert(alarm).second) {
        journal_.put(task.id.index, key, Buffer::copy_of(ByteView("\1", 1)));
      }
    } else if (request.action == codec::AlarmRequest::deactivate && alarms_.erase(alarm) > 0) {
      answered = true;
      journal_.erase(task.id.index, key);
    }
    if (task.wants_reply && answered) {
      const codec::AlarmMember member{alarm.member, alarm.type};
      task.reply.body = codec::encode_alarm_reply({&member, 1});
    }
  }

  void hash_into(Hasher& hasher) const {
    for (const Alarm& alarm : alarms_) {
      hasher.add(alarm.member);
      hasher.add(static_cast<std::uint64_t>(alarm.type));
    }
  }

 private:
  Journal& journal_;
  std::set<Alarm> alarms_;
};

}  // namespace quorate::kv
