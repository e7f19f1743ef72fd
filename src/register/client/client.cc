#include "register/client/client.h"

#include "net/client/rpc_client.h"
#include "quorate/register.pb.h"

namespace quorate::write_once {
namespace {

constexpr std::string_view kPropose = "/quorate.v1.Register/Propose";
constexpr std::string_view kLearn = "/quorate.v1.Register/Learn";

}  // namespace

Result<Decision> RegisterClient::propose(std::string_view key, std::string_view value) {
  v1::ProposeRequest request;
  request.set_key(std::string(key));
  request.set_value(std::string(value));
  const Result<std::string> bytes = send_request(kPropose, request.SerializeAsString());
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
  const Result<std::string> bytes = send_request(kLearn, request.SerializeAsString());
  QUORATE_TRY(bytes);
  v1::LearnResponse response;
  if (!response.ParseFromString(*bytes)) {
    return fail(ErrorCode::io, "the node sent a malformed response");
  }
  return response.is_decided() ? std::optional(response.value()) : std::nullopt;
}

Result<std::string> RegisterClient::send_request(std::string_view path, std::string_view message) {
  const auto timeout_ms = std::chrono::duration_cast<std::chrono::milliseconds>(timeout_).count();
  Result<std::string> bytes = fail(ErrorCode::invalid, "no endpoint given");
  for (std::size_t i = 0; i < endpoints_.size(); ++i) {
    const std::size_t at = (first_ + i) % endpoints_.size();
    bytes = client::call_node(endpoints_[at], path, message, static_cast<int>(timeout_ms));
    if (bytes) {
      first_ = at;
      return bytes;
    }
  }
  return bytes;
}

}  // namespace quorate::write_once
