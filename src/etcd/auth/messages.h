#pragma once
// The messages of authpb and of etcd's Auth service that the replicated state reads and writes.
//
// Users and roles are stored as etcd stores them, so snapshots can be exchanged with etcd in both directions. Pure
// functions.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace quorate::etcd::auth {

/// authpb.Permission
struct Permission {
  enum Type : std::int32_t { read = 0, write = 1, read_write = 2 };
  std::int32_t type = read;
  std::string key;
  std::string range_end;

  friend bool operator==(const Permission&, const Permission&) = default;
};

/// authpb.User, without its name
struct User {
  std::string password;  ///< a bcrypt hash; if empty, no password matches
  std::vector<std::string> roles;
  bool no_password = false;  ///< the user authenticates with a certificate

  [[nodiscard]] bool has_role(ByteView role) const;
};

/// authpb.Role, without its name
struct Role {
  std::vector<Permission> permissions;  ///< sorted by key
};

[[nodiscard]] Buffer encode_user(ByteView name, const User& user);
[[nodiscard]] Buffer encode_role(ByteView name, const Role& role);
// Decode a stored user or role. Both return nullopt if the value is malformed.
[[nodiscard]] std::optional<User> read_user(ByteView value);
[[nodiscard]] std::optional<Role> read_role(ByteView value);

/// The union of the fields of all Auth service requests. Each request uses only some of them.
struct Request {
  std::string name;  ///< the user's or role's name
  std::string role;  ///< the role in UserGrantRole and UserRevokeRole
  bool no_password = false;
  std::string password;  ///< a bcrypt hash
  bool has_permission = false;
  Permission permission;  ///< RoleRevokePermission uses its key and range_end too
  std::string token;      ///< for Authenticate: the random prefix of the new token
};
/// Encodes a request for replication. The format differs from etcd's: passwords are hashed, and all requests have the
/// same fields.
[[nodiscard]] Buffer encode_request(const Request& request);
[[nodiscard]] std::optional<Request> read_request(ByteView bytes);

// These functions encode responses without their headers.
// Encodes an AuthStatusResponse.
[[nodiscard]] Buffer status_reply(bool is_enabled, std::uint64_t revision);
/// Encodes an AuthUserGetResponse, AuthUserListResponse or AuthRoleListResponse, which all have the same layout.
[[nodiscard]] Buffer names_reply(const std::vector<std::string>& names);
/// Encodes an AuthRoleGetResponse.
[[nodiscard]] Buffer permissions_reply(const std::vector<Permission>& permissions);
/// Encodes an AuthenticateResponse.
[[nodiscard]] Buffer token_reply(ByteView token);

}  // namespace quorate::etcd::auth
