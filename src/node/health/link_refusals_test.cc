#include "node/health/link_refusals.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

TEST(LinkRefusals, AReportCarriesTheCodeOfAnError) {
  using peer::LinkError;
  using peer::RefusalCode;
  const auto received = [](const LinkError& sent) {
    NodeReport report{.self = NodeId(1), .peers = {{.link_error = sent}}};
    report.services.emplace_back();
    return decode_report(encode_report(report)).value().peers.at(0).link_error;
  };
  const std::string lost = "lost data: node a previously had a different data directory";
  EXPECT_EQ(received({"timed out"}), LinkError{"timed out"});
  const LinkError with_code{lost, RefusalCode::duplicate, NodeId(2)};
  EXPECT_EQ(received(with_code), with_code);
  EXPECT_EQ(find_refusal_cause(with_code.refusal)->kind, "member_old_copy");
}

}  // namespace
}  // namespace quorate::health
