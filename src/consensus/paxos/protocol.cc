#include "consensus/paxos/core.h"
#include "consensus/paxos/describe.h"
#include "consensus/paxos/paxos.h"
#include "consensus/paxos/trace_points.h"
#include "consensus/paxos/wire.h"

namespace quorate::paxos {
namespace {

using consensus::ImpliedPromise;

std::unique_ptr<consensus::CellCore> make_cells(const consensus::CoreConfig& config, consensus::PersistedState state) {
  return std::make_unique<PaxosCore>(config, std::move(state));
}

/// Without a log there is no state after a snapshot.
Buffer state_after_snapshot(EntryId /*snapshot*/) { return {}; }

std::optional<ImpliedPromise> promise_in(ByteView bytes) {
  const std::optional<Message> message = decode(bytes);
  if (!message) {
    return std::nullopt;
  }
  if (const auto* promise = std::get_if<Promise>(&*message)) {
    return ImpliedPromise{.kind = ImpliedPromise::Kind::promised,
                          .term = promise->ballot.term(),
                          .cell = promise->cell,
                          .incarnation = promise->ballot.incarnation};
  }
  if (const auto* accept = std::get_if<Accept>(&*message)) {
    return ImpliedPromise{.kind = ImpliedPromise::Kind::proposed,
                          .term = accept->ballot.term(),
                          .cell = accept->cell,
                          .value = accept->value,
                          .incarnation = accept->ballot.incarnation};
  }
  if (const auto* accepted = std::get_if<Accepted>(&*message)) {
    return ImpliedPromise{.kind = ImpliedPromise::Kind::accepted,
                          .term = accepted->ballot.term(),
                          .cell = accepted->cell,
                          .incarnation = accepted->ballot.incarnation};
  }
  return std::nullopt;
}

}  // namespace

const consensus::Protocol& protocol() {
  const auto& names = consensus::kTraceNames<kTracePrefix, TracePoint>;
  static const consensus::Protocol kProtocol{
      .cores = {.protocol = "paxos",
                .make_cells = &make_cells,
                .supports_quorum_sizes = true,
                .node_ids_break_ties = true,
                .state_after_snapshot = &state_after_snapshot,
                .promise_in = &promise_in},
      .trace_points = std::span(names).first(static_cast<std::size_t>(kFirstRareTracePoint)),
      .all_trace_points = names,
      .describe_message = &describe_message,
      .round_of = [](Term term) { return term.value() >> 32; },
      .describe_state = &describe_state,
      .parse_state = &parse_state,
      .describe_cell = &describe_cell};
  return kProtocol;
}

}  // namespace quorate::paxos
