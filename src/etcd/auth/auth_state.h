#pragma once
// Users, roles and permissions, and the permission checks for requests. The rules are etcd's.
//
// Invariants:
//   1. The same commands in the same order give the same state and results on every node.
//   2. While authentication is enabled, the user root exists and has the role root.
//   3. The auth revision increases with each change. A request that was authenticated at an earlier revision is
//      rejected, and the client authenticates again. So no request runs with permissions that were already revoked.
// Owned by the store. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "etcd/auth/auth_error.h"
#include "etcd/auth/caller.h"
#include "etcd/auth/key_intervals.h"
#include "etcd/auth/messages.h"

namespace quorate::etcd::auth {

inline constexpr ByteView kRoot = "root";  ///< the name of both the root user and the root role
/// Its users may take backups of all services. The prefix keeps a role of an existing cluster from gaining that right.
inline constexpr ByteView kBackupRole = "quorate-backup";

/// The operations of the Auth service. Values up to `authenticate` are replicated commands; the rest are reads.
enum class Operation : std::uint8_t {
  enable = 1,
  disable = 2,
  user_add = 3,
  user_delete = 4,
  user_change_password = 5,
  user_grant_role = 6,
  user_revoke_role = 7,
  role_add = 8,
  role_delete = 9,
  role_grant_permission = 10,
  role_revoke_permission = 11,
  authenticate = 12,  ///< assigns a token to a user whose password was verified; changes no state
  status = 64,
  user_get = 65,
  user_list = 66,
  role_get = 67,
  role_list = 68,
};
[[nodiscard]] constexpr bool is_command(Operation operation) {
  return operation >= Operation::enable && operation <= Operation::authenticate;
}

/// A record that a command has changed.
struct ChangedRecord {
  enum class Kind : std::uint8_t { status, user, role };
  Kind kind = Kind::status;
  std::string name;             ///< the user's or role's name
  std::optional<Buffer> value;  ///< nullopt if the record was removed
};

/// The content of the `status` record: whether authentication is enabled, and the auth revision.
struct AuthStatus {
  bool is_enabled = false;
  std::uint64_t revision = 1;
};
[[nodiscard]] Buffer encode_status(const AuthStatus& status);
/// Returns nullopt if the value is malformed or has a critical field from a later version.
[[nodiscard]] std::optional<AuthStatus> read_status(ByteView value);

enum class Access : std::uint8_t { read, write };

class AuthState {
 public:
  [[nodiscard]] bool is_enabled() const { return status_.is_enabled; }
  [[nodiscard]] std::uint64_t revision() const { return status_.revision; }
  /// Null if there is no such user.
  [[nodiscard]] const User* find_user(ByteView name) const;

  /// Applies a command other than `authenticate`. If it succeeds, the changed records are appended to `changed`.
  [[nodiscard]] AuthError apply(Operation operation, const Request& request, std::vector<ChangedRecord>& changed);
  /// Serves a read-only operation.
  [[nodiscard]] AuthError read(Operation operation, const Request& request, Buffer& body) const;

  // ---- permission checks. All of them pass while authentication is disabled, or if the caller is a cluster node.
  [[nodiscard]] AuthError check_range(const Caller& caller, ByteView key, ByteView range_end, Access access) const;
  [[nodiscard]] AuthError check_root(const Caller& caller) const;
  /// Accepts root, and the users with kBackupRole.
  [[nodiscard]] AuthError check_backup(const Caller& caller) const;
  /// False while authentication is disabled.
  [[nodiscard]] bool has_backup_role(const Caller& caller) const;
  /// Rejects a caller that is not an existing user.
  [[nodiscard]] AuthError check_user(const Caller& caller) const;
  /// The first key that the caller may read and that is not before `key`, if there is one. Valid until the next change.
  [[nodiscard]] std::optional<ByteView> first_readable(const Caller& caller, ByteView key) const;
  /// Checks the permissions for a request of the Auth service.
  [[nodiscard]] AuthError check_operation(const Caller& caller, Operation operation, const Request& request) const;

  /// Restores one record. Returns false if it is malformed.
  [[nodiscard]] bool restore(ChangedRecord::Kind kind, ByteView name, ByteView value);

  void hash_into(Hasher& hasher) const;

 private:
  /// The keys that a user may read and write. Built at the first check after a change.
  struct RangePermissions {
    std::uint64_t revision = 0;  ///< the auth revision at which this was built; 0: not built yet
    bool is_root = false;
    KeyIntervals read;
    KeyIntervals write;
  };
  struct Entry {
    User user;
    mutable RangePermissions range_permissions;
  };
  using Users = std::map<std::string, Entry, std::less<>>;
  using Roles = std::map<std::string, Role, std::less<>>;

  [[nodiscard]] bool skips_checks(const Caller& caller) const {
    return !status_.is_enabled || caller.kind == Caller::Kind::node;
  }
  [[nodiscard]] const RangePermissions& range_permissions_of(const Entry& entry) const;
  [[nodiscard]] AuthError enable();
  [[nodiscard]] AuthError add_user(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError delete_user(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError change_password(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError grant_role(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError revoke_role(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError add_role(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError delete_role(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError grant_permission(const Request& request, std::vector<ChangedRecord>& changed);
  [[nodiscard]] AuthError revoke_permission(const Request& request, std::vector<ChangedRecord>& changed);

  AuthStatus status_;
  Users users_;
  Roles roles_;
};

}  // namespace quorate::etcd::auth
