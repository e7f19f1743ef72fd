#include "etcd/auth/auth_state.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace quorate::auth {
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

Refusal AuthState::execute(Operation operation, const Request& request, std::vector<ChangedRecord>& changed) {
  if (operation == Operation::enable) {
    const bool was_enabled = status_.is_enabled;
    const Refusal refusal = enable();
    if (status_.is_enabled != was_enabled) {
      changed.push_back({.value = encode_status(status_)});
    }
    return refusal;
  }
  const std::size_t before = changed.size();
  Refusal refusal = Refusal::none;
  switch (operation) {
    case Operation::disable:
      if (std::exchange(status_.is_enabled, false)) {
        ++status_.revision;
        changed.push_back({.value = encode_status(status_)});
      }
      return Refusal::none;
    case Operation::user_add: refusal = add_user(request, changed); break;
    case Operation::user_delete: refusal = delete_user(request, changed); break;
    case Operation::user_change_password: refusal = change_password(request, changed); break;
    case Operation::user_grant_role: refusal = grant_role(request, changed); break;
    case Operation::user_revoke_role: refusal = revoke_role(request, changed); break;
    case Operation::role_add: refusal = add_role(request, changed); break;
    case Operation::role_delete: refusal = delete_role(request, changed); break;
    case Operation::role_grant_permission: refusal = grant_permission(request, changed); break;
    case Operation::role_revoke_permission: refusal = revoke_permission(request, changed); break;
    default: return Refusal::malformed;
  }
  if (changed.size() > before) {
    ++status_.revision;
    changed.push_back({.value = encode_status(status_)});
  }
  return refusal;
}

Refusal AuthState::enable() {
  const User* root = find_user(kRoot);
  if (status_.is_enabled) {
    return Refusal::none;
  }
  if (root == nullptr) {
    return Refusal::root_user_missing;
  }
  if (!root->has_role(kRoot)) {
    return Refusal::root_role_missing;
  }
  status_.is_enabled = true;
  return Refusal::none;
}

Refusal AuthState::add_user(const Request& request, std::vector<ChangedRecord>& changed) {
  if (request.name.empty()) {
    return Refusal::user_name_empty;
  }
  const auto [at, is_new] = users_.try_emplace(request.name);
  if (!is_new) {
    return Refusal::user_exists;
  }
  User& user = at->second.user;
  user.no_password = request.no_password;
  user.password = request.no_password ? std::string() : request.password;
  changed.push_back(record_of(request.name, user));
  return Refusal::none;
}

Refusal AuthState::delete_user(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot) {
    return Refusal::invalid_management;
  }
  if (users_.erase(request.name) == 0) {
    return Refusal::user_not_found;
  }
  changed.push_back({ChangedRecord::Kind::user, request.name, std::nullopt});
  return Refusal::none;
}

Refusal AuthState::change_password(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return Refusal::user_not_found;
  }
  User& user = found->second.user;
  user.password = user.no_password ? std::string() : request.password;
  changed.push_back(record_of(request.name, user));
  return Refusal::none;
}

Refusal AuthState::grant_role(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return Refusal::user_not_found;
  }
  if (request.role != kRoot && !roles_.contains(request.role)) {
    return Refusal::role_not_found;
  }
  User& user = found->second.user;
  if (!user.has_role(request.role)) {
    user.roles.insert(std::ranges::upper_bound(user.roles, request.role), request.role);
    changed.push_back(record_of(request.name, user));
  }
  return Refusal::none;
}

Refusal AuthState::revoke_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot && request.role == kRoot) {
    return Refusal::invalid_management;
  }
  const auto found = users_.find(request.name);
  if (found == users_.end()) {
    return Refusal::user_not_found;
  }
  if (std::erase(found->second.user.roles, request.role) == 0) {
    return Refusal::role_not_granted;
  }
  changed.push_back(record_of(request.name, found->second.user));
  return Refusal::none;
}

Refusal AuthState::add_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (request.name.empty()) {
    return Refusal::role_name_empty;
  }
  const auto [at, is_new] = roles_.try_emplace(request.name);
  if (!is_new) {
    return Refusal::role_exists;
  }
  changed.push_back(record_of(request.name, at->second));
  return Refusal::none;
}

Refusal AuthState::delete_role(const Request& request, std::vector<ChangedRecord>& changed) {
  if (status_.is_enabled && request.name == kRoot) {
    return Refusal::invalid_management;
  }
  if (roles_.erase(request.name) == 0) {
    return Refusal::role_not_found;
  }
  changed.push_back({ChangedRecord::Kind::role, request.name, std::nullopt});
  for (auto& [name, entry] : users_) {
    if (std::erase(entry.user.roles, request.name) > 0) {
      changed.push_back(record_of(name, entry.user));
    }
  }
  return Refusal::none;
}

