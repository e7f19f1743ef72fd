#pragma once
// The reports of a healthy cluster, in which a test breaks one thing.

#include <string>
#include <vector>

#include "node/health/report.h"

namespace quorate::health {

/// Members 1, 2 and so on, named n1, n2 and so on, run the services "keys" and "tree". All vote, and n1 leads both.
inline std::vector<NodeReport> healthy_reports(std::uint64_t members = 3) {
  std::vector<NodeReport> reports;
  std::vector<NodeId> all;
  while (all.size() < members) {
    all.emplace_back(all.size() + 1);
  }
  const auto name_of = [](NodeId node) { return "n" + std::to_string(node.value()); };
  for (const NodeId self : all) {
    NodeReport& report = reports.emplace_back();
    report.self = self;
    report.name = name_of(self);
    report.disk = {.free_bytes = 50ULL << 30, .total_bytes = 100ULL << 30};
    for (const NodeId other : all) {
      if (other != self) {
        report.peers.push_back({.node = other, .name = name_of(other), .urls = "http://" + name_of(other)});
      }
    }
    for (const std::string name : {"keys", "tree"}) {
      ServiceReport& service = report.services.emplace_back();
      service.name = name;
      service.start_hint = "--" + name;
      service.first_group = GroupId(report.services.size());
      service.leader = all.front();
      service.term = Term(2);
      service.commit = LogIndex(100);
      service.membership.voters = all;
    }
  }
  return reports;
}

}  // namespace quorate::health
