#pragma once
// The map of ranges over nodes, for the web UI (src/ranges/hosting/page/ranges.js).
//
// Neighbouring ranges share a column, so the size of the map does not depend on the number of ranges. Pure.

#include <span>
#include <string>

#include "codec/json.h"
#include "ranges/admin/messages.h"

namespace quorate::ranges {

/// Returns the map of ranges that `query` asks for, as JSON. `ranges` must contain all ranges, sorted by key.
[[nodiscard]] std::string draw_map(const MapQuery& query, const NodeList& nodes, std::span<const RangeView> ranges,
                                   std::span<const Step> steps);

/// Describes `step` as the rest of a sentence that starts with "Range 7", such as "moves to n1, n2, n4".
[[nodiscard]] std::string step_text(const Step& step, std::span<const NodeTotals> nodes);
/// The node's name, or its id if it is not among `nodes`.
[[nodiscard]] std::string node_name(NodeId node, std::span<const NodeTotals> nodes);
[[nodiscard]] json::Object node_json(const NodeTotals& totals);

}  // namespace quorate::ranges
