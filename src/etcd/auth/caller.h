#pragma once
// The caller of a request, and its encoding together with the request in the log and in the service's tables.
//
// Layout: the caller's kind (1 byte), the request's kind (1 byte), the auth revision (varint), the user name
// (length-prefixed), then the request. See docs/internals/formats/command.md. Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace quorate::etcd::auth {

struct Caller {
  enum class Kind : std::uint8_t {
    anonymous = 0,  ///< a client without token or certificate
    user = 1,
    node = 2,  ///< a node of this cluster, which has all permissions
  };
  Kind kind = Kind::anonymous;
  ByteView user;
  std::uint64_t revision = 0;  ///< the auth revision at which the user was authenticated

  [[nodiscard]] static Caller node() { return {.kind = Kind::node}; }
};

/// A request with its caller. The views point into the encoded bytes.
struct AuthenticatedRequest {
  Caller caller;
  std::uint8_t kind = 0;
  ByteView request;
};

/// Encodes a request together with its caller, who must not be anonymous: anonymous requests are sent unwrapped.
[[nodiscard]] Buffer encode(const AuthenticatedRequest& request);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<AuthenticatedRequest> read_authenticated_request(ByteView bytes);

/// Encodes a caller of any kind without a request, for a query to the leader: the kind (1 byte), the auth revision
/// (varint), and the user name (length-prefixed).
[[nodiscard]] std::string encode_caller(const Caller& caller);
/// The inverse of encode_caller(). Returns an anonymous caller if the bytes are malformed.
[[nodiscard]] Caller read_caller(ByteView bytes);

}  // namespace quorate::etcd::auth
