#pragma once
// Reads the files of `quorate user apply`: the list of permissions, and one file with each user's password.
//
// Text that could mean two things is an error, because a wrong password or prefix locks its user out. Blocking.

#include <map>
#include <string>

#include "base/result.h"
#include "etcd/rpc.pb.h"

namespace quorate {

struct ListedUser {
  std::string password;
  std::map<std::string, authpb::Permission::Type> permissions;  ///< by prefix
  bool may_back_up = false;
};
using ListedUsers = std::map<std::string, ListedUser>;

/// Returns the users in the file `path` and root, with their passwords from the directory `passwords`. An error names
/// the file and the line, but no password.
[[nodiscard]] Result<ListedUsers> read_users(const std::string& path, const std::string& passwords);

/// The first line of the file that is not blank.
[[nodiscard]] Result<std::string> read_password(const std::string& path);

}  // namespace quorate
