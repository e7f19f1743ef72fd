#include "group/replica/participation.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

TEST(ParticipationTest, EachFactRestrictsOnlyWhatItEndangers) {
  using enum Restriction;
  const struct {
    const char* name;
    ParticipationFacts facts;
    CampaignFacts campaign_facts;
    Restriction vote, campaign, serve;
  } rows[] = {
      {"healthy", {}, {}, none, none, none},
      {"quarantined", {.is_quarantined = true}, {}, quarantine, quarantine, quarantine},
      {"listening", {.is_listening = true}, {}, listening, listening, none},
      {"isolated", {.rollback = RollbackRecovery::isolated}, {}, rollback, rollback, rollback},
      {"catching up", {.rollback = RollbackRecovery::catching_up}, {}, none, none, rollback},
      {"declared lost", {.may_be_lost = true}, {}, none, lost_node, none},
      {"before the planned end", {}, {.does_recovery_allow = false}, none, quorum_recovery, none},
      {"fenced", {}, {.is_fenced = true}, none, fence, none},
      {"held by its service", {}, {.does_service_allow = false}, none, service, none},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.name);
    EXPECT_EQ(vote_restriction(row.facts), row.vote);
    EXPECT_EQ(campaign_restriction(row.facts, row.campaign_facts), row.campaign);
    EXPECT_EQ(serve_restriction(row.facts), row.serve);
  }
}

TEST(ParticipationTest, AQuarantineHidesAllOtherReasons) {
  const ParticipationFacts all{
      .is_quarantined = true, .is_listening = true, .may_be_lost = true, .rollback = RollbackRecovery::isolated};
  EXPECT_EQ(vote_restriction(all), Restriction::quarantine);
  EXPECT_EQ(campaign_restriction(all, {.is_fenced = true}), Restriction::quarantine);
  EXPECT_EQ(serve_restriction(all), Restriction::quarantine);
}

}  // namespace
}  // namespace quorate::group
