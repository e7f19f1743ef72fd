#pragma once
// Decides whether a starting member keeps new clients on the other members.
//
// It does so until it has caught up (service/engine/catch_up_after_restart.h), because etcd's clients do not retry a
// refused write. After kCatchUpTimeouts without a leader it admits them, to say why it does not serve, and for backups.
// Owned by a client port, on the loop.

#include <optional>

#include "base/time.h"
#include "service/engine/catch_up_after_restart.h"
#include "service/response.h"

namespace quorate::service {

class ClientDiversion {
 public:
  explicit ClientDiversion(Duration election_timeout) : limit_(kCatchUpTimeouts * election_timeout) {}

  /// Takes the current EngineContext::catch_up_state(). Returns true if clients must be diverted.
  [[nodiscard]] bool update(Outcome state, Instant now) {
    if (state != Outcome::waits_for_leader) {
      leaderless_since_.reset();
      return state != Outcome::ok;
    }
    leaderless_since_ = leaderless_since_.value_or(now);
    return now - *leaderless_since_ < limit_;
  }

 private:
  const Duration limit_;
  std::optional<Instant> leaderless_since_;
};

}  // namespace quorate::service
