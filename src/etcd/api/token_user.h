#pragma once
// Resolves a token to its user. A pure function, on the loop.

#include <optional>
#include <string_view>
#include <utility>

#include "etcd/api/auth_interfaces.h"
#include "etcd/service/kv_service.h"

namespace quorate::etcd {

/// Returns the client that `token` identifies; anonymous if it is invalid. `token_signer` is null unless JWT is used.
[[nodiscard]] inline Client client_of_token(std::string_view token, KvService& service, TokenSigner* token_signer,
                                            Instant now, Instant deadline) {
  if (token_signer != nullptr) {
    std::optional<TokenSigner::Claims> claims = token_signer->verify(token);
    return claims ? Client(deadline, std::move(claims->user), claims->revision) : Client(deadline);
  }
  std::optional<Buffer> user = service.tokens().use(token, now);
  return user ? Client(deadline, std::move(*user), service.store().auth().revision()) : Client(deadline);
}

}  // namespace quorate::etcd
