#pragma once
// Everything that the rest of the code needs from a protocol: a core factory, and functions that format its messages
// and state.
//
// Each protocol's folder defines one Protocol; src/consensus/protocols has the list. Constants; functions are pure.

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "consensus/contract/core.h"

namespace quorate::consensus {

struct Protocol {
  CoreFactory cores;
  /// The name in flags, data directories and handshakes.
  [[nodiscard]] std::string_view name() const { return cores.protocol; }
  [[nodiscard]] bool keeps_log() const { return cores.keeps_log(); }
  [[nodiscard]] bool supports_quorum_sizes() const { return cores.supports_quorum_sizes; }

  /// The trace points that the simulator must reach over many runs. A point that no run emits indicates untested code.
  std::span<const std::string_view> trace_points;
  /// All trace points, including those that need a malformed message or a damaged disk. The scenarios reach each of
  /// them.
  std::span<const std::string_view> all_trace_points;

  /// Describes a message in one line, without a newline. Returns "(no message)" for invalid bytes. The text of a
  /// routine message begins with "heartbeat"; the diagram of a simulator run omits such messages.
  std::string (*describe_message)(ByteView message) = nullptr;
  /// Used by the model checker; may be null. Returns true if the message can no longer have an effect: a replica with
  /// this status, whose writes are all durable, will neither change state nor respond to it, in any later role or
  /// incarnation. Returning false is always safe.
  bool (*ignores)(const CoreStatus& replica, ByteView message) = nullptr;
  /// For the model checker: returns how many elections it takes to reach `term`. For a ballot, that is its round. If
  /// the function is null, the term itself is used.
  std::uint64_t (*round_of)(Term term) = nullptr;
  /// The hard state (SetState) as text: "term 2 vote n3". Empty bytes mean a new replica.
  std::string (*describe_state)(ByteView blob) = nullptr;
  /// The inverse of describe_state, for scenarios that start from persisted state. Returns nullopt if the text is
  /// invalid.
  std::optional<Buffer> (*parse_state)(std::string_view words) = nullptr;
  /// Describes a durable cell (SetCell) as text, beginning with its name. A protocol with a log may leave it null.
  std::string (*describe_cell)(ByteView cell, ByteView blob) = nullptr;
};

}  // namespace quorate::consensus
