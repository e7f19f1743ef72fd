#pragma once
// The active alarms, such as NOSPACE. etcd/service/storage_quota.h decides what they forbid. Owned by the store.

#include <set>
#include <utility>
#include <vector>

#include "etcd/store/apply_task.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/records/write_buffer.h"

namespace quorate::etcd::store {

class Alarms {
 public:
  explicit Alarms(WriteBuffer& write_buffer) : write_buffer_(write_buffer) {}
  void adopt(LoadedState& loaded) { alarms_ = std::move(loaded.alarms); }
  [[nodiscard]] std::vector<Alarm> all() const { return {alarms_.begin(), alarms_.end()}; }

  void apply(ApplyTask& task) {
    wire::AlarmRequest request;
    if (!wire::read_request(task.command.request, request)) {
      task.reply.failure = Failure::malformed;
      return;
    }
    const Alarm alarm{request.member, request.alarm};
    const Buffer key = write_buffer_.keys().alarm(alarm.member, alarm.type);
    bool has_reply = false;
    if (request.action == wire::AlarmRequest::activate && alarm.type != wire::AlarmRequest::none) {
      has_reply = true;
      if (alarms_.insert(alarm).second) {
        write_buffer_.put(task.id.index, key, Buffer::copy_of(ByteView("\1", 1)));
      }
    } else if (request.action == wire::AlarmRequest::deactivate && alarms_.erase(alarm) > 0) {
      has_reply = true;
      write_buffer_.erase(task.id.index, key);
    }
    if (task.wants_reply && has_reply) {
      const wire::AlarmMember member{alarm.member, alarm.type};
      task.reply.body = wire::encode_alarm_reply({&member, 1});
    }
  }

  void hash_into(Hasher& hasher) const {
    for (const Alarm& alarm : alarms_) {
      hasher.add(alarm.member);
      hasher.add(static_cast<std::uint64_t>(alarm.type));
    }
  }

 private:
  WriteBuffer& write_buffer_;
  std::set<Alarm> alarms_;
};

}  // namespace quorate::etcd::store
