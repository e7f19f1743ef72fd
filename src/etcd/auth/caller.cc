#include "etcd/auth/caller.h"

#include <array>

#include "base/assert.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::etcd::auth {

Buffer encode(const AuthenticatedRequest& request) {
  QUORATE_ASSERT(request.caller.kind != Caller::Kind::anonymous, "there is a caller to name", request.kind);
  codec::Writer head;
  head.u8(static_cast<std::uint8_t>(request.caller.kind));
  head.u8(request.kind);
  head.varint(request.caller.revision);
  head.sized_bytes(request.caller.user);
  const std::array<ByteView, 2> parts = {head.view(), request.request};
  return Buffer::concat(parts);
}

std::optional<AuthenticatedRequest> read_authenticated_request(ByteView bytes) {
  codec::Reader in(bytes);
  AuthenticatedRequest read;
  read.caller.kind = static_cast<Caller::Kind>(in.u8());
  read.kind = in.u8();
  read.caller.revision = in.varint();
  read.caller.user = in.sized_bytes();
  const bool is_known = read.caller.kind == Caller::Kind::user || read.caller.kind == Caller::Kind::node;
  if (!in.ok() || !is_known || read.kind == 0) {
    return std::nullopt;
  }
  read.request = in.rest();
  return read;
}

std::string encode_caller(const Caller& caller) {
  codec::Writer out;
  out.u8(static_cast<std::uint8_t>(caller.kind));
  out.varint(caller.revision);
  out.sized_bytes(caller.user);
  return std::string(out.view());
}

Caller read_caller(ByteView bytes) {
  codec::Reader in(bytes);
  Caller caller;
  caller.kind = static_cast<Caller::Kind>(in.u8());
  caller.revision = in.varint();
  caller.user = in.sized_bytes();
  return in.ok() && caller.kind <= Caller::Kind::node ? caller : Caller();
}

}  // namespace quorate::etcd::auth
