#include "service/engine/leadership_transfer.h"

#include <algorithm>

namespace quorate::service {

Ticket LeadershipTransfer::submit(NodeId to, Instant deadline, ResponseCallback to_whom) {
  if (!context_.leadership.is_leader()) {
    return context_.respond(to_whom, {.outcome = Outcome::not_leader});
  }
  if (!context_.replica->status().membership.is_voter(to)) {
    return context_.respond(to_whom, {.outcome = Outcome::bad_transferee});
  }
  context_.replica->note_chosen_leader(to);
  if (to == context_.self) {
    return context_.respond(to_whom, {});
  }
  const Instant now = context_.clock.now();
  Request* request = context_.requests.add(RequestKind::transfer_leadership, Buffer(), now,
                                           std::min(deadline, now + context_.config.request_timeout), false);
  if (request == nullptr) {
    return context_.respond(to_whom, {.outcome = Outcome::too_many_requests});
  }
  request->to = to_whom;
  request->stage = Stage::waiting;
  request->sent_to = to;
  waiting_.push_back(request->number);
  context_.replica->transfer_leadership(to);
  return request->number;
}

void LeadershipTransfer::on_role_changed() {
  if (!context_.leadership.has_leader()) {
    return;
  }
  std::erase_if(waiting_, [this](Ticket number) {
    Request* request = context_.requests.find_waiting(number);
    if (request != nullptr && request->sent_to == context_.leadership.leader()) {
      context_.finish(*request, Outcome::ok);
      return true;
    }
    return request == nullptr;  // the request timed out or was abandoned
  });
}

}  // namespace quorate::service
