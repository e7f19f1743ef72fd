#include "etcd/api/responder.h"

namespace quorate::etcd {

void Responder::send(rpc::Call& call, std::span<const Buffer> parts) {
  ++methods_.stats_of(call).sent;
  if (auditor_ != nullptr) {
    auditor_->on_send(call, parts);
  }
  call.send(parts);
}

void Responder::begin_message(rpc::Call& call, std::size_t size) {
  ++methods_.stats_of(call).sent;
  call.begin_message(size);
}

void Responder::finish(rpc::Call& call, RpcStatus status, Duration took) {
  count_end(call, status, call.method().server_streams ? age_of(call) : took);
  call.owner = nullptr;
  call.finish(status.code, status.text);
}

RpcStatus Responder::not_serving() const {
  not_serving_text_ = "quorate: this member does not serve clients: " + serving_.reason() + "; use another member";
  return {rpc::Code::unavailable, not_serving_text_};
}

/// No client repeats a write after an ordinary error, because it may have taken effect. Each has one exception.
void Responder::send_away(rpc::Call& call) {
  // etcd's Go client compares the text (isSafeRetryMutableRPC in client/v3/retry.go).
  constexpr RpcStatus kRetriedByGoClient = {rpc::Code::unavailable, "there is no connection available"};
  const bool is_explained = methods_.of(call).traits.while_behind == WhileBehind::explained;
  // A Java client may use only its first address that connects. It moves on only if it reconnects at once, as it does
  // after a refused stream.
  const std::string_view agent = call.metadata("user-agent");
  const bool needs_refused_stream = is_explained ? agent.contains("grpc-java") : agent.contains("grpc-");
  if (call.metadata("quorate-stays").empty()) {  // an operator's command goes on to inspect this very member
    call.send_client_away();
  }
  if (!is_explained && !call.metadata("client-api-version").empty()) {
    finish(call, kRetriedByGoClient);
  } else if (needs_refused_stream) {
    count_end(call, not_serving(), {});
    call.owner = nullptr;
    call.refuse(not_serving().text);
  } else {
    finish(call, not_serving());
  }
}

void Responder::fail(rpc::Call& call, const service::Response& response, Duration took) {
  const bool was_overtaken_by_removal = response.outcome == service::Outcome::catching_up && serving_.is_removed();
  if (was_overtaken_by_removal) {
    send_away(call);
  } else {
    finish(call, status_for(call, response), took);
  }
}

RpcStatus Responder::status_for(const rpc::Call& call, const service::Response& response) const {
  const bool has_timed_out = response.outcome == service::Outcome::timed_out ||
                             response.outcome == service::Outcome::timed_out_leader_lost ||
                             response.outcome == service::Outcome::timed_out_connection ||
                             response.outcome == service::Outcome::timed_out_transfer;
  if (has_timed_out && call.deadline() != Instant::max() && clock_.now() >= call.deadline()) {
    return kDeadlinePassed;  // the client's deadline expired, rather than the server's request timeout
  }
  if (response.outcome == service::Outcome::member_is_needed && !response.body.empty()) {
    return {rpc::Code::failed_precondition, response.body.view()};  // borrows from `response`, which outlives the call
  }
  const bool lags =
      response.outcome == service::Outcome::catching_up || response.outcome == service::Outcome::waits_for_leader;
  if (lags && sends_clients_away()) {
    return not_serving();
  }
  return status_of(response.outcome, response.failure.as<store::Failure>());
}

void Responder::count_response(const rpc::Call& call, const service::Response& response) {
  if (auditor_ != nullptr) {
    auditor_->on_response(call, response);
  }
  const Timing timing = methods_.of(call).traits.timing;
  const bool is_ok = response.outcome == service::Outcome::ok;
  (timing == Timing::txn && response.is_read ? times_.read_txns : methods_.stats_of(call).requests)
      .add(is_ok, response.took);
  switch (timing) {
    case Timing::range: times_.ranges.add(is_ok, response.took); break;
    case Timing::hash: times_.hashes.add(response.took); break;
    case Timing::hash_kv: times_.hashes_at_revision.add(response.took); break;
    default: break;
  }
}

void Responder::count_end(const rpc::Call& call, RpcStatus status, Duration took) {
  if (auditor_ != nullptr) {
    auditor_->on_end(call, status);
  }
  const rpc::Code code = status.code;
  MethodStats& stats = methods_.stats_of(call);
  ++stats.handled[static_cast<std::size_t>(code)];
  stats.times.add(took);
  if (methods_.of(call).traits.timing == Timing::backup && code == rpc::Code::ok) {
    times_.backups.add(took);
  }
  if (config_.on_call_end) {
    config_.on_call_end(call, code);
  }
}

void Responder::report_if_slow(const rpc::Call& call, SlowCall report) const {
  if (report.took > config_.slow_call && config_.on_slow_call) {
    report.method = call.method().path;
    report.remote = call.remote();
    config_.on_slow_call(report);
  }
}

Duration Responder::age_of(const rpc::Call& call) const {
  return call.began() == Instant() ? Duration() : clock_.now() - call.began();
}

}  // namespace quorate::etcd
