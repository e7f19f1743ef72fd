#include "etcd/auth/auth_state.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd::auth {
namespace {

ChangedRecord record_of(ByteView name, const User& user) {
  return {ChangedRecord::Kind::user, std::string(name), encode_user(name, user)};
}

ChangedRecord record_of(ByteView name, const Role& role) {
  return {ChangedRecord::Kind::role, std::string(name), encode_role(name, role)};
}

bool is_valid_range(const Permission& permission) {
  const ByteView end = permission.range_end;
  return !permission.key.empty() && (end.empty() || end == kOpenEnd || permission.key < end);
}

}  // namespace

const User* AuthState::find_user(ByteView name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second.user;
}

// ---- commands ---------------------------------------------------------------------------------------------------

AuthError AuthState::apply(Operation operation, const Request& request, std::vector<ChangedRecord>& changed) {
  if (operation == Operation::enable) {
    const bool was_enabled = status_.is_enabled;
    const AuthError auth_error = enable();
    if (status_.is_enabled != was_enabled) {
      changed.push_back({.value = encode_status(status_)});
    }
    return auth_error;
  }
  const std::size_t before = changed.size();
  AuthError auth_error = AuthError::none;
  switch (operation) {
    case Operation::disable:
      if (std::exchange(status_.is_enabled, false)) {
        ++status_.revision;
        changed.push_back({.value = encode_status(status_)});
      }
      return AuthError::none;
    case Operation::user_add: auth_error = add_user(request, changed); break;
    case Operation::user_delete: auth_error = delete_user(request, changed); break;
    case Operation::user_change_password: auth_error = change_password(request, changed); break;
    case Operation::user_grant_role: auth_error = grant_role(request, changed); break;
    case Operation::user_revoke_role: auth_error = revoke_role(request, changed); break;
    case Operation::role_add: auth_error = add_role(request, changed); break;
    case Operation::role_delete: auth_error = delete_role(request, changed); break;
    case Operation::role_grant_permission: auth_error = grant_permission(request, changed); break;
    case Operation::role_revoke_permission: auth_error = revoke_permission(request, changed); break;
    default: return AuthError::malformed;
  }
  if (changed.size() > before) {
    ++status_.revision;
    changed.push_back({.value = encode_status(status_)});
  }
  return auth_error;
}

AuthError AuthState::enable() {
  const User* root = find_user(kRoot);
  if (status_.is_enabled) {
    return AuthError::none;
  }
  if (root == nullptr) {
    return AuthError::root_user_missing;
  }
  if (!root->has_role(kRoot)) {
    return AuthError::root_role_missing;
  }
  status_.is_enabled = true;
  return AuthError::none;
}

AuthError AuthState::add_user(const Request& request, std::vector<ChangedRecord>& changed) {
  if (request.name.empty()) {
    return AuthError::user_name_empty;
  }
  const auto [at, is_new] = users_.try_emplace(request.name);
  if (!is_new) {
    return AuthError::user_exists;
  }
  User& user = at->second.user;
  user.no_password = request.no_password;
  user.password = request.no_password ? std::string() : request.password;
  changed.push_back(record_of(request.name, user));
  return AuthError::none;
}

AuthError AuthState::delete_user(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot) {
    return AuthError::invalid_management;
  }
  if (users_.erase(request.name) == 0) {
    return AuthError::user_not_found;
  }
  changed.push_back({ChangedRecord::Kind::user, request.name, std::nullopt});
  return AuthError::none;
}

AuthError AuthState::change_password(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return AuthError::user_not_found;
  }
  User& user = found->second.user;
  user.password = user.no_password ? std::string() : request.password;
  changed.push_back(record_of(request.name, user));
  return AuthError::none;
}

AuthError AuthState::grant_role(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return AuthError::user_not_found;
  }
  if (request.role != kRoot && !roles_.contains(request.role)) {
    return AuthError::role_not_found;
  }
  User& user = found->second.user;
  if (!user.has_role(request.role)) {
    user.roles.insert(std::ranges::upper_bound(user.roles, request.role), request.role);
    changed.push_back(record_of(request.name, user));
  }
  return AuthError::none;
}

AuthError AuthState::revoke_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot && request.role == kRoot) {
    return AuthError::invalid_management;
  }
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return AuthError::user_not_found;
  }
  if (std::erase(found->second.user.roles, request.role) == 0) {
    return AuthError::role_not_granted;
  }
  changed.push_back(record_of(request.name, found->second.user));
  return AuthError::none;
}

