#include "zookeeper/service/liveness/client_liveness.h"

#include <utility>

namespace quorate::zookeeper {

bool ClientLiveness::on_sample(std::optional<env::SocketActivity> socket, Instant now) {
  const env::SocketActivity before = std::exchange(sample_, socket).value_or(env::SocketActivity());
  if (!socket) {
    return false;
  }
  const bool has_sent = socket->has_unread && socket->arrived_bytes > before.arrived_bytes;
  // The kernel of a frozen client also takes a trickle of events, until its buffer is full. So taking counts only if
  // output was waiting for the client, or if the client had no other way to show that it is alive.
  const bool has_taken = (before.has_backlog || before.is_window_closed) && socket->taken_bytes > before.taken_bytes;
  if (has_sent || has_taken) {
    heard_ = now;
    return true;
  }
  return socket->is_window_closed && now - heard_ < timeout_;
}

bool ClientLiveness::is_dead(Instant now) const {
  if (!sample_) {
    return now - heard_ >= timeout_;
  }
  const Duration extension = sample_->is_window_closed ? timeout_ : Duration();
  return now - heard_ >= timeout_ + extension + kSampleDelay;
}

}  // namespace quorate::zookeeper
