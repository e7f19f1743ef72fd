#pragma once
// A client's certificates as bytes, so that they can be verified later, on another thread and against other CAs.

#include <string>

#include "base/bytes.h"
#include "net/tls/credentials.h"
#include "net/tls/openssl.h"

namespace quorate::tls {

/// Concatenates the certificates in DER. `intermediates` may be null.
[[nodiscard]] std::string encode_chain(const X509& leaf, const STACK_OF(X509) * intermediates);

/// Returns the leaf if a listener with `files` would accept this chain from a client, wherever that connects from.
/// Otherwise null. It does not prove that the client has the key: the handshake that received the chain did.
[[nodiscard]] Certificate verify_encoded_chain(ByteView chain, const LoadedFiles& files);

}  // namespace quorate::tls
