#pragma once
// Translates between JSON and the bytes of protobuf messages, in the form of etcd's gateway: names as in the .proto
// files, 64-bit integers as strings, bytes in base64, enumerators by name, no fields with default values.
//
// Pure. Protobuf's own conversion does the work.

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace google::protobuf {
class Descriptor;
}

namespace quorate::etcd::gateway {

/// Converts JSON to an encoded protobuf message, ignoring unknown fields. On failure, returns nullopt and sets `error`.
[[nodiscard]] std::optional<Buffer> message_from_json(const google::protobuf::Descriptor& type, std::string_view json,
                                                      std::string& error);
/// Converts a protobuf message to JSON. Returns nullopt if it cannot be decoded as `type`.
[[nodiscard]] std::optional<std::string> json_from_message(const google::protobuf::Descriptor& type, ByteView message);

}  // namespace quorate::etcd::gateway
