#include "net/client/login.h"

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::client {

std::string Login::request() const {
  constexpr std::uint32_t kNameField = 1;  // of etcdserverpb.AuthenticateRequest
  constexpr std::uint32_t kPasswordField = 2;
  return codec::FieldWriter().bytes(kNameField, user_).bytes(kPasswordField, password_).take();
}

std::string Login::forwarded_token(const std::string& authority) const {
  if (member_tokens_.empty()) {
    return token();
  }
  const auto found = member_tokens_.find(authority);
  return found == member_tokens_.end() ? "" : found->second;
}

std::string Login::token_in(std::string_view response) {
  constexpr std::uint32_t kTokenField = 2;  // of etcdserverpb.AuthenticateResponse
  std::string token;
  (void)codec::read_fields<kTokenField>(response, token);
  return token;
}

void Login::handle_response(std::string_view response) {
  const std::scoped_lock lock(mutex_);
  token_ = token_in(response);
}

}  // namespace quorate::client
