#include "group/state_machine/command.h"

#include <array>
#include <string>

#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/short_writer.h"

namespace quorate::group {
namespace {

constexpr std::uint8_t kCommandVersion = 1;
// A command layout with added fields between header and request. Only later versions write it.
constexpr std::uint8_t kCommandVersionWithAddedFields = 2;
constexpr std::size_t kHeaderSize = 42;

}  // namespace

Buffer encode_command(const CommandHeader& header, ByteView request) {
  codec::ShortWriter out;
  out.u8(kCommandVersion);
  out.u8(header.kind);
  out.u64(header.request.origin.value());
  out.u64(header.request.incarnation.value());
  out.u64(header.request.number);
  out.u64(static_cast<std::uint64_t>(header.time.unix_ms));
  out.u64(header.decided);
  return Buffer::concat(std::array{out.view(), request});
}

Result<Command> decode_command(ByteView bytes) {
  codec::Reader in(bytes);
  const std::uint8_t version = in.u8();
  Command command;
  command.header.kind = in.u8();
  if (in.ok() && version != kCommandVersion && version != kCommandVersionWithAddedFields) {
    return fail(version > kCommandVersion ? ErrorCode::newer_format : ErrorCode::corrupt,
                "command has version " + std::to_string(version) + ", this program knows versions up to " +
                    std::to_string(kCommandVersionWithAddedFields));
  }
  command.header.request.origin = NodeId(in.u64());
  command.header.request.incarnation = Incarnation(in.u64());
  command.header.request.number = in.u64();
  command.header.time.unix_ms = static_cast<std::int64_t>(in.u64());
  command.header.decided = in.u64();
  if (!in.ok()) {
    return fail(ErrorCode::corrupt, "command has " + std::to_string(bytes.size()) + " bytes, its header alone has " +
                                        std::to_string(kHeaderSize));
  }
  codec::UnknownField unknown;
  if (version == kCommandVersionWithAddedFields && !codec::skip_sized_added_fields(in, &unknown)) {
    return unknown.is_present() ? fail(ErrorCode::newer_format, "command has " + unknown.text())
                                : fail(ErrorCode::corrupt, "the added fields of a command are not readable");
  }
  command.request = in.rest();
  return command;
}

Status check_kind(std::uint8_t kind, std::optional<Version> first, Version runs_as) {
  if (first && *first <= runs_as) {
    return {};
  }
  return fail(ErrorCode::newer_format, "command is of the unknown kind " + std::to_string(kind) +
                                           ", which a newer version has added; this node runs as version " +
                                           std::to_string(runs_as));
}

}  // namespace quorate::group
