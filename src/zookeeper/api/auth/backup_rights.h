#pragma once
// Decides who may see the whole tree regardless of its ACLs: through a backup, a snapshot file, `quorate top`, or by
// adding a member. These are the operators of service::OperatorRights. The hosting also gives backups, and nothing
// else, to etcd's backup role, which only an operator can grant.
//
// Invariant: this right comes only from what clients cannot change. The tree's content never grants it, because clients
// write it. Owned by the tree's hosting, on the loop. See docs/internals/design/security.md#rights-to-backups.

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/clock.h"
#include "service/operator_call.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

/// The value of --zookeeper-backup-users.
struct BackupUsers {
  bool has_everyone = false;
  std::vector<std::string> login_files{};  ///< each line is NAME:PASSWORD
  std::vector<std::string> etcd_users{};

  /// Returns nullopt unless each item of the list is `file:PATH`, `etcd:NAME` or `everyone`.
  [[nodiscard]] static std::optional<BackupUsers> parse(std::string_view list);
};

class BackupRights {
 public:
  struct Config {
    BackupUsers users{};
    std::vector<tree::Identity> super_users{};
    /// The remote addresses that the owners of the data directory have at a unix socket, without a port.
    std::vector<std::string> owners{};
    std::function<Result<std::string>(const std::string& path)> read_file{};
    /// Takes OperatorCaller::certificates. May be empty.
    std::function<bool(ByteView certificates)> is_of_member{};
  };
  /// Login files are read again after this time, so that a new password needs no restart.
  static constexpr Duration kMaxFileAge = std::chrono::seconds(1);

  BackupRights(Config config, const env::Clock& clock) : config_(std::move(config)), clock_(clock) {}

  /// `login`: NAME:PASSWORD, or empty. Fails with ErrorCode::permission_denied.
  [[nodiscard]] Status check(const service::OperatorCaller& caller, ByteView login);
  /// The first login in the login files, with which this member can join a cluster. Empty if there is none.
  [[nodiscard]] static std::string first_login(const Config& config);

 private:
  [[nodiscard]] bool accepts_login(ByteView login);
  void read_login_files();

  const Config config_;
  const env::Clock& clock_;
  std::optional<Instant> read_at_;
  std::vector<tree::Identity> logins_;  ///< hashes, so that the time of a comparison does not reveal a password
  bool has_unreadable_file_ = false;
};

}  // namespace quorate::zookeeper
