#include "admin/user_command.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>

#include "admin/reset_password_command.h"
#include "admin/users_file.h"
#include "base/text.h"
#include "cluster/client.h"
#include "cluster/zookeeper_login.h"
#include "etcd/auth/auth_state.h"
#include "etcd/rpc.pb.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {
namespace {

constexpr std::string_view kUsersCommand = "quorate user apply";

/// The keys with this prefix, as `etcdctl role grant-permission --prefix` grants them.
authpb::Permission permission_for(authpb::Permission::Type type, std::string prefix) {
  authpb::Permission permission;
  permission.set_permtype(type);
  permission.set_key(prefix.empty() ? std::string(1, '\0') : prefix);
  while (!prefix.empty() && ++prefix.back() == '\0') {
    prefix.pop_back();
  }
  permission.set_range_end(prefix.empty() ? std::string(1, '\0') : prefix);
  return permission;
}

/// Makes a call of etcd's Auth service. Adding a user or role that exists succeeds, with an empty response.
Result<std::string> call_auth(ClusterClient& cluster, const std::string& method,
                              const google::protobuf::Message& request) {
  Result<std::string> response = cluster.change("/etcdserverpb.Auth/" + method, request);
  return !response && response.error().code == ErrorCode::name_taken ? "" : response;
}

/// Gives the role `name` exactly the permissions of `user`.
Status apply_role(ClusterClient& cluster, const std::string& name, const ListedUser& user) {
  std::vector<authpb::Permission> permissions;
  for (const auto& [prefix, type] : user.permissions) {
    permissions.push_back(permission_for(type, prefix));
  }
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(name);
  QUORATE_TRY(call_auth(cluster, "RoleAdd", role));
  for (const authpb::Permission& permission : permissions) {
    etcdserverpb::AuthRoleGrantPermissionRequest grant;
    grant.set_name(name);
    *grant.mutable_perm() = permission;
    QUORATE_TRY(call_auth(cluster, "RoleGrantPermission", grant));
  }
  const Result<std::string> response = call_auth(cluster, "RoleGet", role);  // both requests have the same encoding
  QUORATE_TRY(response);
  etcdserverpb::AuthRoleGetResponse present;
  if (!present.ParseFromString(*response)) {
    return fail(ErrorCode::io, "the node sent a malformed response");
  }
  if (name == "root") {
    return {};  // its permission for all keys is implicit
  }
  for (const authpb::Permission& old : present.perm()) {
    const auto has_same_keys = [&old](auto& one) {
      return one.key() == old.key() && one.range_end() == old.range_end();
    };
    if (std::ranges::none_of(permissions, has_same_keys)) {
      etcdserverpb::AuthRoleRevokePermissionRequest revoke;
      revoke.set_role(name);
      revoke.set_key(old.key());
      revoke.set_range_end(old.range_end());
      QUORATE_TRY(call_auth(cluster, "RoleRevokePermission", revoke));
    }
  }
  return {};
}

/// Grants or revokes the backup role.
Status apply_backup_role(ClusterClient& cluster, const std::string& name, const ListedUser& user) {
  etcdserverpb::AuthUserGrantRoleRequest change;  // a revocation has the same encoding
  change.set_user(name);
  change.set_role(std::string(etcd::auth::kBackupRole));
  if (user.may_back_up) {
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(change.role());
    QUORATE_TRY(call_auth(cluster, "RoleAdd", role));
    QUORATE_TRY(call_auth(cluster, "UserGrantRole", change));
    return {};
  }
  etcdserverpb::AuthUserGetRequest query;
  query.set_name(name);
  const Result<std::string> response = call_auth(cluster, "UserGet", query);
  QUORATE_TRY(response);
  etcdserverpb::AuthUserGetResponse present;
  if (!present.ParseFromString(*response)) {
    return fail(ErrorCode::io, "the node sent a malformed response");
  }
  if (name != "root" && std::ranges::contains(present.roles(), change.role())) {
    QUORATE_TRY(call_auth(cluster, "UserRevokeRole", change));
  }
  return {};
}

Status apply_users(ClusterClient& cluster, const ListedUsers& users) {
  for (const auto& [name, listed] : users) {
    etcdserverpb::AuthUserAddRequest user;  // also encodes the requests to log in and to change the password
    user.set_name(name);
    user.set_password(listed.password);
    QUORATE_TRY(call_auth(cluster, "UserAdd", user));
    if (!call_auth(cluster, "Authenticate", user)) {  // a change of the password would end the user's logins
      QUORATE_TRY(call_auth(cluster, "UserChangePassword", user));
    }
    QUORATE_TRY(apply_role(cluster, name, listed));
    etcdserverpb::AuthUserGrantRoleRequest grant;
    grant.set_user(name);
    grant.set_role(name);
    QUORATE_TRY(call_auth(cluster, "UserGrantRole", grant));
    QUORATE_TRY(apply_backup_role(cluster, name, listed));
  }
  QUORATE_TRY(call_auth(cluster, "AuthEnable", etcdserverpb::AuthEnableRequest()));
  return {};
}

}  // namespace

int user_command(std::span<const std::string> arguments) {
  std::string path;
  std::string passwords;
  std::string endpoints = default_endpoint();
  int wait_seconds = 0;
  client::Security security;
  CLI::App app("manage etcd users", "quorate user");
  app.require_subcommand(1);
  CLI::App& apply = *app.add_subcommand("apply", "create the etcd users that a file lists, and enable authentication");
  apply
      .add_option("FILE", path,
                  "lines of the form NAME read|write|readwrite [PREFIX], or NAME backup; without a prefix, all keys")
      ->required();
  apply.add_option("--passwords", passwords, "directory with each user's password in a file of that name, and root's")
      ->type_name("DIR")
      ->required();
  add_cluster_flags(apply, endpoints, security);
  add_zookeeper_login_flags(apply, security.operator_login);
  add_seconds_flag(apply, "--wait", wait_seconds, "seconds to retry after an error", 0);
  apply.footer(
      "Each user gets a role of the same name, with exactly the listed permissions. Other users and roles are not "
      "changed. The command logs in as root, unless --user is given.");
  std::string data_dir;
  std::string password_file;
  CLI::App& reset = *app.add_subcommand("reset-root-password", "set root's password through a member's data directory");
  reset.add_option("--data-dir", data_dir, "data directory of any running member")->type_name("DIR")->required();
  reset.add_option("--password-file", password_file, "file with the new password; default: ask at the terminal")
      ->type_name("FILE");
  reset.footer(
      "Run it on the member's machine, as the owner of the data or as the system's root. It needs no login, but the "
      "cluster needs a quorum. The member's audit log records it.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  if (reset) {
    return reset_password_command(data_dir, password_file);
  }
  const Result<ListedUsers> users = read_users(path, passwords);
  if (!users) {
    return print_error(kUsersCommand, users.error().text, 2);
  }
  if (security.login == nullptr) {
    security.login = std::make_shared<client::Login>("root", users->at("root").password);
  }
  ClusterClient cluster(endpoints, security);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(wait_seconds);
  for (std::string printed;; std::this_thread::sleep_for(std::chrono::seconds(1))) {
    const Status applied = apply_users(cluster, *users);
    if (applied) {
      print_line("authentication is enabled; users: " + join(*users, ", ", [](auto& user) { return user.first; }));
      return 0;
    }
    if (std::exchange(printed, applied.error().text) != applied.error().text) {
      print_error(kUsersCommand, printed);
    }
    if (std::chrono::steady_clock::now() >= deadline) {
      return 1;
    }
  }
}

}  // namespace quorate
