#include "etcd/api/pending_requests.h"

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace quorate::etcd {
namespace {

void count_usage(const Request& request, Duration surplus, std::uint64_t response_bytes) {
  if (request.permit) {
    request.api.config.scheduler->usage.count(
        1, request.permit.estimate() + surplus, request.message.size() + response_bytes, [&request] {
          return service::UsageSource{kUsageName, user_name_of(request.client, request.call), request.call.remote(),
                                      request.key};
        });
  }
}

bool needs_memory(const Request& request) {
  return request.response_bytes > rpc::kSmallMessageBytes && request.api.config.client_memory != nullptr;
}

}  // namespace

void Request::reply(std::int64_t revision, Buffer body) {
  const std::array<Buffer, 2> parts = {group.header(revision), std::move(body)};
  api.responder.send(call, parts);
  finish({});
}

void Request::reply_without_header(const Buffer& body) {
  api.responder.send(call, body);
  finish({});
}

Requests::Slot& Requests::occupy(Request&& request, Purpose purpose, Continuation then) {
  if (free_.empty()) {
    free_.push_back(slots_.emplace_back(std::make_unique<Slot>()).get());
  }
  Slot& slot = *free_.back();
  free_.pop_back();
  request.call.owner = &slot;
  slot.request.emplace(std::move(request));
  slot.purpose = purpose;
  slot.then = then;
  return slot;
}

bool Requests::admit(Request& request, ByteView user, Continuation then) {
  service::ClientScheduler* const scheduler = request.api.config.scheduler;
  const Method& method = request.api.methods.of(request.call);
  if (scheduler == nullptr || request.permit || method.auth_policy == AuthPolicy::diagnosis) {
    return true;
  }
  const bool is_command = method.traits.estimate == nullptr;
  const RequestEstimate estimate =
      is_command ? RequestEstimate{service::kCostOfWrite + service::cost_of({.written_bytes = request.message.size()})}
                 : method.traits.estimate(request.message.view(), request.group.service->store());
  service::FairQueue& read_queue = estimate.is_scan ? scheduler->scans : scheduler->requests;
  service::FairQueue& queue = is_command ? scheduler->commands : read_queue;
  service::FairQueue::Flow& flow = *queue.flow_of(user, request.call.remote());
  request.key = estimate.key;
  request.response_bytes = estimate.response_bytes;
  request.permit = queue.try_admit(flow, estimate.cost);
  request.needs_share = !is_command && !estimate.is_scan && request.message.size() > WriteWindow::kSmallBytes;
  const bool waits_for_window = request.needs_share && !window_.is_open();
  if (request.permit && !waits_for_window && !needs_memory(request)) {
    if (request.needs_share) {
      request.share = window_.take(request.message.size());
    }
    return true;
  }
  Slot& slot = occupy(std::move(request), Purpose::response, then);
  if (slot.request->permit) {
    slot.on_admitted(0, std::move(slot.request->permit));
  } else {
    queue.enqueue(flow, estimate.cost, slot.waiter,
                  Callback<service::FairQueue::Permit>::to<&Slot::on_admitted>(&slot));
  }
  return false;
}

void Requests::Slot::on_admitted(std::uint64_t, service::FairQueue::Permit permit) {
  request->permit = std::move(permit);
  WriteWindow& window = request->api.requests.window_;
  if (!request->needs_share) {
    on_room(0);
  } else if (window.is_open()) {
    on_window_open(0);
  } else {
    place = window.wait(Callback<>::to<&Slot::on_window_open>(this));
  }
}

void Requests::Slot::on_window_open(std::uint64_t) {
  place.reset();
  request->share = request->api.requests.window_.take(request->message.size());
  on_room(0);
}

bool Requests::Slot::reserve_response() {
  constexpr auto kAccount = rpc::ClientMemory::Account::responses;
  rpc::ClientMemory* memory = request->api.config.client_memory;
  if (!room) {
    room.emplace(memory, kAccount, Callback<>::to<&Slot::on_room>(this));
  }
  if (!room->has_room()) {
    return false;
  }
  request->response_charge = std::make_unique<rpc::ClientMemory::Charge>(memory, kAccount);
  request->response_charge->set(std::min<std::uint64_t>(request->response_bytes, memory->share_bytes(kAccount)));
  return true;
}

void Requests::Slot::on_room(std::uint64_t) {
  if (needs_memory(*request) && !reserve_response()) {
    return;
  }
  Request admitted = release();
  // Without a leader, the queue would otherwise lose only one window of requests in each timeout.
  const Duration leaderless =
      std::min(admitted.group.service->time_without_leader(), admitted.api.responder.age_of(admitted.call));
  if (admitted.api.clock.now() >= admitted.call.deadline()) {
    admitted.finish(kDeadlinePassed);
  } else if (leaderless > 5 * admitted.api.config.election_timeout) {
    admitted.finish(kNoLeader);
  } else {
    then(admitted, {});
  }
}

Request Requests::Slot::release() {
  QUORATE_ASSERT(request.has_value(), "a request is completed once", ticket);
  Request released = std::move(*request);
  request.reset();
  room.reset();
  released.call.owner = nullptr;
  released.api.requests.free_.push_back(this);
  return released;
}

void Requests::Slot::on_response(std::uint64_t, const service::Response& response) {
  Request completed = release();
  completed.took = response.took;
  if (purpose == Purpose::response) {
    Responder& responder = completed.api.responder;
    responder.count_response(completed.call, response);
    const Duration surplus = service::cost_of({.read_bytes = response.size_bytes(), .work = response.work});
    count_usage(completed, surplus, response.size_bytes());
    response.outcome == service::Outcome::timed_out ? completed.permit.abandon() : completed.permit.settle(surplus);
    responder.report_if_slow(completed.call, {.user = completed.client.user.view(),
                                              .took = response.took,
                                              .request = completed.message.view(),
                                              .response_bytes = response.size_bytes(),
                                              .is_read = response.is_read});
    if (response.outcome != service::Outcome::ok) {
      completed.fail(response);
      return;
    }
  }
  then(completed, response);
}

void Requests::Slot::on_call_gone(rpc::Call& call) {
  const bool is_at_service = !waiter.is_waiting() && !place && !room;
  if (place) {
    request->api.requests.window_.cancel(*place);
    place.reset();
  }
  Request gone = release();
  count_usage(gone, {}, 0);
  gone.permit.abandon();
  is_at_service ? gone.group.authorizer->abandon(ticket) : waiter.cancel();
  const ByteView message = purpose == Purpose::response ? gone.message.view() : ByteView();
  gone.api.responder.report_if_slow(call, {.user = gone.client.user.view(),
                                           .took = gone.api.responder.age_of(call),
                                           .request = message,
                                           .is_abandoned = true});
}

}  // namespace quorate::etcd
