#pragma once
// One step of one replica: runs the real core, and applies its effects to the disk as the core's contract requires.
//
// Invariants:
//   1. Equal replicas with equal inputs have equal results, so results can be cached.
//   2. The disk confirms writes in order, and a crash keeps a prefix of the unconfirmed ones.
//   3. With state-space reduction (`reduced` in bounds.h), a write is durable immediately unless the disk hangs. No
//      behaviour is lost: to other nodes a slow write looks like delayed messages, and only a crash tells them apart.
// Pure functions.

#include <string>
#include <variant>
#include <vector>

#include "simulator/explore/bounds.h"
#include "simulator/explore/replica.h"

namespace quorate::explore {

enum class InputKind : std::uint8_t {
  election = 1,  ///< the election timer fires, repeatedly if needed, until the node requests votes
  heartbeat,     ///< the leader's heartbeat is due
  retry,         ///< a proposer that was rejected retries
  notice,        ///< the leader's timer for a delayed commit notification fires
  deliver,       ///< a message arrives; argument: the packet's number
  confirm,       ///< the oldest unsynced write becomes durable
  hang,          ///< from now on the disk syncs nothing
  crash,         ///< the node crashes and restarts at once; argument: how many unsynced writes the disk kept
  propose,       ///< a client proposes a command; argument: the command's number
  read,          ///< a client requests a read; argument: the read's request id
  reconfigure,   ///< a membership change is requested; argument: an index into Bounds::targets
};

struct StepInput {
  InputKind kind = InputKind::deliver;
  std::uint32_t argument = 0;
};

// Observations: the events of a step that the invariants need.
struct BecameLeader {
  Term term;
};
/// A replica in `term` has decided the entries after `before`, up to `up_to`.
struct DecidedUpTo {
  LogIndex before;
  LogIndex up_to;
  Term term;
  bool leads = false;
};
/// A decision in a protocol without a log.
struct DecidedCell {
  std::string cell;
  std::string value;
};
struct ReadServed {
  RequestId request_id;
  LogIndex index;  ///< the read index; without a log, the number of cells that the replica knows to be decided
};
/// The read will not be served.
struct ReadDropped {
  RequestId request_id;
};
/// The step violated an invariant that concerns only this replica.
struct InvariantViolated {
  std::string text;
};
using Observation = std::variant<BecameLeader, DecidedUpTo, DecidedCell, ReadServed, ReadDropped, InvariantViolated>;

struct StepResult {
  Replica next;  ///< the replica after the step; seal() has been called on it
  std::vector<Packet> sent;
  std::vector<Observation> observations;
};

/// Creates the replica `id` in its first incarnation, with an empty disk.
[[nodiscard]] Replica first_incarnation(const Model& model, NodeId id);

/// Applies `input` to a copy of `replica`. `packet` is the message to deliver, or null. If `scenario` is not null, it
/// receives one line of text per event.
[[nodiscard]] StepResult take_step(const Model& model, const Replica& replica, const StepInput& input,
                                   const Packet* packet, std::vector<std::string>* scenario);

}  // namespace quorate::explore
