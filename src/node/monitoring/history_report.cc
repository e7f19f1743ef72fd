#include "node/monitoring/history_report.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "cluster/discovery/forcing_order.h"

namespace quorate::node {
namespace {

std::string point_of(const NodeAccess& node, const peer::Divergence& divergence) {
  return "at index " + std::to_string(divergence.index.value()) + " of " + node.name_of(divergence.group);
}

health::Finding quarantine_finding(const NodeAccess& node, NodeId member, const peer::Divergence& divergence) {
  const std::string point = point_of(node, divergence);
  const NodeOptions& options = node.options();
  const bool knows_directory = member == node.identity().self && !options.advice_to_rejoin.empty();
  return {.urgency = health::Urgency::now,
          .kind = std::string(health::kQuarantineFinding),
          .headline =
              "member " + node.name_of(member) + " is quarantined: " +
              (divergence.detail.empty() ? "its history forked from the majority's " + point
                                         : "its data differs from the majority's " + point + ": " + divergence.detail),
          .impact =
              "it neither serves nor votes. It keeps its data, which may have acknowledged writes that the others lack",
          .advice = knows_directory ? options.advice_to_rejoin : options.advice_for_quarantine,
          .member = member};
}

health::Finding fork_finding(const NodeAccess& node, NodeId peer, const peer::Divergence& fork) {
  const auto [one, other] = std::minmax({node.identity().self, peer});
  return {.urgency = health::Urgency::now,
          .kind = std::string(health::kForkFinding),
          .headline = "the histories of members " + node.name_of(one) + " and " + node.name_of(other) + " forked " +
                      point_of(node, fork),
          .impact = "disks were rolled back, and acknowledged writes may be on one side only. The two exchange no data",
          .advice =
              "start all members. Once one side has a leader, the other stops serving and keeps its data. If this "
              "finding stays, run `quorate member rejoin --data-dir DIR` on the member whose history you give up: "
              "docs/operating/disaster-recovery.md#after-a-fork",
          .member = peer,
          .is_server_advice = true};
}

std::vector<std::string> unlinked_peers_of(const NodeAccess& node) {
  std::vector<std::string> absent;
  for (const peer::LinkStatus& link : node.host().links()) {
    if (!link.up) {
      absent.push_back(node.name_of(link.node));
    }
  }
  return absent;
}

health::Finding rejoin_finding(const NodeAccess& node) {
  return {.urgency = unlinked_peers_of(node).empty() ? health::Urgency::soon : health::Urgency::now,
          .kind = std::string(health::kRejoinFinding),
          .headline = "member " + node.name_of(node.identity().self) + " is rejoining after a quarantine",
          .impact = "it neither votes nor serves until it has received the majority's data",
          .advice = "no action is needed if all other members are running; every quarantined member must rejoin",
          .member = node.identity().self};
}

health::Finding rollback_finding(const NodeAccess& node, NodeId prover) {
  const std::vector<std::string> absent = unlinked_peers_of(node);
  return {.urgency = absent.empty() ? health::Urgency::soon : health::Urgency::now,
          .kind = std::string(health::kRollbackFinding),
          .headline = "the disk of member " + node.name_of(node.identity().self) +
                      " was rolled back: " + node.name_of(prover) + " has seen a later state of it",
          .impact =
              "it neither votes nor serves until it has heard from all voters. Then it is repaired from the most "
              "recent log",
          .advice = absent.empty() ? "no action is needed, unless another finding asks for a recovery"
                                   : "start " + join(absent, ", ") + "; a quarantined member must rejoin. " +
                                         node.options().advice_for_lost_voter,
          .member = node.identity().self};
}

/// True if the recovery from a damaged last write has links, but lacks one. With all links it ends at once.
bool damaged_tail_waits(const NodeAccess& node) {
  const group::Host& host = node.host();
  if (!host.recovery().uncertain_tail) {
    return false;
  }
  const std::size_t absent = unlinked_peers_of(node).size();
  const auto is_uncertain = [&host](GroupId group) { return host.status(group).uncertain_tail; };
  return absent > 0 && absent < host.links().size() && std::ranges::any_of(host.groups(), is_uncertain);
}

health::Finding damaged_tail_finding(const NodeAccess& node) {
  return {
      .urgency = health::Urgency::now,
      .kind = std::string(health::kRollbackFinding),
      .headline = "the last log write of member " + node.name_of(node.identity().self) + " is damaged",
      .impact = "that write may have held a vote, so it neither votes nor serves until it has heard from all voters",
      .advice = "start " + join(unlinked_peers_of(node), ", ") + ". " + node.options().advice_for_lost_voter,
      .member = node.identity().self};
}

}  // namespace

std::vector<health::Finding> history_findings(const NodeAccess& node) {
  const group::HistoryStatus status = node.host().history();
  std::vector<health::Finding> findings;
  if (status.quarantine) {
    findings.push_back(quarantine_finding(node, node.identity().self, *status.quarantine));
  } else if (status.is_rejoining) {
    findings.push_back(rejoin_finding(node));
  } else if (!status.provers.empty()) {
    findings.push_back(rollback_finding(node, status.provers.front()));
  } else if (damaged_tail_waits(node)) {
    findings.push_back(damaged_tail_finding(node));
  }
  for (const auto& [peer, refusal] : status.diverged_peers) {
    findings.push_back(refusal.code == peer::RefusalCode::forked ? fork_finding(node, peer, refusal.divergence)
                                                                 : quarantine_finding(node, peer, refusal.divergence));
  }
  return findings;
}

std::string advice_to_continue(const NodeAccess& node, GroupId leaderless) {
  const NodeOptions& options = node.options();
  std::string advice = options.advice_to_continue;
  for (std::size_t at = 0;
       options.auto_join && (at = advice.find(cluster::kOrderIdPlaceholder)) != std::string::npos;) {
    const cluster::ForcingOrder order{leaderless, /*is_unconditional=*/true};
    advice.replace(at, cluster::kOrderIdPlaceholder.size(),
                   hex(cluster::id_of(order, options.auto_join->recovery_id, node.host())));
  }
  return advice;
}

}  // namespace quorate::node
