#pragma once
// The start of a member with an empty directory: it asks the other members for its identity.
//
// With Options::join it asks until one of them has executed the addition. So a script may start the member before it
// adds it. Without that option it asks once, and is a founder unless an answer says otherwise. Invariant: it takes no
// id that, by any answer, has had a directory. That one may have made promises. Deterministic. Owned by the caller, on
// its loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"
#include "env/transport.h"
#include "library/service/group_service.h"
#include "net/peer/members_query.h"
#include "node/identity.h"
#include "quorate/options.h"

namespace quorate::library {

class Joiner {
 public:
  /// Begins at once. `done` is called once, a little after Options::timeout at the latest. Destroy this object after
  /// that call.
  Joiner(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
          Done<node::ClusterIdentity> done);

 private:
  void send_query(std::uint64_t);
  void on_responses();
  [[nodiscard]] v1::Result<node::ClusterIdentity> read_responses() const;

  env::Loop& loop_;
  const env::Clock& clock_;
  env::Transport& transport_;
  const v1::Member self_;
  const std::optional<node::ClusterIdentity> as_initial_member_;  ///< none with Options::join
  const Duration election_timeout_;
  const Instant deadline_;
  Done<node::ClusterIdentity> done_;
  std::vector<std::string> addresses_;
  std::unique_ptr<peer::MembersQuery> members_query_;
  env::Timer timer_{loop_, Callback<>::to<&Joiner::send_query>(this)};
};

}  // namespace quorate::library
