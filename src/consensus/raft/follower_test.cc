// Tests which entries a follower acknowledges to its leader.

#include <optional>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/raft/core.h"

namespace quorate::raft {
namespace {

using consensus::EntryKind;

/// the follower's log ends with different entries, which a later append may truncate. A leader of this version
/// starts after the common prefix, but the leader may run an older version.
TEST(raft_follower, confirms_only_what_the_append_covers) {
  consensus::CoreConfig config;
  config.self = NodeId(1);
  config.incarnation = Incarnation(1);
  config.initial_membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  consensus::PersistedState state;
  state.state = consensus::encode(consensus::HardState{.term = Term(1), .vote = {}});
  for (std::uint64_t index = 1; index <= 4; ++index) {
    state.log.push_back({.id = {LogIndex(index), Term(1)}, .kind = EntryKind::command, .payload = {}});
  }
  RaftCore core(config, std::move(state));
  const Buffer append = encode(AppendEntries{.term = Term(3), .previous = {}, .commit = {}});
  const std::vector<consensus::Entry> entries = {
      {.id = {LogIndex(1), Term(1)}, .kind = EntryKind::command, .payload = {}}};
  core.step({}, consensus::Receive{.from = NodeId(2), .message = append.view(), .entries = entries});
  std::vector<consensus::Effect> effects;
  core.take_effects(effects);
  std::optional<AppendAccepted> response;
  for (const consensus::Effect& effect : effects) {
    if (const auto* send = std::get_if<consensus::Send>(&effect)) {
      const std::optional<Message> message = decode(send->message.view());
      ASSERT_TRUE(message && std::holds_alternative<AppendAccepted>(*message));
      response = std::get<AppendAccepted>(*message);
    }
  }
  ASSERT_TRUE(response);
  EXPECT_EQ(response->match, LogIndex(1));
  EXPECT_EQ(core.status().last, LogIndex(4));
}

}  // namespace
}  // namespace quorate::raft
