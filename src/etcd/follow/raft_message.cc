#include "etcd/follow/raft_message.h"

#include "codec/field_list.h"

namespace quorate::etcd::follow {
namespace {

constexpr auto kEntryFields = [](auto& field, auto& entry) {
  field.in_order(entry.changes_members, entry.term, entry.index, entry.data);
};
constexpr auto kMessageFields = [](auto& field, auto& message) {
  field.in_order(message.type, message.to, message.from, message.term);
  field(6, message.index);
  field(7, message.entries, kEntryFields);
  field(8, message.commit);
  field(10, message.is_rejection);
  field(11, message.reject_hint);
  field.if_set(12, message.context);
};

}  // namespace

std::string encode_raft_message(const RaftMessage& message) { return codec::encode_message(message, kMessageFields); }

std::optional<RaftMessage> decode_raft_message(ByteView bytes) {
  std::optional<RaftMessage> message = codec::decode_message<RaftMessage>(bytes, kMessageFields);
  for (std::size_t i = 0; message && i < message->entries.size(); ++i) {
    if (message->entries[i].index != message->index + i + 1) {
      return std::nullopt;
    }
  }
  return message;
}

std::string encode_entry(const EtcdEntry& entry) { return codec::encode_message(entry, kEntryFields); }

std::optional<EtcdEntry> decode_entry(ByteView bytes) { return codec::decode_message<EtcdEntry>(bytes, kEntryFields); }

}  // namespace quorate::etcd::follow
