#include "simulator/sim/faults/steadiness_check.h"

#include <algorithm>
#include <variant>

namespace quorate::sim {
namespace {

constexpr int kElectionTimeoutsOfAnExemption = 5;
// A node may receive this much besides the values.
constexpr std::uint64_t kExtraPercent = 20;
constexpr std::uint64_t kBytesPerWrite = 300;
constexpr std::uint64_t kBytesPerPeerAndElectionTimeout = 4000;
constexpr std::uint64_t kBytesPerPeerAndDropout = 48'000;  // probes of a new connection, and the frames that it repeats

}  // namespace

void SteadinessCheck::begin() {
  began_ = cluster_.now();
  deposed_leader_.clear();
  failed_write_.clear();
  for (const Server* member : cluster_.members()) {
    for (const peer::LinkStatus& link : member->host().links()) {
      earlier_losses_[{member->id(), link.node}] = link.losses;
    }
  }
}

void SteadinessCheck::on_write_started(std::size_t bytes) { written_bytes_ += bytes + kBytesPerWrite; }

void SteadinessCheck::on_write_failed(const Server& member, GroupId group, Instant started, const std::string& error) {
  const Instant excused_until = std::max(exempt_until_[group], last_snapshots_[{member.id().value(), group}]);
  if (failed_write_.empty() && started >= began_ && started > excused_until) {
    failed_write_ = "V-17: a write through " + member.name() + " fails after " +
                    rounded_time(cluster_.now() - started) + ": " + error;
  }
}

void SteadinessCheck::on_dropout(const Server& member, Duration time) {
  with_dropouts_.insert(member.id());
  ++dropouts_;
  for (const GroupId group : member.host().groups()) {
    if (member.host().status(group).role == consensus::Role::leader) {
      exempt(group, 2 * time);  // the retransmission timeout doubles
    }
  }
}

void SteadinessCheck::exempt(GroupId group, Duration time) {
  Instant& until = exempt_until_[group];
  until = std::max(until, cluster_.now() + time + kElectionTimeoutsOfAnExemption * cluster_.election_timeout());
}

void SteadinessCheck::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                     const consensus::Core& /*core*/) {
  const auto* const trace = std::get_if<consensus::Trace>(&effect);
  const std::string_view event = trace != nullptr ? trace->event.name : "";
  if (event.ends_with(".transfer_started")) {
    exempt(replica.group, {});
  }
  if (std::holds_alternative<consensus::InstallSnapshot>(effect) || event.ends_with(".snapshot_adopted")) {
    last_snapshots_[replica] = cluster_.now();
  }
  const auto* const change = std::get_if<consensus::RoleChanged>(&effect);
  const bool steps_down = change != nullptr && change->from == consensus::Role::leader && change->to != change->from;
  if (steps_down && deposed_leader_.empty() && cluster_.now() > exempt_until_[replica.group]) {
    deposed_leader_ = "V-14: " + short_name_of(replica.id()) + " is deposed as the leader of group " +
                      std::to_string(replica.group.value()) + ": " + std::string(change->reason);
  }
}

std::string SteadinessCheck::violation() const {
  for (const std::string& found : {deposed_leader_, check_links(), check_bytes(), failed_write_}) {
    if (!found.empty()) {
      return found;
    }
  }
  return {};
}

std::string SteadinessCheck::check_links() const {
  for (const Server* member : cluster_.members()) {
    for (const peer::LinkStatus& link : member->host().links()) {
      const std::uint64_t losses = link.losses - earlier_losses_.at({member->id(), link.node});
      if (losses > 0 && !with_dropouts_.contains(member->id()) && !with_dropouts_.contains(link.node)) {
        return "V-15: " + member->name() + " has lost its link to " + short_name_of(link.node) + " " +
               std::to_string(losses) + " times";
      }
    }
  }
  return {};
}

/// A new leader does not know what the old one has sent, so the rule needs a time without any exemption.
std::string SteadinessCheck::check_bytes() const {
  if (std::ranges::any_of(exempt_until_, [this](const auto& group) { return group.second > began_; })) {
    return {};
  }
  const std::vector<Server*> members = cluster_.members();
  const auto timeouts = static_cast<std::uint64_t>((cluster_.now() - began_) / cluster_.election_timeout()) + 1;
  const std::uint64_t per_peer = timeouts * kBytesPerPeerAndElectionTimeout + dropouts_ * kBytesPerPeerAndDropout;
  const std::uint64_t limit = written_bytes_ * (100 + kExtraPercent) / 100 + (members.size() - 1) * per_peer;
  for (const Server* member : members) {
    if (const std::uint64_t bytes = cluster_.network().segment_bytes_to(member->number()); bytes > limit) {
      return "V-16: " + member->name() + " has received " + std::to_string(bytes) + " bytes for " +
             std::to_string(written_bytes_) + " bytes of new data; the limit is " + std::to_string(limit);
    }
  }
  return {};
}

}  // namespace quorate::sim
