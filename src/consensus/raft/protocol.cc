#include "consensus/raft/core.h"
#include "consensus/raft/describe.h"
#include "consensus/raft/raft.h"
#include "consensus/raft/trace_points.h"
#include "consensus/raft/wire.h"
#include "consensus/replicated_log/describe.h"
#include "consensus/replicated_log/stale_messages.h"

namespace quorate::raft {
namespace {

/// Returns the term in which the message's sender has granted a vote or accepted entries; nullopt for other messages.
std::optional<consensus::ImpliedPromise> promise_in(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return std::nullopt;
  }
  if (const auto* vote = std::get_if<VoteResponse>(&*decoded); vote != nullptr && vote->granted) {
    return consensus::ImpliedPromise{consensus::ImpliedPromise::Kind::promised, vote->term};
  }
  if (const auto* accepted = std::get_if<AppendAccepted>(&*decoded)) {
    return consensus::ImpliedPromise{consensus::ImpliedPromise::Kind::accepted, accepted->term};
  }
  return std::nullopt;
}

std::optional<consensus::Vote> vote_of(ByteView message) {
  using Kind = consensus::Vote::Kind;
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return std::nullopt;
  }
  if (const auto* requested = std::get_if<VoteRequest>(&*decoded)) {
    return consensus::Vote{Kind::requested, requested->term, requested->last};
  }
  if (const auto* vote = std::get_if<VoteResponse>(&*decoded); vote != nullptr && vote->granted) {
    return consensus::Vote{vote->conditional ? Kind::conditional : Kind::given, vote->term, {}};
  }
  return std::nullopt;
}

bool ignores(const consensus::CoreStatus& replica, ByteView message) {
  const std::optional<Message> decoded = decode(message);
  return decoded &&
         std::visit([&replica](const auto& one) { return consensus::is_stale<VoteResponse>(replica, one); }, *decoded);
}

}  // namespace

std::unique_ptr<consensus::Core> make_raft(const consensus::CoreConfig& config, consensus::PersistedState state) {
  return std::make_unique<RaftCore>(config, std::move(state));
}

const consensus::Protocol& protocol() {
  const auto& names = consensus::kSharedAndOwnNames<kTracePrefix, TracePoint>;
  static const consensus::Protocol kProtocol{
      .cores = {.protocol = "raft",
                .make = &make_raft,
                .supports_weights = true,
                .ids_identify_prefix = true,
                .uses_members_before_commit = true,
                .state_after_snapshot = &consensus::state_after_snapshot,
                .promise_in = &promise_in,
                .vote_of = &vote_of},
      .trace_points = std::span(names).first(consensus::kCommonReplicatedLogPoints +
                                             static_cast<std::size_t>(kFirstRareTracePoint)),
      .all_trace_points = names,
      .describe_message = &describe_message,
      .ignores = &ignores,
      .describe_state = &consensus::describe_state,
      .parse_state = &consensus::parse_state};
  return kProtocol;
}

}  // namespace quorate::raft
