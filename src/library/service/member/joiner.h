#pragma once
// Finds the identity of a member that starts with an empty directory. It queries the other members, for as long as
// cluster/start/start_decision.h asks for that.
//
// With Options::join it retries until another member has applied this member's addition. So a script may start the
// member before adding it.
// Deterministic. Owned by the caller, on its loop.

#include <cstdint>
#include <memory>

#include "cluster/start/start_facts.h"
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
  /// Starts immediately. `done` is called once, at the latest shortly after Options::timeout, and possibly before the
  /// constructor returns. Destroy this object after that call.
  Joiner(const v1::Options& options, env::Loop& loop, const env::Clock& clock, env::Transport& transport,
         Done<cluster::ClusterIdentity> done);

 private:
  void decide(std::uint64_t);
  void on_responses();

  env::Loop& loop_;
  const env::Clock& clock_;
  env::Transport& transport_;
  const Duration election_timeout_;
  const Instant deadline_;
  Done<cluster::ClusterIdentity> done_;
  cluster::StartFacts facts_;
  std::unique_ptr<peer::MembersQuery> members_query_;
  env::Timer timer_{loop_, Callback<>::to<&Joiner::decide>(this)};
};

}  // namespace quorate::library
