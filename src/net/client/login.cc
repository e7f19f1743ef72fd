#include "net/client/login.h"

#include "codec/proto_fields.h"
#include "codec/writer.h"

namespace quorate::client {

std::string Login::request() const {
  codec::Writer out;
  out.varint(1U << 3U | 2U);
  out.sized_bytes(user_);
  out.varint(2U << 3U | 2U);
  out.sized_bytes(password_);
  return std::string(out.view());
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
