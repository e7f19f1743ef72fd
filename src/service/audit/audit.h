#pragma once
// The parts that the products' audit records share (docs/internals/design/security.md#the-audit-log).
//
// Pure.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/text.h"
#include "codec/json.h"
#include "codec/sha256.h"

namespace quorate::service {

/// Only a client with permissions can cause an `effect`. Each other kind has its own rate limit, so that a flood of one
/// kind hides no record of another.
enum class AuditKind : std::uint8_t {
  effect,   ///< a change, a write that may still cause one, or an administrator's call
  access,   ///< a login, or another call that was served and changed nothing
  refusal,  ///< a call that was denied or has failed
  failed_login,
};

/// Empty if the audit log is disabled.
using AuditSink = std::function<void(AuditKind kind, const json::Object& record)>;

/// Adds a key or path as the field `name`. If an effect's key is cut, NAME_sha256 tells it from others with its prefix.
inline void add_audited_name(std::string_view name, ByteView value, AuditKind kind, json::Object& to) {
  const std::string shown = json::untrusted(value);
  to.add(name, shown);
  if (const bool is_cut = shown.contains("\\\\..."); is_cut && kind == AuditKind::effect) {
    to.text(std::string(name) + "_sha256", bytes_to_hex(codec::sha256(value)));
  }
}

}  // namespace quorate::service
