#pragma once
// The caller of a request, and how it is encoded with the request in the log and in the tables of the service.
//
// Layout: the kind of the caller (1 byte) and of the request (1 byte), the auth revision (varint), the user's name
// (sized), then the request's bytes. docs/internals/formats/command.md describes it. Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace quorate::etcd::auth {

struct Caller {
  enum class Kind : std::uint8_t {
    anonymous = 0,  ///< a client without token or certificate
    user = 1,
    node = 2,  ///< a node of the cluster itself, which may do everything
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

/// `caller` must not be anonymous. Anonymous requests are sent without this encoding.
[[nodiscard]] Buffer encode(const AuthenticatedRequest& request);
/// Nothing if malformed.
[[nodiscard]] std::optional<AuthenticatedRequest> read_authenticated_request(ByteView bytes);

/// A caller of any kind without a request, for a question to the leader: the kind (1 byte), the auth revision (varint),
/// the user's name (sized).
[[nodiscard]] std::string encode_caller(const Caller& caller);
/// Anonymous if malformed.
[[nodiscard]] Caller read_caller(ByteView bytes);

}  // namespace quorate::etcd::auth
