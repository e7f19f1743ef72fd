#include "service/operator_call.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "codec/field_list.h"

namespace quorate::service {
namespace {

struct NamedRequest {
  ByteView name;
  ByteView request;
};
constexpr auto kNamedRequestFields = [](auto& field, auto& named) { field.in_order(named.name, named.request); };

std::optional<NamedRequest> decode_named_request(ByteView message) {
  return codec::decode_message<NamedRequest>(message, kNamedRequestFields);
}

/// Has either a response, or a code and a reason.
struct CallOutcome {
  std::optional<ByteView> response;
  std::uint8_t code = 0;  ///< the ErrorCode plus 1
  std::optional<ByteView> reason;
};
constexpr auto kCallOutcomeFields = [](auto& field, auto& outcome) {
  field(1, outcome.response);
  field.if_set(2, outcome.code);
  field(3, outcome.reason);
};

}  // namespace

std::string encode_operator_request(std::string_view name, ByteView request) {
  return codec::encode_message(NamedRequest{name, request}, kNamedRequestFields);
}

bool is_recovery_request(const OperatorCalls& calls, ByteView message) {
  const std::optional<NamedRequest> named = decode_named_request(message);
  if (!named) {
    return false;
  }
  // A recovery also asks for key spaces that this member does not serve.
  const auto call = calls.find(named->name);
  return call == calls.end() || call->second.is_for_recovery;
}

bool needs_operator(const OperatorCalls& calls, ByteView message) {
  const std::optional<NamedRequest> named = decode_named_request(message);
  if (!named) {
    return true;
  }
  const auto call = calls.find(named->name);
  return call != calls.end() && call->second.needs_root && call->second.needs_operator;
}

bool is_backup_request(const OperatorCalls& calls, ByteView message) {
  const std::optional<NamedRequest> named = decode_named_request(message);
  if (!named) {
    return false;
  }
  // A backup must learn that this member does not serve a key space, so that it tries the next one.
  const auto call = calls.find(named->name);
  return call == calls.end() || (call->second.is_for_backup != nullptr && call->second.is_for_backup(named->request));
}

void serve_operator_request(const OperatorCalls& calls, const Buffer& message, const OperatorCaller& caller,
                            OperatorCall::Done done) {
  const std::optional<NamedRequest> named = decode_named_request(message.view());
  if (!named) {
    done(fail(ErrorCode::invalid, "the request is malformed"));
  } else if (const auto call = calls.find(named->name); call == calls.end()) {
    done(fail(ErrorCode::foreign, "no service on this member implements that call"));
  } else if (call->second.check_and_serve) {
    call->second.check_and_serve(Buffer::copy_of(named->request), caller, std::move(done));
  } else if (call->second.needs_root && !caller.is_root &&
             !(caller.has_backup_role && is_backup_request(calls, message.view()))) {
    done(fail(ErrorCode::permission_denied,
              "the call " + call->first + " needs the method " + std::string(kCommandMethod)));
  } else {
    call->second.serve(named->request.empty() ? Buffer() : message.slice_of(named->request), std::move(done));
  }
}

std::string encode_operator_response(const Result<std::string>& response) {
  CallOutcome outcome;
  if (response) {
    outcome.response = *response;
  } else {
    outcome.code = static_cast<std::uint8_t>(std::to_underlying(response.error().code) + 1U);
    outcome.reason = response.error().text;
  }
  return codec::encode_message(outcome, kCallOutcomeFields);
}

Result<std::string> decode_operator_response(ByteView message) {
  CallOutcome outcome;
  if (!codec::decode_into(message, outcome, kCallOutcomeFields)) {
    return fail(ErrorCode::invalid, "the member's response is malformed");
  }
  if (outcome.code != 0) {
    return fail(static_cast<ErrorCode>(outcome.code - 1), std::string(outcome.reason.value_or("")));
  }
  return std::string(outcome.response.value_or(""));
}

}  // namespace quorate::service
