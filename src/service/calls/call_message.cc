#include "service/calls/call_message.h"

#include <utility>

namespace quorate::service {
namespace {

/// Sets a call apart from the other messages on its channel.
constexpr ByteView kCallMarker = "\xC2";

constexpr auto kCallMessageFields = [](auto& field, auto& message) {
  field.in_order(message.call, message.is_response, message.incarnation, message.number, message.body);
  field.if_set(6, message.is_refusal);
};

CallMessage empty_response_to(const CallMessage& request) {
  return {.call = request.call, .is_response = true, .incarnation = request.incarnation, .number = request.number};
}

}  // namespace

Buffer encode_call_request(const CallMessage& request) {
  return codec::encode_to_buffer(request, kCallMessageFields, kCallMarker);
}

Buffer encode_call_response(const CallMessage& request, Buffer body) {
  CallMessage response = empty_response_to(request);
  response.body = std::move(body);
  return codec::encode_to_buffer(response, kCallMessageFields, kCallMarker);
}

Buffer encode_call_refusal(const CallMessage& request) {
  CallMessage refusal = empty_response_to(request);
  refusal.is_refusal = true;
  return codec::encode_to_buffer(refusal, kCallMessageFields, kCallMarker);
}

std::optional<CallMessage> decode_call_message(const Buffer& bytes) {
  if (!bytes.view().starts_with(kCallMarker)) {
    return std::nullopt;
  }
  return codec::decode_message<CallMessage>(bytes.view().substr(kCallMarker.size()), kCallMessageFields, &bytes);
}

}  // namespace quorate::service
