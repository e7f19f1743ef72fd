#include "ranges/admin/range_map.h"

#include <algorithm>
#include <map>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "ranges/admin/key_text.h"

namespace quorate::ranges {
namespace {

constexpr std::uint64_t kMaxColumns = 400;
constexpr std::size_t kMaxListedSteps = 12;
constexpr std::size_t kShownKeyBytes = 48;

/// One cell of the range map: counts one node's replicas among the ranges of one column.
struct MapCell {
  std::uint64_t voters = 0;
  std::uint64_t leaders = 0;
  std::uint64_t arriving = 0;
};

std::string draw_column(std::span<const RangeView> ranges, std::span<const NodeView> nodes, std::size_t replicas,
                        const std::map<RangeId, const Step*>& moves) {
  std::vector<MapCell> cells(nodes.size() + 1);  // the last cell counts the nodes that have left
  const auto cell_of = [&](NodeId id) -> MapCell& {
    const NodeView* node = find_node(nodes, id);
    return node == nullptr ? cells.back() : cells[static_cast<std::size_t>(node - nodes.data())];
  };
  std::uint64_t size_bytes = 0;
  std::uint64_t load = 0;
  Condition worst = Condition::ok;
  for (const RangeView& range : ranges) {
    size_bytes += range.size_bytes;
    load += range.load;
    worst = std::max(worst, condition_of(range, nodes, replicas));
    ++cell_of(range.leader).leaders;
    for (const NodeId voter : range.descriptor->voters) {
      ++cell_of(voter).voters;
    }
    const auto move = moves.find(range.descriptor->id);
    for (const NodeId node : move == moves.end() ? range.descriptor->learners : move->second->voters) {
      cell_of(node).arriving += range.descriptor->has_voter(node) ? 0U : 1U;
    }
  }
  cells.pop_back();
  const auto cell_json = [](const MapCell& cell) {
    return json::list({std::to_string(cell.voters), std::to_string(cell.leaders), std::to_string(cell.arriving)});
  };
  const Descriptor& first = *ranges.front().descriptor;
  return json::Object()
      .number("id", first.id.value())
      .text("start", key_text(user_key_of(kind_of(first.id), first.start).substr(0, kShownKeyBytes)))
      .number("ranges", ranges.size())
      .number("size_bytes", size_bytes)
      .number("load", load)
      .text("state", name_of(worst))
      .add("cells", json::list(cells, cell_json))
      .done();
}

}  // namespace

std::string node_name(NodeId node, std::span<const NodeTotals> nodes) {
  const auto found = std::ranges::find(nodes, node, [](const NodeTotals& one) { return one.node.id; });
  return found == nodes.end() || found->node.name.empty() ? hex(node.value()) : found->node.name;
}

std::string step_text(const Step& step, std::span<const NodeTotals> nodes) {
  switch (step.kind) {
    case Step::Kind::move:
      return "moves to " + join(step.voters, ", ", [nodes](NodeId voter) { return node_name(voter, nodes); });
    case Step::Kind::lead: return "transfers its leadership to " + node_name(step.leader, nodes);
    case Step::Kind::merge: break;
  }
  return "absorbs range " + std::to_string(step.source.value());
}

json::Object node_json(const NodeTotals& totals) {
  return json::Object()
      .text("id", hex(totals.node.id.value()))
      .text("name", totals.node.name)
      .text("address", totals.address)
      .text("zone", totals.node.zone)
      .text("host", totals.node.host)
      .text("state", name_of(totals.node.health))
      .flag("is_draining", totals.node.is_draining)
      .number("replicas", totals.replicas)
      .number("leaders", totals.leaders)
      .number("size_bytes", totals.size_bytes)
      .number("load", totals.load);
}

std::string draw_map(const MapQuery& query, const NodeList& nodes, std::span<const RangeView> ranges,
                     std::span<const Step> steps) {
  std::vector<NodeView> views;
  for (const NodeTotals& totals : nodes.nodes) {
    views.push_back(totals.node);
  }
  std::map<RangeId, const Step*> moves;
  for (const Step& step : steps) {
    if (step.kind == Step::Kind::move) {
      moves.emplace(step.range, &step);
    }
  }
  const std::uint64_t total = ranges.size();
  const std::uint64_t count = query.count == 0 ? total : std::min(query.count, total);
  const std::uint64_t first = std::min(query.first, total - count);
  const std::uint64_t width = std::min(count, std::clamp<std::uint64_t>(query.columns, 1, kMaxColumns));
  const auto begin_of = [&](std::uint64_t column) { return static_cast<std::size_t>(first + column * count / width); };
  std::vector<std::string> columns;
  for (std::uint64_t i = 0; i < width; ++i) {
    columns.push_back(draw_column(ranges.subspan(begin_of(i), begin_of(i + 1) - begin_of(i)), views,
                                  static_cast<std::size_t>(nodes.replicas), moves));
  }
  const auto step_json = [&nodes](const Step& step) {
    return json::text("Range " + std::to_string(step.range.value()) + " " + step_text(step, nodes.nodes) + ": " +
                      step.reason);
  };
  return json::Object()
      .number("total", total)
      .number("first", first)
      .number("count", count)
      .add("nodes", json::list(nodes.nodes, [](const NodeTotals& one) { return node_json(one).done(); }))
      .add("columns", json::list(columns))
      .number("step_count", steps.size())
      .add("steps", json::list(steps.first(std::min(steps.size(), kMaxListedSteps)), step_json))
      .done();
}

}  // namespace quorate::ranges
