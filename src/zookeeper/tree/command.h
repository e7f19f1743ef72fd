#pragma once
// The commands of the znode store. In the log, each follows the header of group/state_machine/command.h.
// docs/internals/formats/znode.md describes the format.
//
// These are value types. Their views point into the bytes that they were decoded from.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/writer.h"
#include "group/state_machine/command.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::tree {

/// The kinds of commands in the log. A client operation added in a later version needs a new kind: an older binary
/// stops at an unknown kind, but would treat an unknown operation as a failed request and diverge.
enum class CommandKind : std::uint8_t {
  connect = 1,  ///< opens a session, or resumes it on another connection
  write = 2,    ///< a client's request
  expire = 3,   ///< expires a session; valid only in the term of the leader that proposed it
  tool = 4,     ///< an internal or tool request: it has no session and all permissions
  // 5 is reserved for tests
  // since version 2
  write_batch = 6,  ///< several writes from one client
  // since version 4
  checkpoint = 7,  ///< group/state_machine/lease_checkpoint.h
};

/// The first version that can apply commands of this kind, or nothing if the kind is unknown.
[[nodiscard]] constexpr std::optional<Version> first_version_of(std::uint8_t kind) {
  switch (static_cast<CommandKind>(kind)) {
    case CommandKind::connect:
    case CommandKind::write:
    case CommandKind::expire:
    case CommandKind::tool: return 0;
    case CommandKind::write_batch: return 2;
    case CommandKind::checkpoint: return 4;
  }
  return std::nullopt;
}

/// Like group::decode_command, but also fails on an unknown kind. `runs_as`: the version that this node runs as.
[[nodiscard]] Result<group::Command> decode_command(ByteView bytes, Version runs_as);

inline constexpr std::size_t kPasswordBytes = 16;

struct ConnectCommand {
  std::int64_t session = 0;  ///< 0: create a new session
  std::int32_t timeout_ms = 0;
  ByteView password;  ///< the session's password, kPasswordBytes long
};

/// `connect_index` is the log index of the client's connect command. `sequence` numbers the writes of that connection
/// from 1. Together they preserve the order of a client's writes: see store.h.
struct WriteCommand {
  std::int64_t session = 0;
  std::uint64_t connect_index = 0;
  std::uint64_t sequence = 0;
  ByteView identities;  ///< encoded by Caller::encode()
  std::int32_t operation = 0;
  ByteView body;
};

/// Several writes with consecutive sequence numbers. The batch has the same effects and replies as one WriteCommand per
/// write (docs/internals/design/requests.md#batches-of-zookeeper-writes).
struct WriteBatchCommand {
  std::int64_t session = 0;
  std::uint64_t connect_index = 0;
  std::uint64_t sequence = 0;  ///< the sequence number of the first write
  ByteView identities;
  ByteView writes;  ///< built with append_write(); at least one

  /// Removes and returns the first write. `writes` must not be empty.
  [[nodiscard]] WriteCommand take_first();
};

/// Appends a request to WriteBatchCommand::writes.
void append_write(codec::Writer& writes, std::int32_t operation, ByteView body);

struct ExpireCommand {
  std::int64_t session = 0;
  /// The log index of the session's last connect command, as the leader saw it. If the client has reconnected since,
  /// this command has no effect.
  std::uint64_t connect_index = 0;
};

/// A request without a client session, from ZnodeService::propose() or read(). ACLs are not checked.
struct ToolCommand {
  std::int32_t operation = 0;
  ByteView body;
};

[[nodiscard]] Buffer encode(const ConnectCommand& command);
[[nodiscard]] Buffer encode(const WriteCommand& command);
[[nodiscard]] Buffer encode(const WriteBatchCommand& command);
[[nodiscard]] Buffer encode(const ExpireCommand& command);
[[nodiscard]] Buffer encode(const ToolCommand& command);

// These return nothing if the input is malformed.
[[nodiscard]] std::optional<ConnectCommand> decode_connect(ByteView bytes);
[[nodiscard]] std::optional<WriteCommand> decode_write(ByteView bytes);
[[nodiscard]] std::optional<WriteBatchCommand> decode_write_batch(ByteView bytes);
[[nodiscard]] std::optional<ExpireCommand> decode_expire(ByteView bytes);
[[nodiscard]] std::optional<ToolCommand> decode_tool(ByteView bytes);

/// The leader's settings, which it stores in group::CommandHeader::decided of `write`, `write_batch` and `tool`
/// commands, beside a PackedBudget.
enum class LeaderFlags : std::uint8_t { allows_ttl = 1, enforces_quota = 2, skips_acl = 4 };

}  // namespace quorate::zookeeper::tree
