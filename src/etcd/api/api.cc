#include "etcd/api/api.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/assert.h"
#include "etcd/api/admission.h"
#include "etcd/api/services/services.h"
#include "etcd/store/validate.h"

namespace quorate::etcd {
namespace {

/// Metadata values may be any bytes, but the value of this key must be text.
bool is_utf8(std::string_view text) {
  for (std::size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    const std::size_t size = lead < 0x80                   ? 1
                             : lead >= 0xC2 && lead < 0xE0 ? 2
                             : lead >= 0xE0 && lead < 0xF0 ? 3
                             : lead >= 0xF0 && lead < 0xF5 ? 4
                                                           : 0;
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

Api::Api(ApiConfig config, const env::Clock& clock, env::Loop& loop)
    : config_(std::move(config)),
      responder_(config_, clock, methods_),
      context_{config_, clock, loop, groups_, responder_, requests_},
      services_(std::make_unique<Services>(context_, *this)) {
  context_.services = services_.get();
}

Api::~Api() { services_.reset(); }  // recipes cancel their inner calls through this object

void Api::add_group(GroupId id, service::KvService& service) {
  groups_.push_back({.id = id,
                     .service = &service,
                     .authorizer = std::make_unique<service::Authorizer>(service),
                     .headers = Headers(config_.cluster, config_.self)});
}

void Api::set_serving(bool serving) { services_->health.set_serving(serving); }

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
  services_->large_answers.shut_down();
  services_->watches.shut_down();
  services_->keep_alives.shut_down();
}

std::size_t Api::waiting_calls() const {
  return requests_.count() + services_->keep_alives.count() + services_->snapshots.count() + services_->auth.count() +
         services_->recipes.count();
}

std::size_t Api::watch_stream_count() const { return services_->watches.count(); }

// ---- events of calls

void Api::on_call(rpc::Call& call) {
  ++methods_.stats_of(call).started;
  if (!call.method().client_streams) {
    return;  // the call begins with its message
  }
  RpcStatus refusal;
  Group* group = choose_group(call, refusal);
  if (is_draining_) {
    refusal = kStopped;  // the stream would end at once
  } else if (group != nullptr) {
    refusal = check_member(call, *group, {});
  }
  if (refusal.code != rpc::Code::ok) {
    responder_.finish(call, refusal);
    return;
  }
  Request request{context_, call, *group, call.deadline()};  // the stream identifies its client for each message
  method_of(call).handler(request);
}

void Api::on_message(rpc::Call& call, Buffer message) {
  ++methods_.stats_of(call).received;
  if (call.method().client_streams) {
    call.owner->on_message(call, std::move(message));
    return;
  }
  RpcStatus refusal;
  Group* group = choose_group(call, refusal);
  if (group != nullptr) {
    refusal = check_member(call, *group, message.view());
  }
  if (refusal.code != rpc::Code::ok) {
    responder_.finish(call, refusal);
    return;
  }
  Request request{context_, call, *group, call.deadline(), std::move(message)};
  admit(request);
}

void Api::on_half_close(rpc::Call& call) {
  if (call.owner != nullptr) {
    call.owner->on_half_close(call);
  }
}

void Api::on_call_gone(rpc::Call& call) {
  responder_.count_end(call, rpc::Code::cancelled, responder_.age_of(call));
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

Group* Api::choose_group(const rpc::Call& call, RpcStatus& refusal) {
  QUORATE_ASSERT(!groups_.empty(), "the API serves at least one group");
  if (is_shut_down_) {
    refusal = kStopped;
    return nullptr;
  }
  Group* group = &groups_.front();
  if (const std::string_view wanted = call.metadata("quorate-group"); !wanted.empty()) {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(wanted.data(), wanted.data() + wanted.size(), number);
    const auto found =
        std::find_if(groups_.begin(), groups_.end(), [&](const auto& each) { return each.id.value() == number; });
    if (error != std::errc() || end != wanted.data() + wanted.size() || found == groups_.end()) {
      refusal = {rpc::Code::invalid_argument, "quorate: the metadata key quorate-group names an unknown group"};
      return nullptr;
    }
    // All groups have the same members, so the first group's users decide who may see the member list.
    if (!method_of(call).traits.is_about_cluster ||
        (group->service->catch_up_state() == service::Outcome::ok && !group->service->store().auth().is_enabled())) {
      group = &*found;
    }
  }
  const std::string_view client_version = call.metadata("client-api-version");
  if (!is_utf8(client_version)) {
    refusal = kInvalidApiVersion;
    return nullptr;
  }
  client_versions_.count(client_version, call.method().server_streams);
  return group;
}

RpcStatus Api::check_member(const rpc::Call& call, const Group& group, ByteView message) const {
  if (group.service->is_learner()) {
    const OnLearner rule = method_of(call).traits.on_learner;
    if (rule == OnLearner::refused || (rule == OnLearner::if_serializable && !kv::is_serializable_range(message))) {
      return kNotForLearners;
    }
  }
  return requires_leader(call) && has_lost_leader(context_, call, group) ? kNoLeader : RpcStatus{};
}

}  // namespace quorate::etcd
