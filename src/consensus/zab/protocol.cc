#include "consensus/replicated_log/describe.h"
#include "consensus/replicated_log/stale_messages.h"
#include "consensus/zab/core.h"
#include "consensus/zab/describe.h"
#include "consensus/zab/zab.h"

namespace quorate::zab {
namespace {

/// Returns the epoch that the sender of an AckEpoch has promised, or in which the sender of an AppendAccepted has
/// accepted entries.
std::optional<consensus::ImpliedPromise> promise_in(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return std::nullopt;
  }
  if (const auto* promise = std::get_if<AckEpoch>(&*decoded); promise != nullptr && promise->promised) {
    return consensus::ImpliedPromise{consensus::ImpliedPromise::Kind::promised, promise->term};
  }
  if (const auto* accepted = std::get_if<AppendAccepted>(&*decoded)) {
    return consensus::ImpliedPromise{consensus::ImpliedPromise::Kind::accepted, accepted->term};
  }
  return std::nullopt;
}

bool ignores(const consensus::CoreStatus& replica, ByteView message) {
  const std::optional<Message> decoded = decode(message);
  return decoded &&
         std::visit([&replica](const auto& one) { return consensus::is_stale<AckEpoch>(replica, one); }, *decoded);
}

}  // namespace

std::unique_ptr<consensus::Core> make_zab(const consensus::CoreConfig& config, consensus::PersistedState state) {
  return std::make_unique<ZabCore>(config, std::move(state));
}

/// Node ids break ties only in phase 0, which the model checker skips (CoreConfig::pre_vote is off). So
/// node_ids_break_ties is false.
const consensus::Protocol& protocol() {
  const auto& names = consensus::kSharedAndOwnNames<kTracePrefix, TracePoint>;
  static const consensus::Protocol kProtocol{
      .cores = {.protocol = "zab",
                .make = &make_zab,
                .supports_weights = true,
                .ids_identify_prefix = true,
                .uses_members_before_commit = true,
                .state_after_snapshot = &consensus::state_after_snapshot,
                .promise_in = &promise_in},
      .trace_points = std::span(names).first(consensus::kCommonReplicatedLogPoints +
                                             static_cast<std::size_t>(kFirstRareTracePoint)),
      .all_trace_points = names,
      .describe_message = &describe_message,
      .ignores = &ignores,
      .describe_state = &consensus::describe_state,
      .parse_state = &consensus::parse_state};
  return kProtocol;
}

}  // namespace quorate::zab
