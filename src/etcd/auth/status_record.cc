#include "etcd/auth/status_record.h"

#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::etcd::auth {

Buffer encode_status(const AuthStatus& status) {
  codec::Writer out;
  out.u8(status.is_enabled ? 1 : 0);
  out.u64(status.revision);
  return out.take_buffer();
}

Result<AuthStatus> decode_status(ByteView value) {
  codec::Reader in(value);
  const std::uint8_t enabled = in.u8();
  const AuthStatus status{.is_enabled = enabled == 1, .revision = in.u64()};
  codec::UnknownField unknown;
  if (codec::skip_added_fields(in, &unknown) && enabled <= 1 && status.revision > 0) {
    return status;
  }
  return unknown.is_present() ? fail(ErrorCode::newer_format, "the authentication record has " + unknown.text())
                              : fail(ErrorCode::corrupt, "the authentication record is not readable");
}

std::optional<AuthStatus> read_status(ByteView value) {
  const Result<AuthStatus> status = decode_status(value);
  return status ? std::optional(*status) : std::nullopt;
}

}  // namespace quorate::etcd::auth
