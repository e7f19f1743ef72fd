#include "node/health/resource_findings.h"

#include <gtest/gtest.h>

#include "node/health/trends.h"

namespace quorate::health {
namespace {

TEST(ResourceFindings, AnnounceEachResourceBeforeItIsFull) {
  for (const Resource resource : {Resource::memory, Resource::inodes, Resource::connections, Resource::client_memory}) {
    Trends trends(std::chrono::seconds(1));
    const auto kind_at = [&](std::uint64_t used) {
      NodeReport node{.self = NodeId(1), .services = {ServiceReport()}};
      node.resources.push_back({.resource = resource, .used = used, .limit = 100, .is_full = used >= 100});
      trends.complete(Instant(), node);
      std::vector<Finding> findings;
      evaluate_resources(decode_report(encode_report(node)).value(), findings);
      return findings.empty() ? "" : findings.front().kind;
    };
    const std::string name(resource_name(resource));
    const std::uint64_t warning = resource == Resource::inodes ? 90 : 80;
    EXPECT_EQ(kind_at(warning - 1), "");
    EXPECT_EQ(kind_at(warning + 1), name + "_nearly_full");
    EXPECT_EQ(kind_at(100), name + "_full");
    EXPECT_EQ(kind_at(warning - 1), name + "_nearly_full");
    EXPECT_EQ(kind_at(warning - 6), "");
  }
}

TEST(ResourceFindings, DoNotAdviseDeletionsToAMemberThatDropsThem) {
  for (const bool drops : {false, true}) {
    NodeReport node{.self = NodeId(1), .disk = {.is_nearly_full = true, .is_below_reserve = true}};
    for (const Resource resource : {Resource::memory, Resource::disk}) {
      node.resources.push_back({.resource = resource, .is_full = true, .is_nearly_full = true, .drops_entries = drops});
    }
    node.services.emplace_back();
    std::vector<Finding> findings;
    evaluate_resources(decode_report(encode_report(node)).value(), findings);
    ASSERT_EQ(findings.size(), 2U);
    for (const Finding& finding : findings) {
      EXPECT_EQ(finding.advice.contains("replace this member"), drops) << finding.advice;
    }
  }
}

}  // namespace
}  // namespace quorate::health
