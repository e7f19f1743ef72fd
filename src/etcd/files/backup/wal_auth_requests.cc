#include "etcd/files/backup/wal_auth_requests.h"

#include <array>
#include <utility>

#include "codec/base64.h"
#include "codec/proto_fields.h"
#include "etcd/auth/auth_state.h"
#include "etcd/auth/messages.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd::backup {
namespace {

namespace numbers = wire::numbers;
using auth::Operation;
using Outcome = AuthConversion::Outcome;

/// The fields of etcdserverpb.InternalRaftRequest that hold a request of the Auth service.
struct InternalRequest {
  static constexpr std::uint32_t kAuthEnable = 1000, kAuthDisable = 1011, kAuthenticate = 1012, kAuthStatus = 1013,
                                 kUserAdd = 1100, kUserDelete = 1101, kUserGet = 1102, kUserChangePassword = 1103,
                                 kUserGrantRole = 1104, kUserRevokeRole = 1105, kUserList = 1106, kRoleList = 1107,
                                 kRoleAdd = 1200, kRoleDelete = 1201, kRoleGet = 1202, kRoleGrantPermission = 1203,
                                 kRoleRevokePermission = 1204;
};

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
  using Field = numbers::AuthUserAddRequest;
  codec::FieldReader options(fields.bytes[Field::kOptions]);
  bool no_password = false;
  while (options.next()) {
    no_password = options.is_varint(numbers::UserAddOptions::kNoPassword) ? options.boolean() : no_password;
  }
  return with_password(Operation::user_add, {.name = fields.text(Field::kName), .no_password = no_password},
                       fields.bytes[Field::kPassword], fields.bytes[Field::kHashedPassword], salt, hash);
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
  return command(Operation::role_grant_permission, {.name = fields.text(numbers::AuthRoleGrantPermissionRequest::kName),
                                                    .has_permission = true,
                                                    .permission = std::move(role->permissions.back())});
}

}  // namespace

AuthConversion convert_auth_request(std::uint32_t number, ByteView request, ByteView salt, HashPassword hash) {
  const Fields fields(request);
  if (!fields.ok) {
    return {Outcome::malformed, {}};
  }
  switch (number) {
    case InternalRequest::kAuthEnable: return command(Operation::enable);
    case InternalRequest::kAuthDisable: return command(Operation::disable);
    case InternalRequest::kAuthenticate:  // nothing to import, because tokens do not outlive the process that issued
                                          // them
    case InternalRequest::kAuthStatus:
    case InternalRequest::kUserGet:
    case InternalRequest::kUserList:
    case InternalRequest::kRoleList:
    case InternalRequest::kRoleGet: return {Outcome::no_effect, {}};
    case InternalRequest::kUserAdd: return add_user(fields, salt, hash);
    case InternalRequest::kUserDelete:
      return command(Operation::user_delete, {.name = fields.text(numbers::AuthUserDeleteRequest::kName)});
    case InternalRequest::kUserChangePassword:
      return with_password(Operation::user_change_password,
                           {.name = fields.text(numbers::AuthUserChangePasswordRequest::kName)},
                           fields.bytes[numbers::AuthUserChangePasswordRequest::kPassword],
                           fields.bytes[numbers::AuthUserChangePasswordRequest::kHashedPassword], salt, hash);
    case InternalRequest::kUserGrantRole:
      return command(Operation::user_grant_role, {.name = fields.text(numbers::AuthUserGrantRoleRequest::kUser),
                                                  .role = fields.text(numbers::AuthUserGrantRoleRequest::kRole)});
    case InternalRequest::kUserRevokeRole:
      return command(Operation::user_revoke_role, {.name = fields.text(numbers::AuthUserRevokeRoleRequest::kName),
                                                   .role = fields.text(numbers::AuthUserRevokeRoleRequest::kRole)});
    case InternalRequest::kRoleAdd:
      return command(Operation::role_add, {.name = fields.text(numbers::AuthRoleAddRequest::kName)});
    case InternalRequest::kRoleDelete:
      return command(Operation::role_delete, {.name = fields.text(numbers::AuthRoleDeleteRequest::kRole)});
    case InternalRequest::kRoleGrantPermission: return grant_permission(fields, request);
    case InternalRequest::kRoleRevokePermission:
      return command(
          Operation::role_revoke_permission,
          {.name = fields.text(numbers::AuthRoleRevokePermissionRequest::kRole),
           .has_permission = true,
           .permission = {auth::Permission::read, fields.text(numbers::AuthRoleRevokePermissionRequest::kKey),
                          fields.text(numbers::AuthRoleRevokePermissionRequest::kRangeEnd)}});
    default: return {Outcome::unknown, {}};
  }
}

}  // namespace quorate::etcd::backup
