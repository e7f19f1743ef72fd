#pragma once
// Decides whether a replica may vote, campaign and serve, as far as its runtime knows, and says why not. The core has
// further rules: a learner, for example, does not campaign. NodeCondition::cannot_lead() says who must not lead.
//
// Invariant: a replica that may not vote may not campaign.
// Values and pure functions.

#include <cstdint>

namespace quorate::group {

/// The stage of a replica's recovery from a rolled-back disk, or from a damaged last write.
enum class RollbackRecovery : std::uint8_t {
  none,
  isolated,     ///< it waits until all voters have reported their terms
  catching_up,  ///< the core has got consensus::RolledBack, and its tail is uncertain
};

/// Why a replica must not do something. If several reasons apply, the first one counts.
enum class Restriction : std::uint8_t {
  none,
  quarantine,
  listening,        ///< a peer may still show that the disk was rolled back
  rollback,         ///< see RollbackRecovery
  lost_node,        ///< see lost_node_guard.h
  quorum_recovery,  ///< see QuorumRecovery::allows_campaign()
  fence,            ///< see FileStateMachine::is_fenced(). The router also drops the core's messages then
  service,          ///< see GroupEvents::may_campaign()
};

/// These are cheap enough to collect for each message and each read.
struct ParticipationFacts {
  bool is_quarantined = false;
  bool is_listening = false;  ///< see HistoryContext
  bool may_be_lost = false;
  RollbackRecovery rollback = RollbackRecovery::none;
};

/// These are collected only when the election timer expires.
struct CampaignFacts {
  bool does_recovery_allow = true;
  bool is_fenced = false;
  bool does_service_allow = true;
};

/// A replica that may not vote passes no message to its core, so it acknowledges no entry either.
[[nodiscard]] Restriction vote_restriction(const ParticipationFacts& facts);
[[nodiscard]] Restriction campaign_restriction(const ParticipationFacts& facts, const CampaignFacts& campaign);
/// It applies even to stale reads.
[[nodiscard]] Restriction serve_restriction(const ParticipationFacts& facts);

}  // namespace quorate::group
