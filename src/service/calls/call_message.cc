#include "service/calls/call_message.h"

#include <utility>

#include "service/calls/old_encoding.h"

namespace quorate::service {
namespace {

/// Sets a call apart from the other messages on its channel.
constexpr ByteView kCallMarker = "\xC2";

constexpr auto kCallMessageFields = [](auto& field, auto& message) {
  field.in_order(message.call, message.is_response, message.incarnation, message.number, message.body);
};

}  // namespace

Buffer encode_call_request(const CallMessage& request) {
  if (request.has_old_encoding) {
    return encode_old_request(request);
  }
  return codec::encode_to_buffer(request, kCallMessageFields, kCallMarker);
}

Buffer encode_call_response(const CallMessage& request, Buffer body) {
  if (request.has_old_encoding) {
    return encode_old_response(request, body.view());
  }
  const CallMessage response{.call = request.call,
                             .is_response = true,
                             .incarnation = request.incarnation,
                             .number = request.number,
                             .body = std::move(body)};
  return codec::encode_to_buffer(response, kCallMessageFields, kCallMarker);
}

std::optional<CallMessage> decode_call_message(const Buffer& bytes) {
  if (!bytes.view().starts_with(kCallMarker)) {
    return decode_old_message(bytes);
  }
  return codec::decode_message<CallMessage>(bytes.view().substr(kCallMarker.size()), kCallMessageFields, &bytes);
}

}  // namespace quorate::service