Refusal AuthState::grant_permission(const Request& request, std::vector<ChangedRecord>& changed) {
  if (!request.has_permission) {
    return Refusal::permission_not_given;
  }
  if (!is_valid_range(request.permission)) {
    return Refusal::invalid_management;
  }
  const auto found = roles_.find(request.name);
  if (found == roles_.end()) {
    return Refusal::role_not_found;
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
  return Refusal::none;
}

Refusal AuthState::revoke_permission(const Request& request, std::vector<ChangedRecord>& changed) {
  const auto found = roles_.find(request.name);
  if (found == roles_.end()) {
    return Refusal::role_not_found;
  }
  const auto is_same = [&](const Permission& one) {
    return one.key == request.permission.key && one.range_end == request.permission.range_end;
  };
  if (std::erase_if(found->second.permissions, is_same) == 0) {
    return Refusal::permission_not_granted;
  }
  changed.push_back(record_of(request.name, found->second));
  return Refusal::none;
}

// ---- reads ------------------------------------------------------------------------------------------------------

Refusal AuthState::read(Operation operation, const Request& request, Buffer& body) const {
  const auto names_of = [](const auto& map) {
    std::vector<std::string> names;
    for (const auto& [name, value] : map) {
      names.push_back(name);
    }
    return names_reply(names);
  };
  switch (operation) {
    case Operation::status: body = status_reply(status_.is_enabled, status_.revision); return Refusal::none;
    case Operation::user_list: body = names_of(users_); return Refusal::none;
    case Operation::role_list: body = names_of(roles_); return Refusal::none;
    case Operation::user_get: {
      const User* user = find_user(request.name);
      if (user == nullptr) {
        return Refusal::user_not_found;
      }
      body = names_reply(user->roles);
      return Refusal::none;
    }
    case Operation::role_get: {
      const auto found = roles_.find(request.name);
      if (found == roles_.end()) {
        return Refusal::role_not_found;
      }
      const Permission everything{.type = Permission::read_write, .range_end = std::string(kOpenEnd)};
      body = permissions_reply(request.name == kRoot ? std::vector{everything} : found->second.permissions);
      return Refusal::none;
    }
    default: return Refusal::malformed;
  }
}

// ---- checks -----------------------------------------------------------------------------------------------------

const AuthState::Rights& AuthState::rights_of(const Entry& entry) const {
  Rights& rights = entry.rights;
  if (rights.revision == status_.revision) {
    return rights;
  }
  rights = Rights{.revision = status_.revision, .is_root = entry.user.has_role(kRoot)};
  for (const std::string& name : entry.user.roles) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) {
      continue;
    }
    for (const Permission& permission : role->second.permissions) {
      if (permission.type == Permission::read || permission.type == Permission::read_write) {
        rights.read.add(permission.key, permission.range_end);
      }
      if (permission.type == Permission::write || permission.type == Permission::read_write) {
        rights.write.add(permission.key, permission.range_end);
      }
    }
  }
  rights.read.merge();
  rights.write.merge();
  return rights;
}

Refusal AuthState::check_range(const Caller& caller, ByteView key, ByteView range_end, Access access) const {
  if (is_free_for_all(caller)) {
    return Refusal::none;
  }
  if (caller.kind == Caller::Kind::anonymous) {
    return Refusal::user_name_empty;
  }
  if (caller.revision < status_.revision) {
    return Refusal::old_revision;
  }
  const auto found = users_.find(caller.user);
  if (found == users_.end()) {
    return Refusal::permission_denied;
  }
  const Rights& rights = rights_of(found->second);
  const KeyIntervals& granted = access == Access::read ? rights.read : rights.write;
  return rights.is_root || granted.contains(key, range_end) ? Refusal::none : Refusal::permission_denied;
}

Refusal AuthState::check_root(const Caller& caller) const {
  if (is_free_for_all(caller)) {
    return Refusal::none;
  }
  if (caller.kind == Caller::Kind::anonymous || caller.user.empty()) {
    return Refusal::user_name_empty;
  }
  const User* user = find_user(caller.user);
  if (user == nullptr) {
    return Refusal::user_not_found;
  }
  return user->has_role(kRoot) ? Refusal::none : Refusal::permission_denied;
}

Refusal AuthState::check_user(const Caller& caller) const {
  if (is_free_for_all(caller)) {
    return Refusal::none;
  }
  if (caller.kind == Caller::Kind::anonymous) {
    return Refusal::user_name_empty;
  }
  return find_user(caller.user) == nullptr ? Refusal::permission_denied : Refusal::none;
}

Refusal AuthState::check_operation(const Caller& caller, Operation operation, const Request& request) const {
  if (operation == Operation::status) {
    return Refusal::none;
  }
  if (operation == Operation::authenticate) {
    // A node sends this request for a client that has no token yet. It checked the password at `caller.revision`.
    return caller.kind != Caller::Kind::node     ? Refusal::permission_denied
           : !status_.is_enabled                 ? Refusal::not_enabled
           : caller.revision != status_.revision ? Refusal::old_revision
           : find_user(request.name) == nullptr  ? Refusal::authentication_failed
                                                 : Refusal::none;
  }
  const Refusal refusal = check_root(caller);
  if (refusal == Refusal::none || caller.kind == Caller::Kind::anonymous) {
    return refusal;
  }
  const User* user = find_user(caller.user);
  const bool is_own = user != nullptr && ((operation == Operation::user_get && request.name == caller.user) ||
                                          (operation == Operation::role_get && user->has_role(request.name)));
  return is_own ? Refusal::none : refusal;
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

}  // namespace quorate::auth