AuthError AuthState::add_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (request.name.empty()) {
    return AuthError::role_name_empty;
  }
  const auto [at, is_new] = roles_.try_emplace(request.name);
  if (!is_new) {
    return AuthError::role_exists;
  }
  changed.push_back(record_of(request.name, at->second));
  return AuthError::none;
}

AuthError AuthState::delete_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot) {
    return AuthError::invalid_management;
  }
  if (roles_.erase(request.name) == 0) {
    return AuthError::role_not_found;
  }
  changed.push_back({ChangedRecord::Kind::role, request.name, std::nullopt});
  for (auto& [name, entry] : users_) {
    if (std::erase(entry.user.roles, request.name) > 0) {
      changed.push_back(record_of(name, entry.user));
    }
  }
  return AuthError::none;
}

AuthError AuthState::grant_permission(const Request& request, std::vector<ChangedRecord>& changed) {
  if (!request.has_permission) {
    return AuthError::permission_not_given;
  }
  if (!is_valid_range(request.permission)) {
    return AuthError::invalid_management;
  }
  const auto found = roles_.find(request.name);
  if (found == roles_.end()) {
    return AuthError::role_not_found;
  }
  std::vector<Permission>& permissions = found->second.permissions;
  const auto same = std::ranges::find_if(permissions, [&](const Permission& one) {
    return one.key == request.permission.key && one.range_end == request.permission.range_end;
  });
  if (same != permissions.end()) {
    same->type = request.permission.type;
  } else {
    permissions.insert(std::ranges::upper_bound(permissions, request.permission.key, {}, &Permission::key),
                       request.permission);
  }
  changed.push_back(record_of(request.name, found->second));
  return AuthError::none;
}

AuthError AuthState::revoke_permission(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = roles_.find(request.name);
  if (found == roles_.end()) {
    return AuthError::role_not_found;
  }
  const auto is_same = [&](const Permission& one) {
    return one.key == request.permission.key && one.range_end == request.permission.range_end;
  };
  if (std::erase_if(found->second.permissions, is_same) == 0) {
    return AuthError::permission_not_granted;
  }
  changed.push_back(record_of(request.name, found->second));
  return AuthError::none;
}

// ---- reads ------------------------------------------------------------------------------------------------------

AuthError AuthState::read(Operation operation, const Request& request, Buffer& body) const {
  const auto names_of = [](const auto& map) {
    std::vector<std::string> names;
    for (const auto& [name, value] : map) {
      names.push_back(name);
    }
    return names_reply(names);
  };
  switch (operation) {
    case Operation::status: body = status_reply(status_.is_enabled, status_.revision); return AuthError::none;
    case Operation::user_list: body = names_of(users_); return AuthError::none;
    case Operation::role_list: body = names_of(roles_); return AuthError::none;
    case Operation::user_get: {
      const User* user = find_user(request.name);
      if (user == nullptr) {
        return AuthError::user_not_found;
      }
      body = names_reply(user->roles);
      return AuthError::none;
    }
    case Operation::role_get: {
      const auto found = roles_.find(request.name);
      if (found == roles_.end()) {
        return AuthError::role_not_found;
      }
      const Permission everything{.type = Permission::read_write, .range_end = std::string(kOpenEnd)};
      body = permissions_reply(request.name == kRoot ? std::vector{everything} : found->second.permissions);
      return AuthError::none;
    }
    default: return AuthError::malformed;
  }
}

// ---- checks -----------------------------------------------------------------------------------------------------

const AuthState::RangePermissions& AuthState::range_permissions_of(const Entry& entry) const {
  RangePermissions& range_permissions = entry.range_permissions;
  if (range_permissions.revision == status_.revision) {
    return range_permissions;
  }
  range_permissions = RangePermissions{.revision = status_.revision, .is_root = entry.user.has_role(kRoot)};
  for (const std::string& name : entry.user.roles) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) {
      continue;
    }
    for (const Permission& permission : role->second.permissions) {
      if (permission.type == Permission::read || permission.type == Permission::read_write) {
        range_permissions.read.add(permission.key, permission.range_end);
      }
      if (permission.type == Permission::write || permission.type == Permission::read_write) {
        range_permissions.write.add(permission.key, permission.range_end);
      }
    }
  }
  range_permissions.read.merge();
  range_permissions.write.merge();
  return range_permissions;
}

