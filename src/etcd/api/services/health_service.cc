#include "etcd/api/services/health_service.h"

#include <algorithm>
#include <utility>

#include "codec/field_writer.h"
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

std::string encode_health_check_response(int serving_status) {
  constexpr std::uint32_t kStatusField = 1;
  return codec::FieldWriter().number(kStatusField, static_cast<std::uint64_t>(serving_status)).take();
}

/// Its map has one entry, for the empty name, which stands for the whole server.
Buffer encode_health_list_response(int serving_status) {
  constexpr std::uint32_t kStatusesField = 1;
  constexpr std::uint32_t kKeyField = 1;  // of a map's entry
  constexpr std::uint32_t kValueField = 2;
  codec::FieldWriter entry;
  entry.bytes(kKeyField, "").bytes(kValueField, encode_health_check_response(serving_status));
  return codec::FieldWriter().bytes(kStatusesField, entry.take()).take_buffer();
}

}  // namespace

void HealthService::send(rpc::Call& call, int serving_status) {
  responder_.send(call, Buffer::adopt(encode_health_check_response(serving_status)));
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
  request.reply_without_header(encode_health_list_response(serving_ ? serving : not_serving));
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
