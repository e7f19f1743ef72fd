// `quorate range recover`: replaces the ranges that have lost their majority for good.

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "range/commands.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

struct Recovery {
  ranges::RangeReport range;
  NodeId survivor;
  ranges::RangeId parent{};  ///< set if the lost range was never reported; then `range` has only its keys

  [[nodiscard]] ranges::RangeId named_range() const { return parent.is_none() ? range.descriptor.id : parent; }
  [[nodiscard]] std::string_view loss() const {
    const ranges::Descriptor& descriptor = range.descriptor;
    return descriptor.has_voter(survivor)    ? "the last writes; more if that node has crashed or was behind"
           : descriptor.has_member(survivor) ? "any keys: this replica was still being copied"
                                             : "ALL KEYS: no replica is left";
  }
};

/// The last leader has the most writes. After it come the voters, the learners, and last a node without a replica.
NodeId choose_survivor(const ranges::NodeList& nodes, const ranges::RangeReport& range) {
  std::pair<int, NodeId> best;
  for (const ranges::NodeTotals& one : nodes.nodes) {
    const NodeId id = one.node.id;
    const int rank = range.descriptor.has_voter(id)    ? (id == range.leader ? 5 : 4)
                     : range.descriptor.has_member(id) ? 3
                     : one.is_usable()                 ? 2
                                                       : 1;
    if (one.node.health == ranges::NodeView::Health::up && rank > best.first) {
      best = {rank, id};
    }
  }
  return best.second;
}

/// Fails if a node of the range is silent, but not declared lost. It may come back, and may have the only copy.
Status check_silent_nodes(const RangeClient& client, const ranges::Descriptor& range, const std::vector<NodeId>& lost) {
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    if (range.has_voter(one.node.id) && one.node.health != ranges::NodeView::Health::up &&
        !std::ranges::binary_search(lost, one.node.id)) {
      return fail(ErrorCode::invalid, "range " + std::to_string(range.id.value()) + " also has a voter on " +
                                          one.node.name +
                                          ", which is silent. Start it, or add it to --lost. Nothing was changed");
    }
  }
  return {};
}

Result<std::vector<Recovery>> plan_recoveries(RangeClient& client, const Options& options,
                                              const std::vector<NodeId>& lost) {
  std::vector<Recovery> recoveries;
  ranges::Descriptor left;
  const auto add_gap_before = [&](const std::string& start) {
    if (options.ranges.empty() && !left.end.empty() && (start.empty() || left.end < start)) {
      const ranges::RangeReport child{.descriptor = {.start = left.end, .end = start}};
      recoveries.push_back({child, choose_survivor(client.nodes(), child), left.id});
    }
  };
  QUORATE_TRY(client.for_each_range({.limit = options.limit}, [&](const ranges::RangeReport& range) {
    add_gap_before(range.descriptor.start);
    left = range.descriptor;
    const bool is_named = std::ranges::find(options.ranges, range.descriptor.id.value()) != options.ranges.end();
    if (range.condition == ranges::Condition::no_majority && (is_named || options.ranges.empty())) {
      recoveries.push_back({range, choose_survivor(client.nodes(), range)});
      left = {};  // its heir also gets the keys of children that were never reported
    }
  }));
  add_gap_before("");
  for (const Recovery& recovery : recoveries) {
    QUORATE_TRY(check_silent_nodes(client, recovery.range.descriptor, lost));
  }
  return recoveries;
}

Result<std::vector<Recovery>> plan_all_recoveries(RangeClient& client, const Options& options,
                                                  const std::vector<NodeId>& lost) {
  std::vector<Recovery> all;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const Result<std::vector<Recovery>> recoveries = plan_recoveries(client, options, lost);
    QUORATE_TRY(recoveries);
    all.insert(all.end(), recoveries->begin(), recoveries->end());
  }
  return all;
}

void print_recoveries(const RangeClient& client, const std::vector<Recovery>& recoveries, std::FILE* out) {
  std::vector<std::vector<std::string>> rows = {{"RANGE", "VOTERS", "CONTINUES ON", "MAY BE LOST", "KEYS"}};
  for (const Recovery& one : recoveries) {
    const ranges::Descriptor& range = one.range.descriptor;
    rows.push_back({one.parent.is_none() ? std::to_string(range.id.value()) : "unknown", client.names_of(range.voters),
                    client.name_of(one.survivor), std::string(one.loss()), interval_text(range)});
  }
  std::fputs(table_of(std::move(rows)).c_str(), out);
  if (ranges::kind_of(recoveries.back().named_range()) == ranges::KeySpaceKind::transactional) {
    std::fputs("A transaction that loses a write here keeps its other writes. A restored backup has no such parts.\n",
               out);
  }
  std::fflush(out);
}

std::string recoveries_json(const RangeClient& client, const std::vector<Recovery>& recoveries) {
  return json::list(recoveries, [&client](const Recovery& one) {
    const ranges::Descriptor& range = one.range.descriptor;
    return json::Object()
        .number("id", range.id.value())
        .text("key_space", ranges::label_of(ranges::kind_of(one.named_range())))
        .text("start_hex", bytes_to_hex(range.start))
        .text("end_hex", bytes_to_hex(range.end))
        .text("survivor", client.name_of(one.survivor))
        .text("may_be_lost", one.loss())
        .done();
  });
}

}  // namespace

Status recover_ranges(RangeClient& client, const Options& options) {
  const Result<std::vector<NodeId>> lost = client.find_nodes(options.lost);
  QUORATE_TRY(lost);
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    if (one.node.health == ranges::NodeView::Health::up && std::ranges::binary_search(*lost, one.node.id)) {
      return fail(ErrorCode::invalid, one.node.name + " is up, so it is not lost; leave it out of --lost");
    }
  }
  const Result<std::vector<Recovery>> recoveries = plan_all_recoveries(client, options, *lost);
  QUORATE_TRY(recoveries);
  if (options.is_json()) {
    print_line(recoveries_json(client, *recoveries));
  }
  std::FILE* const out = options.is_json() ? stderr : stdout;
  if (recoveries->empty()) {
    std::fprintf(out, "nothing to do: %s ranges have a majority\n", options.ranges.empty() ? "all" : "these");
    return {};
  }
  print_recoveries(client, *recoveries, out);
  if (!options.accepts_loss) {
    return fail(
        ErrorCode::invalid,
        "nothing was changed. Acknowledged writes may be lost, as the table says. If a lost node can be started, "
        "do that instead. Otherwise make sure that none ever starts again, and add --accept-data-loss");
  }
  Progress progress;
  for (std::size_t done = 0; const Recovery& one : *recoveries) {
    client.use(ranges::kind_of(one.named_range()));
    QUORATE_TRY(client.order(ranges::RecoverOrder{.range = one.named_range(),
                                                  .survivor = one.survivor,
                                                  .lost = *lost,
                                                  .is_unreported_child = !one.parent.is_none()}));
    progress.tell("recovered " + std::to_string(++done) + " of " + std::to_string(recoveries->size()) + " ranges");
  }
  std::fprintf(out, "recovered %zu %s, with new ids; the other replicas are being added\n", recoveries->size(),
               recoveries->size() == 1 ? "range" : "ranges");
  for (const NodeId node : *lost) {
    std::fprintf(out, "next: quorate range drain %s --remove\n", client.name_of(node).c_str());
  }
  return {};
}

}  // namespace quorate::range_cli
