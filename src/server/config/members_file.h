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
  bool ends_within_line = false;   ///< the last member's line has no line break
};

/// An error names the file and the line. A file with the line `# begin members` is incomplete, and so an error, unless
/// it also has `# end members`. Both are comments, so that earlier releases accept the file.
[[nodiscard]] Result<MembersFile> read_members_file(const std::string& path);

/// Sets `member.initial_cluster` and `member.server_file` from `member.members_file`. Fails if another flag also names
/// the members. The member itself need not be in the file.
[[nodiscard]] Status apply_members_file(MemberOptions& member);

}  // namespace quorate::server
