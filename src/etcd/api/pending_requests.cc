#include "etcd/api/pending_requests.h"

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace quorate::etcd {
namespace {

void count_usage(const Request& request, Duration surplus, std::uint64_t response_bytes) {
  if (request.grant) {
    request.api.config.admission->usage.count(
        1, request.grant.permit.estimate() + surplus, request.message.size() + response_bytes, [&request] {
          return admission::UsageSource{kUsageName, user_name_of(request.client, request.call), request.call.remote(),
                                        request.key};
        });
  }
}

/// Also sets the request's key.
admission::Admission::Demand demand_of(Request& request, const Method& method) {
  using Kind = admission::Admission::Kind;
  if (method.traits.estimate == nullptr) {
    return {Kind::command, admission::kCostOfWrite + admission::cost_of({.written_bytes = request.message.size()})};
  }
  const RequestEstimate estimate = method.traits.estimate(request.message.view(), request.group.service->store());
  request.key = estimate.key;
  return {.kind = estimate.is_scan ? Kind::scan : Kind::request,
          .cost = estimate.cost,
          .write_bytes = estimate.is_scan ? 0 : request.message.size(),
          .response_bytes = estimate.response_bytes};
}

void refuse_as_late(Request& request) {
  request.grant.permit.give_back();
  if (request.api.clock.now() >= request.call.deadline()) {
    request.finish(kDeadlinePassed);
  } else {
    request.finish(request.group.service->time_without_leader() > Duration() ? kNoLeader : kTooManyRequests);
  }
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
  admission::Admission* const admission = request.api.config.admission;
  const Method& method = request.api.methods.of(request.call);
  // A diagnosis must not wait behind commands that wait for the cluster. The port has admitted its step.
  if (admission == nullptr || request.grant || method.auth_policy == AuthPolicy::diagnosis) {
    return true;
  }
  const admission::Admission::Client client{user, request.call.remote()};
  const admission::Admission::Demand demand = demand_of(request, method);
  if (admission->would_be_too_late(client, demand.kind, request.call.began(), request.call.deadline())) {
    refuse_as_late(request);
    return false;
  }
  request.grant = admission->try_admit(client, demand);
  if (request.grant) {
    return true;
  }
  Slot& slot = occupy(std::move(request), Purpose::response, then);
  slot.kind = demand.kind;
  admission->enqueue(client, demand, slot.waiter, Callback<admission::Admission::Grant>::to<&Slot::on_admitted>(&slot));
  return false;
}

void Requests::Slot::on_admitted(std::uint64_t, admission::Admission::Grant grant) {
  Request admitted = release();
  admitted.grant = std::move(grant);
  // Without a leader, the queue would otherwise lose only one window of requests in each timeout.
  const Duration leaderless =
      std::min(admitted.group.service->time_without_leader(), admitted.api.responder.age_of(admitted.call));
  if (admitted.api.clock.now() >= admitted.call.deadline()) {
    admitted.finish(kDeadlinePassed);
  } else if (leaderless > 5 * admitted.api.config.election_timeout) {
    admitted.finish(kNoLeader);
  } else if (admitted.api.config.admission->is_too_late(kind, admitted.call.began(), admitted.call.deadline())) {
    refuse_as_late(admitted);
  } else {
    then(admitted, {});
  }
}

Request Requests::Slot::release() {
  QUORATE_ASSERT(request.has_value(), "a request is completed once", ticket);
  Request released = std::move(*request);
  request.reset();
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
    const Duration surplus = admission::cost_of({.read_bytes = response.size_bytes(), .work = response.work});
    count_usage(completed, surplus, response.size_bytes());
    admission::FairQueue::Permit& permit = completed.grant.permit;
    response.outcome == service::Outcome::timed_out ? permit.abandon() : permit.settle(surplus);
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
  const bool is_at_service = !waiter.is_waiting();
  Request gone = release();
  count_usage(gone, {}, 0);
  gone.grant.permit.abandon();
  is_at_service ? gone.group.authorizer->abandon(ticket) : waiter.cancel();
  const ByteView message = purpose == Purpose::response ? gone.message.view() : ByteView();
  gone.api.responder.report_if_slow(call, {.user = gone.client.user.view(),
                                           .took = gone.api.responder.age_of(call),
                                           .request = message,
                                           .is_abandoned = true});
}

}  // namespace quorate::etcd