AuthError AuthState::check_range(const Caller& caller, ByteView key, ByteView range_end, Access access) const {
  if (skips_checks(caller)) {
    return AuthError::none;
  }
  if (caller.kind == Caller::Kind::anonymous) {
    return AuthError::user_name_empty;
  }
  if (caller.revision < status_.revision) {
    return AuthError::old_revision;
  }
  const auto found = users_.find(caller.user);
  if (found == users_.end()) {
    return AuthError::permission_denied;
  }
  const RangePermissions& range_permissions = range_permissions_of(found->second);
  const KeyIntervals& granted = access == Access::read ? range_permissions.read : range_permissions.write;
  return range_permissions.is_root || granted.contains(key, range_end) ? AuthError::none : AuthError::permission_denied;
}

std::optional<ByteView> AuthState::first_readable(const Caller& caller, ByteView key) const {
  const AuthError refusal = check_range(caller, key, "", Access::read);
  if (refusal == AuthError::none) {
    return key;
  }
  const auto found = users_.find(caller.user);
  return refusal == AuthError::permission_denied && found != users_.end()
             ? range_permissions_of(found->second).read.first_from(key)
             : std::nullopt;
}

AuthError AuthState::check_root(const Caller& caller) const {
  if (skips_checks(caller)) {
    return AuthError::none;
  }
  if (caller.kind == Caller::Kind::anonymous || caller.user.empty()) {
    return AuthError::user_name_empty;
  }
  const User* user = find_user(caller.user);
  if (user == nullptr) {
    return AuthError::user_not_found;
  }
  return user->has_role(kRoot) ? AuthError::none : AuthError::permission_denied;
}

AuthError AuthState::check_backup(const Caller& caller) const {
  return has_backup_role(caller) ? AuthError::none : check_root(caller);
}

bool AuthState::has_backup_role(const Caller& caller) const {
  const User* user = status_.is_enabled && caller.kind == Caller::Kind::user ? find_user(caller.user) : nullptr;
  return user != nullptr && user->has_role(kBackupRole);
}

AuthError AuthState::check_user(const Caller& caller) const {
  if (skips_checks(caller)) {
    return AuthError::none;
  }
  if (caller.kind == Caller::Kind::anonymous) {
    return AuthError::user_name_empty;
  }
  return find_user(caller.user) == nullptr ? AuthError::permission_denied : AuthError::none;
}

AuthError AuthState::check_operation(const Caller& caller, Operation operation, const Request& request) const {
  if (operation == Operation::status) {
    return AuthError::none;
  }
  if (operation == Operation::authenticate) {
    // A node sends this request on behalf of a client that has no token yet. The node verified the client's password at
    // auth revision `caller.revision`.
    if (caller.kind != Caller::Kind::node) {
      return AuthError::permission_denied;
    }
    if (!status_.is_enabled) {
      return AuthError::not_enabled;
    }
    if (caller.revision != status_.revision) {
      return AuthError::old_revision;
    }
    if (find_user(request.name) == nullptr) {
      return AuthError::authentication_failed;
    }
    return AuthError::none;
  }
  const AuthError auth_error = check_root(caller);
  if (auth_error == AuthError::none || caller.kind == Caller::Kind::anonymous) {
    return auth_error;
  }
  const User* user = find_user(caller.user);
  const bool is_own = user != nullptr && ((operation == Operation::user_get && request.name == caller.user) ||
                                          (operation == Operation::role_get && user->has_role(request.name)));
  return is_own ? AuthError::none : auth_error;
}

// ---- records ----------------------------------------------------------------------------------------------------

bool AuthState::restore(ChangedRecord::Kind kind, ByteView name, ByteView value) {
  if (kind == ChangedRecord::Kind::user) {
    std::optional<User> user = read_user(value);
    if (user) {
      users_[std::string(name)].user = std::move(*user);
    }
    return user.has_value() && !name.empty();
  }
  if (kind == ChangedRecord::Kind::role) {
    std::optional<Role> role = read_role(value);
    if (role) {
      roles_[std::string(name)] = std::move(*role);
    }
    return role.has_value() && !name.empty();
  }
  const std::optional<AuthStatus> status = read_status(value);
  status_ = status.value_or(AuthStatus());
  return status.has_value() && name.empty();
}

void AuthState::hash_into(Hasher& hasher) const {
  hasher.add(encode_status(status_).view());
  for (const auto& [name, entry] : users_) {
    hasher.add(encode_user(name, entry.user).view());
  }
  for (const auto& [name, role] : roles_) {
    hasher.add(encode_role(name, role).view());
  }
}

}  // namespace quorate::etcd::auth
