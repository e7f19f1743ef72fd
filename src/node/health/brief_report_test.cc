#include "node/health/brief_report.h"

#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "node/health/bottleneck_findings.h"
#include "node/health/evaluation.h"
#include "node/health/reports_for_test.h"

namespace quorate::health {
namespace {

/// Replaces each report but the first by what a client makes of its brief one. Returns the bytes that were sent.
std::size_t fetch_briefly(std::vector<NodeReport>& reports) {
  const NodeReport reference = reports.front();
  std::size_t bytes = 0;
  for (NodeReport& report : reports) {
    const bool is_brief =
        omit_common_part(report, report.self == reference.self ? 0 : digest_of_common_part(reference));
    bytes += encode_report(report).size();
    report = *decode_report(encode_report(report));
    if (is_brief) {
      restore_common_part(report, reference, "http://" + reference.name);
    }
  }
  return bytes;
}

std::string everything_shown(const std::vector<NodeReport>& reports) {
  const ClusterSummary summary(reports);
  std::vector<Finding> findings = evaluate(summary);
  evaluate_bottlenecks(summary, findings);
  std::string text;
  for (const Finding& finding : findings) {
    text += finding.kind + ": " + finding.headline + "; " + finding.impact + "; " + finding.advice + "\n";
  }
  for (const NodeReport& report : summary.reports()) {
    text += report.name + " " + std::to_string(report.election_timeout().value_or(Duration()).count()) + "\n";
  }
  return text;
}

void lose_every_third_member(std::vector<NodeReport>& reports) {
  std::erase_if(reports, [](const NodeReport& report) { return report.self.value() % 3 == 0; });
  for (NodeReport& report : reports) {
    for (PeerReport& peer : report.peers) {
      peer.is_linked = peer.node.value() % 3 != 0;
      peer.link_error.text = peer.is_linked ? "" : "connection refused";
      peer.restarts = 1;
    }
  }
}

TEST(BriefReport, bytes_grow_linearly_also_while_a_zone_is_down) {
  for (const bool loses_zone : {false, true}) {
    const auto bytes_of = [loses_zone](std::uint64_t members) {
      std::vector<NodeReport> reports = healthy_reports(members);
      if (loses_zone) {
        lose_every_third_member(reports);
      }
      return fetch_briefly(reports);
    };
    EXPECT_LT(bytes_of(120), 11 * bytes_of(12));
  }
}

TEST(BriefReport, findings_are_those_of_full_reports) {
  using Reports = std::vector<NodeReport>;
  // The faults are seen only by n5, about n7.
  const auto link = [](Reports& all) -> PeerReport& { return all[4].peers[5]; };
  const std::vector<std::function<void(Reports&)>> faults = {
      [&](Reports& all) { link(all).is_linked = false; },
      [&](Reports& all) { link(all).relay = NodeId(2); },
      [&](Reports& all) { link(all).restarts = 5; },
      [&](Reports& all) { link(all).saturated_percent = 50; },
      [&](Reports& all) { link(all).clock_offset = std::chrono::seconds(9); },
      [&](Reports& all) { all[4].peers[0].timeout = std::chrono::seconds(2); },
      [&](Reports& all) {
        all[4].services[0].leader = NodeId();
        link(all).timeout = std::chrono::seconds(2);
      },
      [&](Reports& all) {
        all[4].services[1].term = Term(3);
        all[4].services[1].membership.learners = {NodeId(99)};
      },
      [&](Reports& all) {
        lose_every_third_member(all);
        all[3].peers[4].link_error = {"lost data", peer::RefusalCode::other_data_dir, NodeId(6)};
      },
      lose_every_third_member};
  for (const auto& fault : faults) {
    Reports reports = healthy_reports(9);
    fault(reports);
    const std::string expected = everything_shown(reports);
    EXPECT_NE(expected, everything_shown(healthy_reports(9)));
    fetch_briefly(reports);
    EXPECT_EQ(everything_shown(reports), expected);
  }
}

TEST(BriefReport, the_leader_and_a_member_of_another_cluster_report_in_full) {
  std::vector<NodeReport> reports = healthy_reports();
  const std::uint64_t digest = digest_of_common_part(reports[1]);
  EXPECT_FALSE(omit_common_part(reports[0], digest));
  reports[2].cluster = ClusterId(7);
  EXPECT_FALSE(omit_common_part(reports[2], digest));
  EXPECT_TRUE(omit_common_part(reports[1], digest));
}

}  // namespace
}  // namespace quorate::health
