#pragma once
// Finds the identity of a member that starts with an empty directory, by querying the other members.
//
// With Options::join it retries until another member has applied this member's addition. So a script may start the
// member before adding it. Without that option it queries once, and assumes that this is an initial member unless a
// response says otherwise.
// Invariant: it never accepts an id that, according to any response, has had a data directory before. The member may
// have voted or acknowledged entries with that earlier directory.
// Deterministic. Owned by the caller, on its loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/membership/identity.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "env/transport.h"
#include "library/service/group_service.h"
#include "net/peer/members_query.h"
#include "quorate/options.h"

namespace quorate::library {

class Joiner {
 public:
  /// Starts joining the cluster immediately. `done` is called once, at the latest shortly after Options::timeout.
  /// Destroy this object after that call.
  Joiner(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
         Done<cluster::ClusterIdentity> done);

 private:
  void send_query(std::uint64_t);
  void on_responses();
  [[nodiscard]] v1::Result<cluster::ClusterIdentity> read_responses() const;

  env::Loop& loop_;
  const env::Clock& clock_;
  env::Transport& transport_;
  const v1::Member self_;
  /// The identity to use if no other member reports one. Unset if Options::join is true.
  const std::optional<cluster::ClusterIdentity> as_initial_member_;
  const Duration election_timeout_;
  const Instant deadline_;
  Done<cluster::ClusterIdentity> done_;
  std::vector<std::string> addresses_;
  std::unique_ptr<peer::MembersQuery> members_query_;
  env::Timer timer_{loop_, Callback<>::to<&Joiner::send_query>(this)};
};

}  // namespace quorate::library
