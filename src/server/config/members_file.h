#pragma once
// Reads the file of --members-file. Its format is in docs/operating/helm.md#the-members-file.

#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/options.h"

namespace quorate::server {

struct MembersFile {
  std::vector<InitialMember> members;  ///< not empty
  std::string forced_member;           ///< from the line `force-new-cluster NAME/ID`; empty if there is none
  std::uint64_t recovery_id = 0;
  bool forbids_bootstrap = false;  ///< the line `no-bootstrap`
};

/// An error names the file and the line.
[[nodiscard]] Result<MembersFile> read_members_file(const std::string& path);

/// Sets `member.initial_cluster` and `member.server_file` from `member.members_file`. Fails if another flag also names
/// the members. The member itself need not be in the file.
[[nodiscard]] Status apply_members_file(MemberOptions& member);

}  // namespace quorate::server
