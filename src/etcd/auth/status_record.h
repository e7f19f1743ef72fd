#pragma once
// Decodes the record that holds the authentication status. An error says why the record is unreadable.
//
// Layout: a flag (1 byte) that is 1 if authentication is enabled; the revision (8 bytes); the fields that later
// versions added (codec/added_fields.h). Pure.

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/auth/auth_state.h"

namespace quorate::etcd::auth {

/// Decodes the stored auth status. Unlike read_status(), it says why it failed: the text of ErrorCode::newer_format
/// names the unknown critical field.
[[nodiscard]] Result<AuthStatus> decode_status(ByteView value);

}  // namespace quorate::etcd::auth
