#pragma once
// Decodes the record that holds the authentication status. An error says why the record is unreadable.
//
// Layout: 1 byte, 1 if authentication is on; the revision (8 bytes); the fields that later versions added
// (codec/added_fields.h). Pure.

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/auth/auth_state.h"

namespace quorate::etcd::auth {

/// As read_status(). ErrorCode::newer_format: the text names the critical field that this program does not know.
[[nodiscard]] Result<AuthStatus> decode_status(ByteView value);

}  // namespace quorate::etcd::auth
