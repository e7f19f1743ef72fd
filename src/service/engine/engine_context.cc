#include "service/engine/engine_context.h"

#include <algorithm>
#include <optional>

#include "service/engine/patient_requests.h"
#include "service/engine/service_transport.h"

namespace quorate::service {

void EngineContext::finish(Request& request, Response response) {
  response.term = leadership.term();
  if (!request.origin.is_none()) {
    // Another node forwarded this request. Any failure is sent as a `not_leader` refusal, so that the forwarding node
    // retries until its deadline.
    const bool is_response = response.outcome == Outcome::ok;
    const Item item{.kind = is_response ? ItemKind::response : ItemKind::refuse,
                    .detail = is_response ? std::uint8_t{0} : static_cast<std::uint8_t>(Refusal::not_leader),
                    .number = request.origin_number,
                    .attempt = request.origin_attempt,
                    .bytes = response.body.view()};
    transport->reply(request.origin, request.origin_incarnation, item);
    requests.release(request);
    return;
  }
  response.may_be_appended = request.may_be_appended();
  request.result = std::move(response);
  responses.add(request);
}

/// Fails the request if its client is not authorized. If another node forwarded the request, that node sees only a
/// refusal, and retries. But it checks the client's permissions before each retry, so it fails the request too once its
/// own state has caught up.
bool EngineContext::refuse_if_unauthorized(Request& request) {
  const std::optional<FailureCode> failure = state.check_caller(request);
  if (failure) {
    finish(request, Response{.outcome = Outcome::failed, .failure = *failure});
  }
  return failure.has_value();
}

Request* EngineContext::accept_query(RequestKind kind, NodeId from, Incarnation from_incarnation, const Item& item,
                                     const Buffer& message) {
  const Instant now = clock.now();
  Request* added = requests.add(kind, message.slice_of(item.bytes), now, now + config.request_timeout, false);
  if (added != nullptr) {
    added->origin = from;
    added->origin_incarnation = from_incarnation;
    added->origin_number = item.number;
    added->origin_attempt = item.attempt;
  }
  return added;
}

void EngineContext::refuse_query(NodeId from, Incarnation from_incarnation, const Item& item, Refusal reason) {
  transport->reply(from, from_incarnation,
                   {.kind = ItemKind::refuse,
                    .detail = static_cast<std::uint8_t>(reason),
                    .number = item.number,
                    .attempt = item.attempt,
                    .bytes = {}});
}

Instant EngineContext::response_deadline(Instant deadline, bool waits_for_catch_up) const {
  const Duration extra = deadline == Instant::max() && state.slows_clients() ? recheck_interval(config) : Duration();
  const bool is_capped = config.caps_deadlines || deadline == Instant::max();
  const Instant latest = is_capped ? std::min(deadline, clock.now() + config.request_timeout + extra) : deadline;
  return waits_for_catch_up ? std::min(latest, serving().waits_until()) : latest;
}

Ticket EngineContext::respond(ResponseCallback to, Response response) {
  Request* request = requests.add(RequestKind::barrier, Buffer(), Instant(), Instant::max(), true);
  QUORATE_ASSERT(request != nullptr, "one loop iteration has fewer responses than there are slots", requests.size());
  request->to = to;
  const Ticket ticket = request->number;
  finish(*request, std::move(response));
  return ticket;
}

}  // namespace quorate::service
