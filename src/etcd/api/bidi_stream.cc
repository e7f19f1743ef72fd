#include "etcd/api/bidi_stream.h"

#include <utility>

namespace quorate::etcd {

/// True if the group has had no leader for too long: one election timeout for a unary call, so that it can outlast a
/// normal election, and three for a stream, as in etcd.
bool has_lost_leader(const ApiContext& api, const rpc::Call& call, const Group& group) {
  return group.service->time_without_leader() >= (call.method().client_streams ? 3 : 1) * api.config.election_timeout;
}

BidiStream::BidiStream(BidiStreams& streams, const Request& request)
    : streams_(streams),
      api_(request.api),
      call_(request.call),
      group_(request.group),
      needs_leader_(requires_leader(call_)) {
  call_.owner = this;
  if (const Authentication::Wait wait = identify(api_, call_, group_).wait; wait != Authentication::Wait::none) {
    call_.pause_messages();
    ticket_ =
        wait_for_state(group_, wait, call_.deadline(), service::ResponseCallback::to<&BidiStream::on_state>(this));
  }
}

BidiStream::~BidiStream() {
  if (ticket_ != 0) {
    group_.service->abandon(ticket_);
  }
}

void BidiStream::on_state(std::uint64_t, const service::Response&) {
  ticket_ = 0;
  call_.resume_messages();
}

void BidiStream::finish(RpcStatus status) {
  const std::unique_ptr<BidiStream> self = streams_.remove(*this);
  api_.responder.finish(call_, status);
}

void BidiStream::send_client_away() {
  call_.send_client_away();
  finish(api_.responder.not_serving());
}

void BidiStream::on_call_gone(rpc::Call&) { streams_.remove(*this); }

void BidiStreams::add(std::unique_ptr<BidiStream> stream) {
  if (streams_.add(std::move(stream)).needs_leader()) {
    arm_leader_timer();
  }
}

void BidiStreams::drain() {
  is_draining_ = true;
  for (std::size_t i = streams_.size(); i > 0; --i) {
    if (streams_[i - 1].is_idle()) {
      streams_[i - 1].finish(kStopped);
    }
  }
}

void BidiStreams::shut_down() {
  while (!streams_.empty()) {
    streams_.back().finish(kStopped);
  }
}

void BidiStreams::send_clients_away() {
  while (!streams_.empty()) {
    streams_.back().send_client_away();
  }
}

void BidiStreams::arm_leader_timer() {
  if (!leader_timer_.is_armed()) {
    leader_timer_.arm(api_.clock.now() + api_.config.election_timeout);
  }
}

void BidiStreams::check_leaders(std::uint64_t) {
  for (std::size_t i = streams_.size(); i > 0; --i) {
    if (BidiStream& stream = streams_[i - 1]; stream.is_without_leader()) {
      stream.finish(kNoLeader);
    } else if (stream.needs_leader()) {
      arm_leader_timer();
    }
  }
}

}  // namespace quorate::etcd
