#include "group/replica/participation.h"

namespace quorate::group {

Restriction vote_restriction(const ParticipationFacts& facts) {
  if (facts.is_quarantined) {
    return Restriction::quarantine;
  }
  if (facts.is_listening) {
    return Restriction::listening;
  }
  return facts.rollback == RollbackRecovery::isolated ? Restriction::rollback : Restriction::none;
}

Restriction campaign_restriction(const ParticipationFacts& facts, const CampaignFacts& campaign) {
  if (const Restriction of_vote = vote_restriction(facts); of_vote != Restriction::none) {
    return of_vote;
  }
  if (facts.may_be_lost) {
    return Restriction::lost_node;
  }
  if (!campaign.does_recovery_allow) {
    return Restriction::quorum_recovery;
  }
  if (campaign.is_fenced) {
    return Restriction::fence;
  }
  return campaign.does_service_allow ? Restriction::none : Restriction::service;
}

Restriction serve_restriction(const ParticipationFacts& facts) {
  if (facts.is_quarantined) {
    return Restriction::quarantine;
  }
  return facts.rollback == RollbackRecovery::none ? Restriction::none : Restriction::rollback;
}

}  // namespace quorate::group
