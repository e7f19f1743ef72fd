#include "zookeeper/api/auth/backup_rights.h"

#include <algorithm>

#include "base/text.h"
#include "env/address.h"
#include "zookeeper/api/auth/credentials.h"

namespace quorate::zookeeper {
namespace {

/// The part of "A:B" after the first colon; empty if there is none.
std::string_view after_colon(std::string_view text) {
  return text.contains(':') ? text.substr(text.find(':') + 1) : "";
}

std::vector<std::string_view> logins_in(std::string_view file) {
  std::vector<std::string_view> logins;
  for (const std::string_view line : split(file, '\n')) {
    // A script that has failed to generate a password must not open the tree.
    const std::string_view login = trim(line, "\r");
    if (!after_colon(login).empty() && !login.starts_with('#')) {
      logins.push_back(login);
    }
  }
  return logins;
}

}  // namespace

std::optional<BackupUsers> BackupUsers::parse(std::string_view list) {
  BackupUsers users;
  for (const std::string_view item : split_items(list)) {
    const std::string_view name = after_colon(item);
    if (item == "everyone") {
      users.has_everyone = true;
    } else if (item.starts_with("file:") && !name.empty()) {
      users.login_files.emplace_back(name);
    } else if (item.starts_with("etcd:") && !name.empty()) {
      users.etcd_users.emplace_back(name);
    } else {
      return std::nullopt;
    }
  }
  return users;
}

Status BackupRights::check(const service::OperatorCaller& caller, ByteView login) {
  const bool is_named = config_.users.has_everyone || std::ranges::count(config_.users.etcd_users, caller.user) != 0;
  const bool is_owner = std::ranges::count(config_.owners, env::host_of(caller.remote)) != 0;
  if (is_named || is_owner || accepts_login(login) || accepts_login(caller.login) ||
      (config_.is_of_member && config_.is_of_member(caller.certificates))) {
    return {};
  }
  return fail(
      ErrorCode::permission_denied,
      "permission denied: in a cluster with a ZooKeeper tree, this is open only to ZooKeeper's superuser, to the "
      "members' --zookeeper-backup-users, to the data directory's owner at a member's unix socket, and to a "
      "member's peer certificate",
      has_unreadable_file_ ? "this member cannot read a file that the flag names"
                           : "see --zookeeper-login, or give etcdctl the login as --user. A backup may also use the "
                             "role quorate-backup");
}

std::string BackupRights::first_login(const Config& config) {
  for (const std::string& path : config.users.login_files) {
    const std::string text = config.read_file(path).value_or("");
    if (const std::vector<std::string_view> logins = logins_in(text); !logins.empty()) {
      return std::string(logins.front());
    }
  }
  return {};
}

bool BackupRights::accepts_login(ByteView login) {
  if (login.empty()) {
    return false;
  }
  if (!read_at_ || clock_.now() - *read_at_ >= kMaxFileAge) {
    read_login_files();
  }
  const tree::Identity user = *identity_of("digest", login, {});
  return std::ranges::count(config_.super_users, user) != 0 || std::ranges::count(logins_, user) != 0;
}

void BackupRights::read_login_files() {
  read_at_ = clock_.now();
  logins_.clear();
  has_unreadable_file_ = false;
  for (const std::string& path : config_.users.login_files) {
    const Result<std::string> text = config_.read_file(path);
    if (!text) {
      has_unreadable_file_ = true;
      continue;
    }
    for (const std::string_view login : logins_in(*text)) {
      logins_.push_back(*identity_of("digest", login, {}));
    }
  }
}

}  // namespace quorate::zookeeper
