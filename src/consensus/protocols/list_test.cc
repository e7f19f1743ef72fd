#include <algorithm>
#include <set>

#include "consensus/protocols/each_protocol_for_test.h"

namespace quorate::protocols {
namespace {

class EachProtocol : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, EachProtocol, each(), name_of_case);

/// Every function that other folders call is set.
TEST_P(EachProtocol, IsWhole) {
  const consensus::Protocol& protocol = *GetParam();
  EXPECT_EQ(find(protocol.name(), all()), &protocol);
  EXPECT_EQ(protocol.name().find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_"), std::string_view::npos);
  ASSERT_TRUE((protocol.cores.make != nullptr) != (protocol.cores.make_cells != nullptr)) << "one kind of core";
  ASSERT_TRUE(protocol.cores.state_after_snapshot != nullptr);
  ASSERT_TRUE(protocol.describe_message != nullptr && protocol.describe_state != nullptr &&
              protocol.parse_state != nullptr);
  EXPECT_EQ(protocol.describe_message("\xFFno message"), "(no message)");
  const std::set<std::string_view> all(protocol.all_trace_points.begin(), protocol.all_trace_points.end());
  EXPECT_EQ(all.size(), protocol.all_trace_points.size()) << "every trace point has its own name";
  for (const std::string_view point : protocol.trace_points) {
    EXPECT_TRUE(all.contains(point)) << point;
    EXPECT_TRUE(point.starts_with(std::string(protocol.name()) + ".")) << point;
  }
}

class EachOrdered : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, EachOrdered, each_ordered(), name_of_case);

/// A replica can start from the state that a restore writes.
TEST_P(EachOrdered, BeginsBehindASnapshot) {
  const consensus::Protocol& protocol = *GetParam();
  const EntryId snapshot{LogIndex(7), Term(1)};
  consensus::CoreConfig config;
  config.self = NodeId(1);
  config.incarnation = Incarnation(1);
  consensus::PersistedState state;
  state.state = protocol.cores.state_after_snapshot(snapshot);
  state.discarded = snapshot;
  state.applied = snapshot.index;
  state.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  const std::unique_ptr<consensus::Core> core = protocol.cores.make(config, std::move(state));
  EXPECT_EQ(core->status().commit, snapshot.index);
  EXPECT_GE(core->status().term, snapshot.term);
  EXPECT_EQ(core->status().membership.voters.size(), 3U);
}

TEST(Protocols, KeepALogOrDecideCells) {
  EXPECT_FALSE(ordered().empty());
  for (const consensus::Protocol* protocol : all()) {
    EXPECT_EQ(std::ranges::count(ordered(), protocol), protocol->keeps_log() ? 1 : 0) << protocol->name();
    EXPECT_TRUE(protocol->keeps_log() || protocol->describe_cell != nullptr) << protocol->name();
  }
}

TEST(Protocols, AnUnknownOneIsRefusedWithTheNamesOfAll) {
  EXPECT_EQ(validate_name("no such"), "unknown protocol; this version has " + names());
  for (const consensus::Protocol* protocol : all()) {
    EXPECT_EQ(validate_name(protocol->name()), "");
  }
}

TEST(Protocols, AreFoundByName) {
  EXPECT_EQ(find("no such"), nullptr);
  EXPECT_EQ(find(""), nullptr);
  EXPECT_EQ(&default_protocol(), all().front());
  EXPECT_NE(names().find(default_protocol().name()), std::string::npos);
  const consensus::Protocol* three[] = {all().front(), all().front(), all().front()};
  const std::string name(all().front()->name());
  EXPECT_EQ(names(three), name + ", " + name + " and " + name);
}

}  // namespace
}  // namespace quorate::protocols
