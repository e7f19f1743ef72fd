#include "cluster/zones.h"

#include <algorithm>
#include <utility>

#include "cluster/key_space_calls.h"
#include "codec/json.h"
#include "ranges/admin/messages.h"
#include "service/operator_call.h"
#include "terminal/table.h"

namespace quorate {
namespace {

bool is_cluster_voter(const health::ClusterSummary& summary, NodeId member) {
  return summary.services().front().report->membership.is_voter(member);
}

std::size_t count_voters_in(const doctor::Zone& zone, const health::ClusterSummary& summary) {
  return static_cast<std::size_t>(
      std::ranges::count_if(zone.members, [&](NodeId member) { return is_cluster_voter(summary, member); }));
}

}  // namespace

doctor::RangeLayout fetch_range_layout(const ClusterClient& cluster, const std::vector<NodeResponse>& members) {
  doctor::RangeLayout layout;
  for (const std::string& response : call_key_spaces(cluster, members, service::kInspectMethod, ranges::kNodesCall)) {
    const ranges::NodeList list = ranges::decode_node_list(response).value_or(ranges::NodeList());
    doctor::PlacedGroups& key_space = layout.key_spaces.emplace_back();
    key_space.replicas = list.replicas;
    for (const ranges::NodeTotals& one : list.nodes) {
      doctor::Zone& zone = layout.zones[one.node.zone];
      zone.members.insert(one.node.id);
      zone.replicas += one.replicas;
      zone.leaders += one.leaders;
      if (one.replicas > 0) {
        key_space.holders.insert(one.node.id);
      }
    }
  }
  layout.zones.erase("");
  return layout;
}

std::string describe_zones(const doctor::Zones& zones, const health::ClusterSummary& summary) {
  std::vector<std::vector<std::string>> rows = {{"ZONE", "MEMBERS UP", "VOTERS", "REPLICAS", "LEADERS"}};
  for (const auto& [name, zone] : zones) {
    rows.push_back({name, std::to_string(zone.count_up(summary)) + " of " + std::to_string(zone.members.size()),
                    std::to_string(count_voters_in(zone, summary)), std::to_string(zone.replicas),
                    std::to_string(zone.leaders)});
  }
  return zones.empty() ? "" : table_of(std::move(rows)) + "\n";
}

std::string zones_as_json(const doctor::Zones& zones, const health::ClusterSummary& summary) {
  std::vector<std::string> all;
  for (const auto& [name, zone] : zones) {
    all.push_back(json::Object()
                      .text("name", name)
                      .number("members", zone.members.size())
                      .number("members_up", zone.count_up(summary))
                      .number("voters", count_voters_in(zone, summary))
                      .number("replicas", zone.replicas)
                      .number("leaders", zone.leaders)
                      .done());
  }
  return json::list(all);
}

}  // namespace quorate
