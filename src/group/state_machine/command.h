#pragma once
// The log entry of one request to a replicated service: a small header that the leader writes, then the request's bytes
// as the client encoded them. They are never encoded again.
//
// Layout (little-endian): docs/internals/formats/command.md. The command contains times, decisions of the leader and
// its origin. So applying it needs no clock, no random numbers and no setting of the node.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "base/version.h"

namespace quorate::group {

/// Identifies a request in the whole cluster: the node that received it from the client, that node's incarnation, and a
/// number.
struct RequestOrigin {
  NodeId origin;
  Incarnation incarnation;
  std::uint64_t number = 0;
  friend bool operator==(const RequestOrigin&, const RequestOrigin&) = default;
};

struct CommandHeader {
  std::uint8_t kind = 1;  ///< defined by the service; not 0
  RequestOrigin request;
  WallTime time;
  /// A value that the leader chooses on behalf of all replicas. Its meaning depends on `kind`; 0 means no value.
  std::uint64_t decided = 0;
};

struct Command {
  CommandHeader header;
  ByteView request;  ///< points into the decoded bytes
};

[[nodiscard]] Buffer encode_command(const CommandHeader& header, ByteView request);
/// The inverse of encode_command(). Fails on an unknown format version, or if the bytes are too short.
[[nodiscard]] Result<Command> decode_command(ByteView bytes);

/// Fails if a node that runs as version `runs_as` cannot apply commands of this kind. `first` is the first version that
/// supports the kind, or nullopt if the kind is unknown to this program.
[[nodiscard]] Status check_kind(std::uint8_t kind, std::optional<Version> first, Version runs_as);

}  // namespace quorate::group
