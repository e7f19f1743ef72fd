#include "register/client/client.h"

#include <utility>

#include "quorate/register.pb.h"

namespace quorate::write_once {
namespace {

constexpr std::string_view kPropose = "/quorate.v1.Register/Propose";
constexpr std::string_view kLearn = "/quorate.v1.Register/Learn";

}  // namespace

RegisterClient::RegisterClient(std::vector<std::string> endpoints, Duration timeout)
    : nodes_(std::move(endpoints), client::Security(),
             {.connect_timeout_ms = static_cast<int>(timeout / std::chrono::milliseconds(1))}) {}

Result<Decision> RegisterClient::propose(std::string_view key, std::string_view value) {
  v1::ProposeRequest request;
  request.set_key(std::string(key));
  request.set_value(std::string(value));
  const Result<std::string> bytes = nodes_.call_any(kPropose, request.SerializeAsString());
  QUORATE_TRY(bytes);
  v1::ProposeResponse response;
  if (!response.ParseFromString(*bytes)) {
    return fail(ErrorCode::io, "the node sent a malformed response");
  }
  return Decision{.value = response.value(), .is_yours = response.is_yours()};
}

Result<std::optional<std::string>> RegisterClient::learn(std::string_view key) {
  v1::LearnRequest request;
  request.set_key(std::string(key));
  const Result<std::string> bytes = nodes_.call_any(kLearn, request.SerializeAsString());
  QUORATE_TRY(bytes);
  v1::LearnResponse response;
  if (!response.ParseFromString(*bytes)) {
    return fail(ErrorCode::io, "the node sent a malformed response");
  }
  return response.is_decided() ? std::optional(response.value()) : std::nullopt;
}

}  // namespace quorate::write_once
