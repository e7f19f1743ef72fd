#pragma once
// The request or the response of a call between members (member_calls.h), and its encoding.
// Format: docs/internals/formats/member_calls.md. Pure functions, used on the loop.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/field_list.h"

namespace quorate::service {

struct CallMessage {
  std::uint32_t call = 0;  ///< the `kId` of the call's declaration
  bool is_response = false;
  Incarnation incarnation{};  ///< the caller's, also in a response
  std::uint64_t number = 0;   ///< unique for that incarnation; 0 in a notification
  Buffer body{};
  bool is_refusal = false;  ///< a response without a body
};

[[nodiscard]] Buffer encode_call_request(const CallMessage& request);
[[nodiscard]] Buffer encode_call_response(const CallMessage& request, Buffer body);
[[nodiscard]] Buffer encode_call_refusal(const CallMessage& request);
/// Returns nullopt for any other message, and for a malformed one.
[[nodiscard]] std::optional<CallMessage> decode_call_message(const Buffer& bytes);

template <class Call>
[[nodiscard]] Buffer encode_request_body(const typename Call::Request& request) {
  return codec::encode_to_buffer(request, Call::kRequestFields);
}

template <class Call>
[[nodiscard]] Buffer encode_response_body(const typename Call::Response& response) {
  return codec::encode_to_buffer(response, Call::kResponseFields);
}

/// Returns nullopt if `body` is malformed. The result's Buffers share its memory.
template <class Call>
[[nodiscard]] std::optional<typename Call::Request> decode_request_body(const Buffer& body) {
  return codec::decode_message<typename Call::Request>(body.view(), Call::kRequestFields, &body);
}

/// Like decode_request_body().
template <class Call>
[[nodiscard]] std::optional<typename Call::Response> decode_response_body(const Buffer& body) {
  return codec::decode_message<typename Call::Response>(body.view(), Call::kResponseFields, &body);
}

}  // namespace quorate::service
