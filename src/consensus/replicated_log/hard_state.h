#pragma once
// The durable state besides the log: term and vote (Raft paper, figure 2). In ZAB these are the accepted epoch, and the
// node to which it was promised.
//
// Layout: a layout byte (1), term and vote as varints, added fields (codec/added_fields.h). The state is durable before
// any message that reveals it is sent.

#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/added_fields.h"

namespace quorate::consensus {

struct HardState {
  Term term;
  NodeId vote;  ///< the node that got this node's vote in `term`; none: no vote yet
  friend bool operator==(const HardState&, const HardState&) = default;
};

[[nodiscard]] Buffer encode(const HardState& state);
/// Returns nullopt if the bytes are invalid, or have a critical field that this version does not know. Such a field is
/// stored in `unknown`. Empty bytes give the state of a new replica.
[[nodiscard]] std::optional<HardState> decode_hard_state(ByteView bytes, codec::UnknownField* unknown = nullptr);

/// Returns the encoded hard state of a replica that has just received `snapshot` (CoreFactory::state_after_snapshot).
[[nodiscard]] Buffer state_after_snapshot(EntryId snapshot);

}  // namespace quorate::consensus
