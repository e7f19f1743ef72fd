#pragma once
// The errors of the Auth service and of permission checks. `etcd/api` maps each value to its gRPC code and etcd's error
// text.

#include <cstdint>

namespace quorate::etcd::auth {

/// An AuthError can be cast to a store::Failure, so its values start above that enum's own values.
enum class AuthError : std::uint8_t {
  none = 0,
  // Failures of the Auth service
  root_user_missing = 64,
  root_role_missing,  ///< user root does not have role root
  user_exists,
  user_name_empty,  ///< also used if authentication is enabled and the request has no user
  user_not_found,
  role_exists,
  role_not_found,
  role_name_empty,
  authentication_failed,
  no_password_user,  ///< the user has no password, and must authenticate with a certificate
  permission_not_given,
  role_not_granted,
  permission_not_granted,
  not_enabled,
  invalid_management,  ///< the change would lock out all users, or the key range is invalid
  malformed,
  members_too_old,  ///< the cluster version does not allow the command yet
  password_too_long,
  // Failures of requests to the store
  permission_denied,
  old_revision,  ///< users or roles have changed since the client was authenticated
  invalid_token,
};

}  // namespace quorate::etcd::auth
