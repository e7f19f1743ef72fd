#include "zookeeper/tree/command.h"

#include <array>

#include "codec/reader.h"
#include "codec/short_writer.h"
#include "codec/writer.h"

namespace quorate::zookeeper::tree {
namespace {

std::int64_t signed64(codec::Reader& in) { return static_cast<std::int64_t>(in.u64()); }
std::int32_t signed32(codec::Reader& in) { return static_cast<std::int32_t>(in.u32()); }

template <class Command>
std::optional<Command> if_good(const codec::Reader& in, const Command& command) {
  return in.finished() ? std::optional(command) : std::nullopt;
}

/// Encodes the leading fields that write and batch commands share. The caller appends the encoded identities.
template <class Command>
codec::ShortWriter encode_sender(const Command& command) {
  codec::ShortWriter out;
  out.u64(static_cast<std::uint64_t>(command.session));
  out.varint(command.connect_index);
  out.varint(command.sequence);
  out.varint(command.identities.size());
  return out;
}

template <class Command>
Command decode_sender(codec::Reader& in) {
  Command command;
  command.session = signed64(in);
  command.connect_index = in.varint();
  command.sequence = in.varint();
  command.identities = in.sized_bytes();
  return command;
}

}  // namespace

WriteCommand WriteBatchCommand::take_first() {
  codec::Reader in(writes);
  const WriteCommand first{.session = session,
                           .connect_index = connect_index,
                           .sequence = sequence++,
                           .identities = identities,
                           .operation = signed32(in),
                           .body = in.sized_bytes()};
  writes = in.rest();
  return first;
}

void append_write(codec::Writer& writes, std::int32_t operation, ByteView body) {
  codec::ShortWriter head;
  head.u32(static_cast<std::uint32_t>(operation));
  head.varint(body.size());
  writes.bytes(head.view());
  writes.bytes(body);
}

Result<group::Command> decode_command(ByteView bytes, Version runs_as) {
  Result<group::Command> command = group::decode_command(bytes);
  if (command) {
    QUORATE_TRY(group::check_kind(command->header.kind, first_version_of(command->header.kind), runs_as));
  }
  return command;
}

Buffer encode(const ConnectCommand& command) {
  codec::Writer out;
  out.u64(static_cast<std::uint64_t>(command.session));
  out.u32(static_cast<std::uint32_t>(command.timeout_ms));
  out.bytes(command.password);
  return out.take_buffer();
}

Buffer encode(const WriteCommand& command) {
  codec::ShortWriter operation;
  operation.u32(static_cast<std::uint32_t>(command.operation));
  return Buffer::concat(std::array{encode_sender(command).view(), command.identities, operation.view(), command.body});
}

Buffer encode(const WriteBatchCommand& command) {
  return Buffer::concat(std::array{encode_sender(command).view(), command.identities, command.writes});
}

Buffer encode(const ExpireCommand& command) {
  codec::Writer out;
  out.u64(static_cast<std::uint64_t>(command.session));
  out.u64(command.connect_index);
  return out.take_buffer();
}

Buffer encode(const ToolCommand& command) {
  codec::Writer out;
  out.u32(static_cast<std::uint32_t>(command.operation));
  out.bytes(command.body);
  return out.take_buffer();
}

std::optional<ConnectCommand> decode_connect(ByteView bytes) {
  codec::Reader in(bytes);
  ConnectCommand command;
  command.session = signed64(in);
  command.timeout_ms = signed32(in);
  command.password = in.bytes(kPasswordBytes);
  return if_good(in, command);
}

std::optional<WriteCommand> decode_write(ByteView bytes) {
  codec::Reader in(bytes);
  auto command = decode_sender<WriteCommand>(in);
  command.operation = signed32(in);
  command.body = in.rest();
  return if_good(in, command);
}

std::optional<WriteBatchCommand> decode_write_batch(ByteView bytes) {
  codec::Reader in(bytes);
  auto command = decode_sender<WriteBatchCommand>(in);
  command.writes = bytes.substr(in.offset());
  do {
    static_cast<void>(in.u32());
    static_cast<void>(in.sized_bytes());
  } while (!in.at_end());
  return if_good(in, command);
}

std::optional<ExpireCommand> decode_expire(ByteView bytes) {
  codec::Reader in(bytes);
  ExpireCommand command;
  command.session = signed64(in);
  command.connect_index = in.u64();
  return if_good(in, command);
}

std::optional<ToolCommand> decode_tool(ByteView bytes) {
  codec::Reader in(bytes);
  ToolCommand command;
  command.operation = signed32(in);
  command.body = in.rest();
  return if_good(in, command);
}

}  // namespace quorate::zookeeper::tree
