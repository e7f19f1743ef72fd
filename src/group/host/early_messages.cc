#include "group/host/early_messages.h"

namespace quorate::group {

void EarlyMessages::keep(Instant now, NodeId from, GroupId group, ByteView bytes) {
  if (bytes.size() > kMaxBytes / 16) {
    return;  // drop it: one large append must not evict all buffered vote requests
  }
  messages_.push_back({.arrived = now, .from = from, .group = group, .bytes = Buffer::copy_of(bytes)});
  bytes_ += bytes.size();
  drop_old(now);
}

std::vector<EarlyMessages::Message> EarlyMessages::take(Instant now, GroupId group) {
  drop_old(now);
  std::vector<Message> taken;
  for (Message& message : messages_) {
    if (message.group == group) {
      taken.push_back(message);
      message.group = GroupId();
    }
  }
  return taken;
}

void EarlyMessages::drop_from(NodeId node) {
  for (Message& message : messages_) {
    if (message.from == node) {
      message.group = GroupId();
    }
  }
}

void EarlyMessages::drop_old(Instant now) {
  const auto must_drop_oldest = [&] {
    return now - messages_.front().arrived > kKeepFor || messages_.size() > kMaxMessages || bytes_ > kMaxBytes;
  };
  while (!messages_.empty() && must_drop_oldest()) {
    bytes_ -= messages_.front().bytes.size();
    messages_.pop_front();
  }
}

}  // namespace quorate::group
