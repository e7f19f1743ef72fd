#pragma once
// The user that a token stands for. A pure function, on the loop.

#include <optional>
#include <string_view>
#include <utility>

#include "etcd/api/credentials.h"
#include "etcd/service/kv_service.h"

namespace quorate::etcd {

/// Returns a client without a user if the token is not valid. `signed_tokens`: null for simple tokens.
[[nodiscard]] inline service::Client client_of_token(std::string_view token, service::KvService& service,
                                                     SignedTokens* signed_tokens, Instant now, Instant deadline) {
  if (signed_tokens != nullptr) {
    std::optional<SignedTokens::Claims> claims = signed_tokens->verify(token);
    return claims ? service::Client(deadline, std::move(claims->user), claims->revision) : service::Client(deadline);
  }
  std::optional<Buffer> user = service.tokens().use(token, now);
  return user ? service::Client(deadline, std::move(*user), service.store().auth().revision())
              : service::Client(deadline);
}

}  // namespace quorate::etcd
