#pragma once
// The follower's durable state besides the spool, in the file `state` of its directory.
//
// Invariant: a change of etcd or of the standby that must be undone or confirmed later is recorded before it is sent.
// The calls block. See docs/internals/formats/standby.md for the format.

#include <cstdint>
#include <string>
#include <vector>

#include "env/files.h"

namespace quorate::etcd::follow {

struct FollowerState {
  std::uint64_t cluster = 0;  ///< etcd's cluster id; 0 if the directory is new
  std::string peer_url{};     ///< the learner's; it identifies the learner until its id is known
  std::uint64_t learner = 0;
  std::uint64_t seed_index = 0;  ///< the last entry of etcd's log in the seed; 0 until the seed is complete
  std::vector<std::string> etcd_peer_urls{};  ///< of all members but the learner, as of the switch
  bool may_have_ended = false;                ///< the command that ends the standby may have been sent
  bool has_ended = false;                     ///< a client has written through each URL since
  std::string etcd_version{};                 ///< when the follower joined
  std::uint64_t etcd_term = 0;                ///< when the switch last read etcd's members
  bool shares_addresses = false;              ///< see Readiness
  std::string last_member{};  ///< the name of the member that the quorum fence keeps; empty until it begins
  /// True once the kept member has proven that etcd has no quorum. Recorded only if etcd must also be stopped.
  bool has_lost_quorum = false;
  bool is_given_up = false;  ///< see mark_given_up()

  friend bool operator==(const FollowerState&, const FollowerState&) = default;
};

/// Returns the default state if there is no file.
[[nodiscard]] Result<FollowerState> load_state(env::FileSystem& files);
/// Replaces the file atomically and durably.
[[nodiscard]] Status save_state(env::FileSystem& files, const FollowerState& state);
/// Renames the file, which works on a full disk too. No follower may use the directory again.
[[nodiscard]] Status mark_given_up(env::FileSystem& files);

}  // namespace quorate::etcd::follow
