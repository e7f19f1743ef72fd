#include <optional>
#include <type_traits>
#include <variant>

#include "consensus/contract/message_fields.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/core.h"
#include "consensus/multipaxos/describe.h"
#include "consensus/multipaxos/multipaxos.h"
#include "consensus/multipaxos/trace_points.h"
#include "consensus/multipaxos/wire.h"

namespace quorate::multipaxos {
namespace {

std::unique_ptr<consensus::Core> make(const consensus::CoreConfig& config, consensus::PersistedState state) {
  return std::make_unique<MultiPaxosCore>(config, std::move(state));
}

Buffer state_after_snapshot(EntryId snapshot) {
  return encode(AcceptorState{.promised = snapshot.term, .proposer = {}, .votes = {}});
}

/// Returns the promise that a phase-1 Promise or a phase-2 acceptance implies.
std::optional<consensus::ImpliedPromise> promise_in(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return std::nullopt;
  }
  if (const auto* promise = std::get_if<Promise>(&*decoded)) {
    return consensus::ImpliedPromise{.kind = consensus::ImpliedPromise::Kind::promised, .term = promise->ballot};
  }
  if (const auto* accepted = std::get_if<Accepted>(&*decoded)) {
    return consensus::ImpliedPromise{.kind = consensus::ImpliedPromise::Kind::accepted, .term = accepted->ballot};
  }
  return std::nullopt;
}

std::uint64_t round_of(Term term) { return Ballot::of(term).round; }

/// True if `message` can never again affect the replica (Protocol::ignores). This relies on two facts: a replica's
/// promised ballot never decreases, even across restarts, and no node campaigns twice in one ballot.
bool ignores(const consensus::CoreStatus& replica, ByteView message) {
  using consensus::is_one_of;
  using consensus::Role;
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return false;
  }
  return std::visit(
      [&replica](const auto& one) {
        using One = std::remove_cvref_t<decltype(one)>;
        constexpr bool is_promise = is_one_of<One, Promise, PromisedRun>;
        constexpr bool is_acceptance = is_one_of<One, Accepted>;
        constexpr bool is_for_leader = is_one_of<One, HeartbeatResponse, DecideAck>;
        // Accept is not listed, because an Accept with an old ballot is not ignored: the replica responds with Refused.
        constexpr bool is_for_follower = is_one_of<One, Decide, CampaignNow>;
        if (one.ballot < replica.term) {
          return is_promise || is_acceptance || is_for_leader || is_for_follower || is_one_of<One, Refused>;
        }
        if (one.ballot > replica.term) {
          return false;
        }
        const bool cannot_lead = replica.role == Role::follower || replica.role == Role::learner;
        const bool is_late_promise = is_promise && replica.role != Role::candidate;
        const bool needs_leader = is_acceptance || is_for_leader;
        return is_one_of<One, Refused> || is_late_promise || (needs_leader && cannot_lead);
      },
      *decoded);
}

}  // namespace

const consensus::Protocol& protocol() {
  const auto& names = consensus::kTraceNames<kTracePrefix, TracePoint>;
  static const consensus::Protocol kProtocol{
      .cores = {.protocol = "multipaxos",
                .make = &make,
                .supports_quorum_sizes = true,
                .node_ids_break_ties = true,
                .ids_identify_prefix = false,
                .state_after_snapshot = &state_after_snapshot,
                .promise_in = &promise_in},
      .trace_points = std::span(names).first(static_cast<std::size_t>(kFirstRareTracePoint)),
      .all_trace_points = names,
      .describe_message = &describe_message,
      .ignores = &ignores,
      .round_of = &round_of,
      .describe_state = &describe_state,
      .parse_state = &parse_state};
  return kProtocol;
}

}  // namespace quorate::multipaxos
