#include "etcd/api/server/api.h"

#include <utility>

#include "etcd/api/authentication.h"
#include "etcd/api/server/method_table.h"
#include "etcd/api/server/services.h"
#include "etcd/store/validate.h"

namespace quorate::etcd {
namespace {

/// The size of the sequence that begins with `lead`, or 0 if no sequence begins with it.
std::size_t utf8_sequence_size(unsigned char lead) {
  if (lead < 0x80) {
    return 1;
  }
  if (lead >= 0xC2 && lead < 0xE0) {
    return 2;
  }
  if (lead >= 0xE0 && lead < 0xF0) {
    return 3;
  }
  if (lead >= 0xF0 && lead < 0xF5) {
    return 4;
  }
  return 0;
}

/// True if `text` is valid UTF-8, as the gRPC metadata value client-api-version must be.
bool is_utf8(std::string_view text) {
  for (std::size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    const std::size_t size = utf8_sequence_size(lead);
    if (size == 0 || size > text.size() - i) {
      return false;
    }
    for (std::size_t k = 1; k < size; ++k) {
      if ((static_cast<unsigned char>(text[i + k]) & 0xC0U) != 0x80U) {
        return false;
      }
    }
    i += size;
  }
  return true;
}

}  // namespace

Api::Api(ApiConfig config, KvService& service, const env::Clock& clock, env::Loop& loop)
    : config_(std::move(config)),
      group_{.service = &service,
             .authorizer = std::make_unique<Authorizer>(service),
             .headers = Headers(config_.cluster, config_.self)},
      methods_(method_table()),
      auditor_(config_.on_audit ? std::make_unique<Auditor>(config_, clock, loop, methods_, service) : nullptr),
      responder_(config_, clock, methods_, service.serving(), auditor_.get()),
      context_{config_, clock, loop, methods_, responder_, requests_, auditor_.get()},
      services_(std::make_unique<Services>(context_, group_, *this)) {
  context_.services = services_.get();
  if (config_.client_memory != nullptr) {
    service.set_memory_gates({.reads = &read_gate_, .scans = &scan_gate_, .watchers = &watch_gate_});
  }
  service.set_serving_listener(Callback<>::to<&Api::on_serving_tick>(this));
}

// The services are destroyed first, because pending Lock and Election calls (recipes/) use this object to cancel the
// requests that they have made.
Api::~Api() {
  group_.service->set_memory_gates({});
  group_.service->set_serving_listener({});
  services_.reset();
}

void Api::set_serving(bool serving) {
  may_serve_ = serving;
  services_->health.set_serving(serving);
}

/// Ends the calls that would wait for changes in vain. Other clients are sent away at their next call.
void Api::on_serving_tick(std::uint64_t) {
  const bool sends_clients_away = responder_.sends_clients_away();
  services_->health.set_serving(may_serve_ && !is_shut_down_ && !sends_clients_away);
  if (sends_clients_away) {
    services_->recipes.send_clients_away();
    services_->watches.send_clients_away();
    if (group_.service->time_without_leader() > Duration()) {
      services_->keep_alives.send_clients_away();
    }
  }
}

void Api::drain() {
  is_draining_ = true;
  services_->health.shut_down();
  services_->recipes.drain();
  services_->watches.drain();
  services_->keep_alives.drain();
}

void Api::shut_down() {
  is_shut_down_ = true;
  services_->recipes.shut_down();
  services_->health.set_serving(false);
  services_->health.shut_down();
  services_->auth.shut_down();
  services_->snapshots.shut_down();
  services_->large_responses.shut_down();
  services_->watches.shut_down();
  services_->keep_alives.shut_down();
}

std::size_t Api::waiting_calls() const {
  return requests_.count() + services_->keep_alives.count() + services_->snapshots.count() + services_->auth.count() +
         services_->recipes.count();
}

std::size_t Api::watch_stream_count() const { return services_->watches.count(); }

void Api::add_watches(admission::UsageTables& watches) const { services_->watches.add_watches(watches); }

// ---- call events

void Api::on_call(rpc::Call& call) {
  ++methods_.stats_of(call).started;
  if (!call.method().client_streams) {
    return;  // a call with a single request is dispatched when that request arrives
  }
  if (send_away_if_behind(call)) {
    return;
  }
  RpcStatus refusal = accept(call);
  if (is_draining_) {
    refusal = kStopped;  // reject new streams while draining; they would be ended immediately
  } else if (refusal.code == rpc::Code::ok) {
    refusal = check_member(call, {});
  }
  if (refusal.code != rpc::Code::ok) {
    responder_.finish(call, refusal);
    return;
  }
  // The client is not authenticated here, because a stream's handler does that for each message.
  Request request{context_, call, group_, call.deadline()};
  methods_.of(call).handler(request);
}

void Api::on_message(rpc::Call& call, Buffer message) {
  ++methods_.stats_of(call).received;
  if (call.method().client_streams) {
    call.owner->on_message(call, std::move(message));
    return;
  }
  if (send_away_if_behind(call)) {
    return;
  }
  RpcStatus refusal = accept(call);
  if (refusal.code == rpc::Code::ok) {
    refusal = check_member(call, message.view());
  }
  if (refusal.code != rpc::Code::ok) {
    responder_.finish(call, refusal);
    return;
  }
  Request request{context_, call, group_, call.deadline(), std::move(message)};
  authenticate_and_dispatch(request);
}

void Api::on_half_close(rpc::Call& call) {
  if (call.owner != nullptr) {
    call.owner->on_half_close(call);
  }
}

void Api::on_call_gone(rpc::Call& call) {
  responder_.count_end(call, {rpc::Code::cancelled, "the client has canceled, disconnected or timed out"},
                       responder_.age_of(call));
  if (rpc::CallOwner* owner = std::exchange(call.owner, nullptr); owner != nullptr) {
    owner->on_call_gone(call);
  }
}

void Api::on_writable(rpc::Call& call) {
  if (call.owner != nullptr) {
    call.owner->on_writable(call);
  }
}

// ---- checks that do not depend on the user

bool Api::send_away_if_behind(rpc::Call& call) {
  if (!responder_.sends_clients_away() || methods_.of(call).traits.while_behind == WhileBehind::served) {
    return false;
  }
  responder_.send_away(call);
  return true;
}

RpcStatus Api::accept(const rpc::Call& call) {
  if (is_shut_down_) {
    return kStopped;
  }
  const std::string_view client_version = call.metadata("client-api-version");
  if (!is_utf8(client_version)) {
    return kInvalidApiVersion;
  }
  client_versions_.count(client_version, call.method().server_streams);
  return {};
}

RpcStatus Api::check_member(const rpc::Call& call, ByteView message) const {
  if (group_.service->is_learner()) {
    const OnLearner rule = methods_.of(call).traits.on_learner;
    const bool is_served = rule == OnLearner::served ||
                           (rule != OnLearner::refused && context_.config.learner_serves_reads) ||
                           (rule == OnLearner::if_serializable && store::is_serializable_range(message));
    if (!is_served) {
      return kNotForLearners;
    }
  }
  return requires_leader(call) && has_lost_leader(context_, call, group_) ? kNoLeader : RpcStatus{};
}

}  // namespace quorate::etcd
