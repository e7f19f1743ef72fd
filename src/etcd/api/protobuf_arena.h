#pragma once
// Helpers for generated protobuf messages, for calls that are too rare to need a hand-written codec.
//
// Each message is allocated in an arena owned by the function that creates it. Include this only in .cc files, because
// the protobuf header is large.

#include <google/protobuf/arena.h>
#include <google/protobuf/message.h>

#include "base/bytes.h"

namespace quorate::etcd {

template <class Message>
[[nodiscard]] Message& make(google::protobuf::Arena& arena) {
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  return *google::protobuf::Arena::Create<Message>(&arena);
#else
  return *google::protobuf::Arena::CreateMessage<Message>(&arena);
#endif
}

[[nodiscard]] inline Buffer encode(const google::protobuf::Message& message) {
  return Buffer::adopt(message.SerializeAsString());
}

/// False if the bytes cannot be decoded.
[[nodiscard]] inline bool parse(google::protobuf::Message& message, ByteView bytes) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace quorate::etcd
