// The quorum sizes with which a node may start, and the error message for each invalid choice (P-12).

#include "server/config/quorum_sizes.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"

namespace quorate::server {
namespace {

const consensus::Protocol& one_that(bool takes_sizes) {
  return **std::ranges::find(protocols::all(), takes_sizes, &consensus::Protocol::supports_quorum_sizes);
}

MemberOptions with(std::optional<std::uint32_t> phase_1, std::optional<std::uint32_t> phase_2) {
  MemberOptions options;
  options.phase_1_quorum = phase_1;
  options.phase_2_quorum = phase_2;
  return options;
}

std::string bootstrapped(const MemberOptions& options, std::size_t voters,
                         const consensus::Protocol& protocol = one_that(true)) {
  const Result<quorum::PhaseSizes> sizes = sizes_of_new_cluster(options, protocol, voters);
  return sizes ? sizes->text() : sizes.error().text;
}

std::string stored(const MemberOptions& options, quorum::PhaseSizes sizes,
                   const consensus::Protocol& protocol = one_that(true)) {
  const Status checked = check_stored_sizes(options, protocol, sizes, "this is a cluster");
  return checked ? "ok" : checked.error().text;
}

TEST(quorum_choice, a_new_cluster_has_the_given_sizes_or_majorities) {
  EXPECT_EQ(bootstrapped(with({}, {}), 5), "a majority and a majority");
  EXPECT_EQ(bootstrapped(with({}, {}), 5, one_that(false)), "a majority and a majority");
  EXPECT_EQ(bootstrapped(with(4, 2), 5), "4 and 2");
  EXPECT_EQ(bootstrapped(with(4, {}), 5), "4 and a majority");
  EXPECT_EQ(bootstrapped(with(0, 3), 5), "a majority and 3");
}

TEST(quorum_choice, sizes_that_do_not_fit_are_refused_naming_flags_values_and_limit) {
  EXPECT_EQ(
      bootstrapped(with(3, 2), 5),
      "--phase-1-quorum=3 and --phase-2-quorum=2 might not intersect among the 5 members in --initial-cluster, so "
      "a decided value could be overwritten: their sum must be greater than 5");
  EXPECT_TRUE(
      bootstrapped(with({}, 2), 5).starts_with("--phase-1-quorum=0 (a majority, 3) and --phase-2-quorum=2 might not"));
  EXPECT_EQ(bootstrapped(with(1, 2), 1),
            "--phase-2-quorum=2 exceeds the 1 member in --initial-cluster: such a quorum can never be reached");
  EXPECT_TRUE(bootstrapped(with(6, 5), 5).starts_with("--phase-1-quorum=6 exceeds the 5 members"));
}

TEST(quorum_choice, a_protocol_without_phases_takes_none) {
  const consensus::Protocol& other = one_that(false);
  const std::string name(other.name());
  for (const std::string& refusal : {bootstrapped(with(2, {}), 3, other), stored(with(2, {}), {}, other)}) {
    EXPECT_TRUE(refusal.starts_with("--phase-1-quorum=2: " + name + " always uses majority quorums")) << refusal;
    EXPECT_NE(refusal.find(one_that(true).name()), std::string::npos) << refusal;
  }
  EXPECT_EQ(stored(with({}, {}), {.phase_1 = 4, .phase_2 = 2}, other),
            "this is a cluster whose quorum sizes are 4 and 2 (phase 1 and phase 2), which " + name +
                " does not support; start this node with that cluster's --consensus");
}

TEST(quorum_choice, a_cluster_keeps_its_sizes) {
  const quorum::PhaseSizes sizes{.phase_1 = 4, .phase_2 = 2};
  EXPECT_EQ(stored(with({}, {}), sizes), "ok");
  EXPECT_EQ(stored(with(4, {}), sizes), "ok");
  EXPECT_EQ(stored(with(4, 2), sizes), "ok");
  EXPECT_EQ(stored(with(4, 3), sizes),
            "this is a cluster whose quorum sizes are 4 and 2 (phase 1 and phase 2), but --phase-1-quorum=4 "
            "--phase-2-quorum=3 specifies different sizes; quorum sizes are fixed at bootstrap: omit the flags, "
            "or create a new cluster with an empty --data-dir");
  EXPECT_TRUE(stored(with(3, {}), {}).starts_with("this is a cluster whose quorum sizes are a majority and a majority"))
      << "a majority is another size when the members change";
  EXPECT_EQ(stored(with(0, 0), {}), "ok");
}

}  // namespace
}  // namespace quorate::server
