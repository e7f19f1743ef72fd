#include "service/operator_call.h"

#include <cstdint>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::service {

std::string encode_operator_request(std::string_view name, ByteView request) {
  return codec::FieldWriter().bytes(1, name).bytes(2, request).take();
}

bool is_recovery_request(const OperatorCalls& calls, ByteView message) {
  ByteView name;
  ByteView request;
  if (!codec::read_fields<1, 2>(message, name, request)) {
    return false;
  }
  // A recovery also asks for key spaces that this member does not serve.
  const auto call = calls.find(name);
  return call == calls.end() || call->second.is_for_recovery;
}

bool needs_operator(const OperatorCalls& calls, ByteView message) {
  ByteView name;
  ByteView request;
  if (!codec::read_fields<1, 2>(message, name, request)) {
    return true;
  }
  const auto call = calls.find(name);
  return call != calls.end() && call->second.needs_root && call->second.needs_operator;
}

void serve_operator_request(const OperatorCalls& calls, const Buffer& message, const OperatorCaller& caller,
                            OperatorCall::Done done) {
  ByteView name;
  ByteView request;
  if (!codec::read_fields<1, 2>(message.view(), name, request)) {
    done(fail(ErrorCode::invalid, "the request is malformed"));
  } else if (const auto call = calls.find(name); call == calls.end()) {
    done(fail(ErrorCode::foreign, "no service on this member implements that call"));
  } else if (call->second.check_and_serve) {
    call->second.check_and_serve(Buffer::copy_of(request), caller, std::move(done));
  } else if (call->second.needs_root && !caller.is_root) {
    done(fail(ErrorCode::permission_denied,
              "the call " + call->first + " needs the method " + std::string(kCommandMethod)));
  } else {
    call->second.serve(request.empty() ? Buffer() : message.slice_of(request), std::move(done));
  }
}

std::string encode_operator_response(const Result<std::string>& response) {
  codec::FieldWriter message;
  return response
             ? message.bytes(1, *response).take()
             : message.number(2, std::to_underlying(response.error().code) + 1U).bytes(3, response.error().text).take();
}

Result<std::string> decode_operator_response(ByteView message) {
  ByteView response;
  std::uint8_t code = 0;
  ByteView reason;
  if (!codec::read_fields<1, 2, 3>(message, response, code, reason)) {
    return fail(ErrorCode::invalid, "the member's response is malformed");
  }
  return code == 0 ? Result<std::string>(response) : fail(static_cast<ErrorCode>(code - 1), std::string(reason));
}

}  // namespace quorate::service
