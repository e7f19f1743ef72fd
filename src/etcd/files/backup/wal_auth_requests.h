#pragma once
// Converts the Auth requests in etcd's log to commands.
//
// Invariant: no plaintext password leaves this file, except to be hashed. Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace quorate::etcd::backup {

/// Hashes a password with bcrypt. etcd 3.4 writes passwords in plain text to its log, and each member hashes them with
/// a different salt. Here all members must get the same hash, so the salt (16 bytes) comes from the caller.
using HashPassword = std::string (*)(const std::string& password, ByteView salt);

struct AuthConversion {
  enum class Outcome : std::uint8_t { command, no_effect, unknown, malformed };
  Outcome outcome = Outcome::command;
  Buffer request;  ///< the converted request: the payload for a CommandKind::auth command
};

/// Converts one Auth request. `number` is its field number in etcdserverpb.InternalRaftRequest, from 1000 to 1299.
/// `salt` must be unique to the log entry.
[[nodiscard]] AuthConversion convert_auth_request(std::uint32_t number, ByteView request, ByteView salt,
                                                  HashPassword hash);

}  // namespace quorate::etcd::backup
