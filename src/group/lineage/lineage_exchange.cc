#include "group/lineage/lineage_exchange.h"

#include <algorithm>
#include <utility>

#include "consensus/contract/recency.h"
#include "group/message.h"
#include "group/state_machine/file_state_machine.h"

namespace quorate::group {
namespace {

using consensus::is_more_recent;

/// Of two equal logs, the one with the higher commit index knows more about its voters.
auto recency_of(const auto& log) { return std::pair(consensus::recency_of(log.end), log.committed); }

}  // namespace

LineageExchange::Peer& LineageExchange::peer_of(NodeId node) {
  const auto found = std::ranges::find(peers_, node, &Peer::node);
  return found != peers_.end() ? *found : peers_.emplace_back(Peer{node});
}

bool LineageExchange::has_summary_of(NodeId node) const {
  const auto found = std::ranges::find(peers_, node, &Peer::node);
  return found != peers_.end() && found->has_reported;
}

bool LineageExchange::has_peer_with_leader() const { return std::ranges::any_of(peers_, &Peer::has_leader); }

void LineageExchange::on_leader_known() {
  yields_ = is_waiting_ = false;
  awaited_learner_ = NodeId();
}

void LineageExchange::forget(NodeId node, bool is_rolled_back) {
  if (const Peer* const newest = most_recent_voter(); is_rolled_back && newest != nullptr && newest->node == node) {
    absent_ = std::make_unique<Peer>(*newest);
  }
  std::erase_if(peers_, [node](const Peer& peer) { return peer.node == node; });
  if (!is_waiting_ || began_without_majority_) {
    yields_until_.reset();
  }
}

// ---- sending ------------------------------------------------------------------------------------------------

LogSummary LineageExchange::summarize() {
  const consensus::CoreStatus status = core_->status();
  LogSummary summary = log_.summarize(status.last);
  summary.version = version_;
  summary.term = status.term;
  summary.voters = status.membership.all_nodes();
  std::erase_if(summary.voters, [&status](NodeId node) { return !status.membership.is_voter(node); });
  summary.former_voters = former_voters_();
  summary.has_leader = !status.leader.is_none();
  summary.can_lead = status.membership.is_voter(self_) && status.loss.kind == consensus::Loss::Kind::none;
  return summary;
}

std::string LineageExchange::encode_summary(Peer& peer, bool wants_summary) {
  LogSummary summary = summarize();
  summary.wants_summary = wants_summary;
  const bool may_lead = peer.has_reported ? peer.can_lead : std::ranges::count(summary.voters, peer.node) != 0;
  const bool awaits_peer = (is_waiting_ && may_lead) || peer.node == awaited_learner_;
  summary.awaits_election = wants_summary && awaits_peer;
  summary.has_served_unaware =
      peer.acknowledged == 0 && node_.history.late_provers.contains(peer.node) && summary.has_leader;
  summary.requires_fence = files_ != nullptr && files_->requires_fence(peer.node);
  return encode_lineage_message({std::exchange(peer.to_acknowledge, 0), std::move(summary)});
}

std::string LineageExchange::attachment_for(NodeId node) {
  Peer& peer = peer_of(node);
  const bool is_due = peer.acknowledged != version_ || ++peer.messages == 0;
  if (is_due && node_.mesh->checks_history_with(node)) {
    return encode_summary(peer, false);
  }
  return peer.to_acknowledge == 0 ? std::string() : encode_lineage_message({std::exchange(peer.to_acknowledge, 0)});
}

void LineageExchange::send_summary(NodeId node, bool wants_summary) {
  if (node_.mesh->checks_history_with(node)) {
    std::vector<Buffer> parts;
    encode_message({}, {}, node_.message.head, parts, encode_summary(peer_of(node), wants_summary));
    (void)node_.mesh->send_urgent(node, peer::Channel::consensus, group_, parts);
  }
}

// ---- receiving ----------------------------------------------------------------------------------------------

bool LineageExchange::on_message(NodeId from, ByteView bytes) {
  std::optional<LineageMessage> message = decode_lineage_message(bytes);
  if (!message) {
    node_.traces.trace({"group.message_malformed", group_.value(), from.value()});
    return false;
  }
  Peer& peer = peer_of(from);
  peer.acknowledged = message->acknowledged == 0 ? peer.acknowledged : message->acknowledged;
  if (!message->summary) {
    return true;
  }
  const LogSummary& other = *message->summary;
  if (other.requires_fence && files_ != nullptr) {
    files_->on_fence_required();
  }
  const LogSummary own = summarize();
  if (const LogIndex fork = log_.find_fork(own, other); !fork.is_none()) {
    if (other.has_served_unaware) {
      log_.on_commit(fork);  // the sender's peers must not overwrite this entry either
    }
    node_.owner.on_fork(from, {group_, fork});
    return false;
  }
  const consensus::CoreStatus status = core_->status();
  peer.to_acknowledge = other.version;
  peer.has_reported = true;
  peer.can_lead = other.can_lead;
  peer.is_learner = std::ranges::count(other.voters, from) + std::ranges::count(other.former_voters, from) == 0;
  peer.has_leader = other.has_leader;
  peer.committed = other.committed;
  peer.end = other.end;
  peer.term = std::max(peer.term, other.term);
  const bool may_need_voters = status.leader.is_none() || status.uncertain_tail;
  peer.voters = may_need_voters ? other.voters : std::vector<NodeId>();
  peer.former_voters = may_need_voters ? other.former_voters : std::vector<NodeId>();
  if (absent_ != nullptr && absent_->node == from) {
    absent_.reset();
  }
  if (other.wants_summary) {
    send_summary(from, false);
  }
  const bool is_asked = other.awaits_election && own.can_lead && is_more_recent(own.end, other.end) &&
                        status.leader.is_none() && status.role != consensus::Role::candidate;
  if (is_waiting_ ? preferred_candidates(own).empty() : is_asked) {
    campaign_();
  }
  if (other.awaits_election && !status.membership.is_voter(self_) && own.committed > other.committed) {
    offer_snapshot_(from, own.committed);
  }
  return true;
}

// ---- elections ----------------------------------------------------------------------------------------------

std::vector<NodeId> LineageExchange::preferred_candidates(const LogSummary& own) {
  std::vector<NodeId> nodes;
  for (const NodeId voter : own.voters) {
    if (node_.mesh->checks_history_with(voter) && !has_summary_of(voter)) {
      nodes.push_back(voter);
    }
  }
  for (const Peer& peer : peers_) {  // a more recent log may have voters that this one lacks
    if (peer.can_lead && is_more_recent(peer.end, own.end) && node_.mesh->checks_history_with(peer.node)) {
      nodes.push_back(peer.node);
    }
  }
  return nodes;
}

bool LineageExchange::awaits_learner() {
  const LogSummary own = summarize();
  std::pair<LogIndex, NodeId> best;
  for (const Peer& peer : peers_) {
    const auto is_ahead_of = [&peer](const auto& log) {
      return peer.committed > log.committed && is_more_recent(peer.end, log.end);
    };
    if (peer.is_learner && is_ahead_of(own) &&
        std::ranges::all_of(peers_, [&](const Peer& other) { return !other.can_lead || is_ahead_of(other); })) {
      best = std::max(best, {peer.committed, peer.node});
    }
  }
  awaited_learner_ = best.second;
  if (!awaited_learner_.is_none()) {
    query(awaited_learner_);
  }
  return !awaited_learner_.is_none();
}

/// Any majority can elect a leader. If that majority was rolled back and no peer can prove it, the entries that
/// only the others have would be lost. The wait is limited, because the preferred candidate may be unable to win.
bool LineageExchange::must_yield(bool is_rolled_back) {
  if (!yields_ && !is_rolled_back) {
    return false;
  }
  const Instant now = node_.clock.now();
  const LogSummary own = summarize();
  const std::vector<NodeId> preferred = preferred_candidates(own);
  is_waiting_ = !preferred.empty() && (is_rolled_back || now < yields_until_.value_or(Instant::max()));
  if (is_waiting_) {
    if (!yields_until_) {
      yields_until_ = now + node_.history.election_timeout;
      const auto is_linked = [this](NodeId voter) { return voter == self_ || node_.mesh->is_up(voter); };
      began_without_majority_ = 2 * std::ranges::count_if(own.voters, is_linked) <= std::ssize(own.voters);
    }
    node_.traces.trace({"group.campaign_yields", group_.value(), preferred.front().value()});
    for (const NodeId node : preferred) {
      query(node);
    }
  }
  return is_waiting_ || (is_rolled_back && (awaits_learner() || has_outdated_voters(own, own)));
}

bool LineageExchange::must_ignore(NodeId node) {
  const auto sender = std::ranges::find(peers_, node, &Peer::node);
  if (node == core_->status().leader || sender == peers_.end() || sender->voters.empty()) {
    return false;
  }
  return has_outdated_voters({.committed = sender->committed, .end = sender->end, .voters = sender->voters},
                             summarize());
}

const LineageExchange::Peer* LineageExchange::most_recent_voter() const {
  const Peer* newest = absent_.get();
  for (const Peer& peer : peers_) {
    if (peer.has_reported && !peer.is_learner && (newest == nullptr || recency_of(peer) > recency_of(*newest))) {
      newest = &peer;
    }
  }
  return newest;
}

bool LineageExchange::has_outdated_voters(const LogSummary& log, const LogSummary& own) const {
  const Peer* const newest = most_recent_voter();
  // If this replica's log is as recent, it may be the one that must win, and then it needs every vote.
  if (newest == nullptr || !is_more_recent(newest->end, own.end) || !is_more_recent(newest->end, log.end)) {
    return false;
  }
  // If logs are never truncated, a longer one proves nothing: a follower may have unchosen slots beyond its leader's.
  const bool is_ahead = log_.terms_rise() || newest->end.term > log.end.term || newest->committed > log.committed;
  return is_ahead && std::ranges::count(log.voters, newest->node) == 0;
}

LineageExchange::VoterReports LineageExchange::voter_reports() {
  LogSummary best = summarize();
  for (const Peer& peer : peers_) {
    best.term = std::max(best.term, peer.term);
    if (!peer.voters.empty() && (best.voters.empty() || recency_of(peer) > recency_of(best))) {
      best.end = peer.end;
      best.committed = peer.committed;
      best.voters = peer.voters;
      best.former_voters = peer.former_voters;
    }
  }
  best.voters.insert(best.voters.end(), best.former_voters.begin(), best.former_voters.end());
  VoterReports reports{best.voters, best.voters, std::max(best.term, absent_ != nullptr ? absent_->term : Term())};
  std::erase_if(reports.missing, [this](NodeId voter) {
    const bool cannot_report = node_.mesh->is_up(voter) && !node_.mesh->checks_history_with(voter);
    return voter == self_ || has_summary_of(voter) || cannot_report;
  });
  return reports;
}

}  // namespace quorate::group
