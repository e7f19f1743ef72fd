#include "ranges/hosting/metrics.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "ranges/service/key_space.h"

namespace quorate::server {
namespace {

/// Each node reports the same, so a dashboard takes the maximum.
void add_key_space_metrics(Metrics& metrics, const ranges::KeySpace& space, const ranges::Census& census) {
  metrics.gauge("quorate_ranges", "Ranges in the key space.", static_cast<double>(census.ranges));
  metrics.gauge("quorate_ranges_size_bytes", "Keys and values of all ranges, each counted once.",
                static_cast<double>(census.size_bytes));
  metrics.gauge("quorate_ranges_steps", "Moves, merges and transfers of leadership under way.",
                static_cast<double>(space.steps().size()));
  const auto add_unwell = [&metrics](const char* problem, const std::vector<ranges::RangeId>& which) {
    metrics.gauge("quorate_ranges_unwell", "Ranges of the key space that have this problem.",
                  static_cast<double>(which.size()), {{"problem", problem}});
  };
  add_unwell("no_majority", census.no_majority);
  add_unwell("no_leader", census.no_leader);
  add_unwell("few_replicas", census.few_replicas);
  add_unwell("not_apart", census.not_apart);
  add_unwell("too_large", census.too_large);
  for (const std::string_view state : {"up", "down", "dead", "draining"}) {
    const auto has_state = [state](const ranges::NodeTotals& one) {
      return state == "draining" ? one.node.is_draining : state == ranges::name_of(one.node.health);
    };
    metrics.gauge("quorate_ranges_nodes", "Nodes that serve ranges. A draining node is also up, down or dead.",
                  static_cast<double>(std::ranges::count_if(census.nodes, has_state)), {{"state", std::string(state)}});
  }
}

}  // namespace

void add_range_metrics(Metrics& metrics, const ranges::KeySpace& space, const ranges::Census& census, NodeId self) {
  add_key_space_metrics(metrics, space, census);
  const ranges::KeySpaceCounts counts = space.counts();
  const auto gauge = [&metrics](std::string_view name, std::string_view help, std::uint64_t value) {
    metrics.gauge(name, help, static_cast<double>(value));
  };
  const auto counter = [&metrics](std::string_view name, std::string_view help, std::uint64_t value) {
    metrics.counter(name, help, static_cast<double>(value));
  };
  const auto own = std::ranges::find(census.nodes, self, [](const ranges::NodeTotals& one) { return one.node.id; });
  gauge("quorate_ranges_replicas", "Replicas of ranges on this node.", counts.replicas);
  gauge("quorate_ranges_replicas_size_bytes", "Keys and values of the replicas on this node.",
        own == census.nodes.end() ? 0 : own->size_bytes);
  gauge("quorate_ranges_replicas_without_leader", "Replicas on this node that know no leader.", counts.without_leader);
  gauge("quorate_ranges_leaders", "Ranges that this node leads.", counts.leaders);
  counter("quorate_ranges_reads_total", "Reads of ranges on this node.", counts.reads);
  counter("quorate_ranges_writes_total", "Writes to ranges on this node.", counts.writes);
  counter("quorate_ranges_splits_total", "Splits of ranges that this node led.", counts.splits);
  counter("quorate_ranges_merges_total", "Merges into ranges that this node led.", counts.merges);
  counter("quorate_ranges_moves_total", "Moves of replicas of ranges that this node led.", counts.moves);
  counter("quorate_ranges_transfers_total", "Transfers of a range's leadership from this node.", counts.transfers);
  counter("quorate_ranges_elections_total", "Elections that replicas on this node have won.", counts.elections);
}

}  // namespace quorate::server
