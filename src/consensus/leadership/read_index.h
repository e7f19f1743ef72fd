#pragma once
// Part of leader_based_core.h: linearizable reads (ReadIndex). After a read arrives, the leader starts a heartbeat
// round to confirm that it is still the leader. Then it responds with an index that it knows to be committed. Many
// reads share a round. Other replicas forward their reads to the leader.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::begin_read(const Read& input) {
  if (is_leader()) {
    read_at_leader({.from = config_.self, .request_id = input.request_id});
    return;
  }
  if (leader_.is_none() || forwarded_.is_full()) {
    trace(leader_.is_none() ? Point::reads_dropped : Point::too_many_reads, 1);
    emit(Dropped{input.request_id, Dropped::Outcome::never});
    return;
  }
  const std::uint64_t number = forwarded_.add(input.request_id);
  trace(Point::read_forwarded, leader_.value(), number);
  self().request_read_index(number);
}

// ---- the leader's side ----------------------------------------------------------------------------------

template <class Self, class Point, class Leadership>
template <class Request>
void LeaderBasedCore<Self, Point, Leadership>::handle_read_request(NodeId from, const Request& message) {
  const ReadQueue::Read read{
      .from = from, .request_id = RequestId(), .incarnation = message.incarnation, .number = message.number};
  if (!is_leader() || leader_state_->reads.is_full()) {
    self().respond_to_read(read, false);
    return;
  }
  read_at_leader(read);
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::read_at_leader(ReadQueue::Read read) {
  if (leader_state_->reads.is_full()) {
    trace(Point::too_many_reads, leader_state_->reads.size());
    emit(Dropped{read.request_id, Dropped::Outcome::never});
    return;
  }
  leader_state_->reads.add(read);
  if (!self().has_committed_in_term()) {
    trace(Self::kReadWaitsForCommitInTerm, self().round());
  } else if (leader_state_->reads.round() != 0) {
    trace(Point::read_waits_for_round, leader_state_->reads.round());
  }
  begin_read_round();
}

/// Starts a heartbeat round for the waiting reads, unless one is already in flight. A new leader starts no round until
/// it has committed an entry of its own term, because until then it does not know what earlier leaders committed
/// (L-02).
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::begin_read_round() {
  if (leader_state_->reads.is_empty() || leader_state_->reads.round() != 0 || !self().has_committed_in_term()) {
    return;
  }
  trace(Point::read_round_started, leader_state_->round + 1, self().read_index().value());
  self().send_heartbeats(false);
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::mark_reads_begun() {
  if (self().has_committed_in_term()) {
    leader_state_->reads.begin(leader_state_->round, self().read_index());
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::serve_confirmed_reads() {
  while (const std::optional<ReadQueue::Read> read =
             leader_state_->reads.take_confirmed(leader_state_->confirmed_round)) {
    serve(*read);
  }
  begin_read_round();
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::serve(const ReadQueue::Read& read) {
  if (read.from == config_.self) {
    emit(ServeRead{read.request_id, read.index});
  } else {
    self().respond_to_read(read, true);
  }
}

// ---- the follower's side --------------------------------------------------------------------------------

/// Handles the leader's response to a forwarded read. It serves all forwarded reads numbered up to `message.number`,
/// because all of those reads began before the leader chose the read index.
template <class Self, class Point, class Leadership>
template <class Response>
void LeaderBasedCore<Self, Point, Leadership>::handle_read_response(NodeId from, const Response& message) {
  if (message.incarnation != config_.incarnation || message.number > forwarded_.last_number()) {
    trace(Point::stale_read_response, from.value(), message.number);
    return;
  }
  for (const RequestId request_id : forwarded_.take_up_to(message.number)) {
    if (message.served) {
      emit(ServeRead{request_id, message.index});
    } else {
      emit(Dropped{request_id, Dropped::Outcome::never});
    }
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::resend_reads() {
  if (forwarded_.must_resend()) {
    const std::uint64_t number = forwarded_.last_number();
    trace(Point::read_resent, leader_.value(), number);
    self().request_read_index(number);
  }
}

/// Drops all waiting reads. Called when the leader or the role has changed, because the reads would otherwise never get
/// a response (L-04).
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::drop_reads() {
  std::vector<RequestId> dropped = forwarded_.take_all();
  if (leader_state_) {
    for (const ReadQueue::Read& read : leader_state_->reads.take_all()) {
      if (read.from == config_.self) {
        dropped.push_back(read.request_id);
      }
    }
  }
  for (const RequestId request_id : dropped) {
    emit(Dropped{request_id, Dropped::Outcome::never});
  }
  if (!dropped.empty()) {
    trace(Point::reads_dropped, dropped.size());
  }
}

}  // namespace quorate::consensus
