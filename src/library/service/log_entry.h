#pragma once
// The content of a log entry of a user's group: a sequence of operations, which one member has collected in one loop
// iteration. It follows the header of group/state_machine/command.h.
//
// Format: docs/internals/formats/library.md. Pure.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::library {

/// The group::CommandHeader::kind of every command in a user's group. In these commands, CommandHeader::decided is a
/// seed for the state machine's random numbers.
inline constexpr std::uint8_t kOperationsKind = 1;

struct Operation {
  enum class Kind : std::uint8_t {
    command = 1,
    command_once = 2,
    open_session = 3,
    close_session = 4,
    raise_version = 5,
    command_after = 6  ///< a command_once with `after`
  };
  Kind kind = Kind::command;
  std::uint64_t session = 0;  ///< for command_once and close_session
  /// The command's sequence number in its session. For open_session: the timeout in ms. For raise_version: the new
  /// version.
  std::uint64_t number = 0;
  ByteView command{};
  std::uint64_t after = 0;  ///< the number that the session must have reached (session_order.h)
};

inline void write_operation(codec::Writer& out, const Operation& operation) {
  out.u8(static_cast<std::uint8_t>(operation.kind));
  if (operation.kind != Operation::Kind::command) {
    out.u64(operation.session);
    out.varint(operation.number);
  }
  if (operation.kind == Operation::Kind::command_after) {
    out.varint(operation.after);
  }
  out.sized_bytes(operation.command);
}

/// Decodes the next operation; nullopt if it is malformed or this binary does not know its kind.
[[nodiscard]] inline std::optional<Operation> read_operation(codec::Reader& in) {
  Operation operation{.kind = static_cast<Operation::Kind>(in.u8())};
  if (operation.kind != Operation::Kind::command) {
    operation.session = in.u64();
    operation.number = in.varint();
  }
  operation.after = operation.kind == Operation::Kind::command_after ? in.varint() : 0;
  operation.command = in.sized_bytes();
  const bool is_known = operation.kind >= Operation::Kind::command && operation.kind <= Operation::Kind::command_after;
  return in.ok() && is_known ? std::optional(operation) : std::nullopt;
}

}  // namespace quorate::library
