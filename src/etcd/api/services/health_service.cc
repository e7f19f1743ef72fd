#include "etcd/api/services/health_service.h"

#include <algorithm>
#include <utility>

#include "codec/proto_fields.h"

namespace quorate::etcd {
namespace {

enum ServingStatus : int { serving = 1, not_serving = 2, service_unknown = 3 };

constexpr RpcStatus kUnknownService = {rpc::Code::not_found, "unknown service"};

/// Decodes the `service` field of a HealthCheckRequest. Returns false if the request is malformed.
bool read_service(ByteView request, ByteView& service) {
  constexpr std::uint32_t kServiceField = 1;  // of grpc.health.v1.HealthCheckRequest
  return codec::read_fields<kServiceField>(request, service);
}

}  // namespace

void HealthService::send(rpc::Call& call, int serving_status) {
  const char bytes[] = {0x08, static_cast<char>(serving_status)};  // HealthCheckResponse.status
  responder_.send(call, Buffer::copy_of(ByteView(bytes, sizeof bytes)));
}

void HealthService::check(Request& request) {
  ByteView service;
  if (!read_service(request.message.view(), service)) {
    request.finish(kMalformed);
  } else if (!service.empty()) {
    request.finish(kUnknownService);
  } else {
    send(request.call, serving_ ? serving : not_serving);
    request.finish({});
  }
}

void HealthService::list(Request& request) {
  // HealthListResponse.statuses, a map with one entry: the key "" and a HealthCheckResponse
  const char bytes[] = {0x0A, 6, 0x0A, 0, 0x12, 2, 0x08, static_cast<char>(serving_ ? serving : not_serving)};
  request.reply_without_header(Buffer::copy_of(ByteView(bytes, sizeof bytes)));
}

void HealthService::watch(Request& request) {
  ByteView service;
  if (!read_service(request.message.view(), service)) {
    request.finish(kMalformed);
    return;
  }
  if (std::find(watchers_.begin(), watchers_.end(), &request.call) != watchers_.end()) {
    return;
  }
  const auto own_status = serving_ ? serving : not_serving;
  send(request.call, !service.empty() ? service_unknown : own_status);
  if (service.empty()) {
    request.call.owner = this;
    watchers_.push_back(&request.call);
  }
}

void HealthService::set_serving(bool is_serving) {
  if (serving_ == is_serving) {
    return;
  }
  serving_ = is_serving;
  for (rpc::Call* call : watchers_) {
    send(*call, serving_ ? serving : not_serving);
  }
}

void HealthService::shut_down() {
  for (rpc::Call* call : std::exchange(watchers_, {})) {
    responder_.finish(*call, kStopped);
  }
}

}  // namespace quorate::etcd
