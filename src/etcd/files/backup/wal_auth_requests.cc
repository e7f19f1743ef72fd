#include "etcd/files/backup/wal_auth_requests.h"

#include <array>
#include <utility>

#include "codec/base64.h"
#include "codec/proto_fields.h"
#include "etcd/auth/auth_state.h"
#include "etcd/auth/messages.h"

namespace quorate::etcd::backup {
namespace {

using auth::Operation;
using Outcome = AuthConversion::Outcome;

/// A request's string and bytes fields, indexed by field number.
struct Fields {
  std::array<ByteView, 5> bytes;
  bool ok = true;

  explicit Fields(ByteView request) {
    codec::FieldReader fields(request);
    while (fields.next()) {
      if (fields.number() < bytes.size() && fields.is_bytes(fields.number())) {
        bytes[fields.number()] = fields.bytes();
      }
    }
    ok = fields.ok();
  }
  [[nodiscard]] std::string text(std::size_t number) const { return std::string(bytes[number]); }
};

AuthConversion command(Operation operation, const auth::Request& request = {}) {
  const char first = static_cast<char>(operation);
  const Buffer fields = auth::encode_request(request);
  const std::array<ByteView, 2> parts = {ByteView(&first, 1), fields.view()};
  return {Outcome::command, Buffer::concat(parts)};
}

/// Builds a command that sets a password. Since 3.5, etcd logs the base64-encoded hash (`hashed`). Older versions log
/// the plain text (`plain`), which is hashed here.
AuthConversion with_password(Operation operation, auth::Request request, ByteView plain, ByteView hashed, ByteView salt,
                             HashPassword hash) {
  if (!request.no_password && !plain.empty() && hashed.empty()) {
    request.password = hash(std::string(plain), salt);
  } else if (!request.no_password) {
    std::optional<std::string> read = codec::from_base64(hashed);
    if (!read) {
      return {Outcome::no_effect, {}};
    }
    request.password = std::move(*read);
  }
  return command(operation, request);
}

AuthConversion add_user(const Fields& fields, ByteView salt, HashPassword hash) {
  codec::FieldReader options(fields.bytes[3]);
  bool no_password = false;
  while (options.next()) {
    no_password = options.is_varint(1) ? options.boolean() : no_password;
  }
  return with_password(Operation::user_add, {.name = fields.text(1), .no_password = no_password}, fields.bytes[2],
                       fields.bytes[4], salt, hash);
}

/// Converts an AuthRoleGrantPermissionRequest. It is decoded as an authpb.Role, which has the same fields.
AuthConversion grant_permission(const Fields& fields, ByteView request) {
  std::optional<auth::Role> role = auth::read_role(request);
  if (!role) {
    return {Outcome::malformed, {}};
  }
  if (role->permissions.empty()) {
    return {Outcome::no_effect, {}};
  }
  return command(Operation::role_grant_permission,
                 {.name = fields.text(1), .has_permission = true, .permission = std::move(role->permissions.back())});
}

}  // namespace

AuthConversion convert_auth_request(std::uint32_t number, ByteView request, ByteView salt, HashPassword hash) {
  const Fields fields(request);
  if (!fields.ok) {
    return {Outcome::malformed, {}};
  }
  switch (number) {
    case 1000: return command(Operation::enable);
    case 1011: return command(Operation::disable);
    case 1012:  // Authenticate: nothing to import, because tokens do not outlive the process that issued them
    case 1013:  // AuthStatus, and the other reads
    case 1102:
    case 1106:
    case 1107:
    case 1202: return {Outcome::no_effect, {}};
    case 1100: return add_user(fields, salt, hash);
    case 1101: return command(Operation::user_delete, {.name = fields.text(1)});
    case 1103:
      return with_password(Operation::user_change_password, {.name = fields.text(1)}, fields.bytes[2], fields.bytes[3],
                           salt, hash);
    case 1104: return command(Operation::user_grant_role, {.name = fields.text(1), .role = fields.text(2)});
    case 1105: return command(Operation::user_revoke_role, {.name = fields.text(1), .role = fields.text(2)});
    case 1200: return command(Operation::role_add, {.name = fields.text(1)});
    case 1201: return command(Operation::role_delete, {.name = fields.text(1)});
    case 1203: return grant_permission(fields, request);
    case 1204:
      return command(Operation::role_revoke_permission,
                     {.name = fields.text(1),
                      .has_permission = true,
                      .permission = {auth::Permission::read, fields.text(2), fields.text(3)}});
    default: return {Outcome::unknown, {}};
  }
}

}  // namespace quorate::etcd::backup
