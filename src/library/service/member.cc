#include "library/service/member.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/text.h"
#include "node/member_group.h"

namespace quorate::library {

Member::Member(MemberConfig config, const group::Environment& environment, MemberOwner& owner)
    : owner_(owner),
      group_config_(std::move(config.group)),
      node_(std::move(config.node), environment, *this),
      changes_(node_, group_config_.timeout) {}

Status Member::start() {
  auto groups = std::make_unique<MemberGroups>(
      node_, group_config_,
      MemberGroups::Hooks{[this](v1::GroupNumber group) -> Workers& { return owner_.workers_of(group); },
                          [this](v1::GroupNumber group, NodeId leader) { on_leader(group, leader); }});
  groups_ = groups.get();
  std::vector<std::unique_ptr<node::Service>> services;
  services.push_back(std::move(groups));
  QUORATE_TRY(node_.open(std::move(services)));
  return node_.start();
}

// ---- members and leaders --------------------------------------------------------------------------------

std::string Member::name_of(NodeId member) const {
  const std::vector<consensus::MemberUrls> all = node_.host().member_urls();
  const auto found = std::ranges::find(all, member, &consensus::MemberUrls::node);
  return member.is_none() ? "" : found == all.end() ? node_.name_of(member) : member_at(found->urls).name;
}

/// Responds to a Joiner (joiner.h) with the status of the member at `urls`.
/// - `not_listed`: it has run before, so it may not join again without its data.
/// - `no_data`: it is an initial member that has not started.
/// - `member`: its addition is committed, and it has not started.
/// - `awaited`: no member with these URLs is known yet.
group::JoinResponse Member::on_join_request(std::string_view urls) {
  const service::ClusterMembers& members = node_.member_sync().members();
  for (const consensus::MemberUrls& member : members.urls()) {
    if (member.urls != urls || !members.stored_urls().contains(member.node)) {
      continue;
    }
    if (members.published_name(member.node) || node_.host().has_known_incarnation(member.node)) {
      return {group::JoinStatus::not_listed};
    }
    return {members.status().membership.is_voter(member.node) ? group::JoinStatus::no_data : group::JoinStatus::member};
  }
  return {group::JoinStatus::awaited};
}

void Member::transfer_leadership(v1::GroupNumber group, const std::string& name, Done<void> done) {
  groups_->with_group(group, name.size(), [this, name, done = std::move(done)](v1::Result<GroupService*> open) mutable {
    if (!open) {
      done(open.error());
      return;
    }
    for (const consensus::MemberUrls& member : node_.member_sync().members().urls()) {
      if (member_at(member.urls).name == name) {
        (*open)->transfer_leadership(member.node, std::move(done));
        return;
      }
    }
    done(v1::Error{v1::ErrorCode::refused, "the cluster has no member '" + name + "'"});
  });
}

// ---- status and log -------------------------------------------------------------------------------------

v1::GroupStatus Member::status_of(v1::GroupNumber group) const {
  const consensus::CoreStatus core = groups_->core_status(group);
  const StateMachineStatus state_machine = groups_->state_machine_status(group);
  const NodeId leader = stopped_ ? NodeId() : core.leader;
  return {.number = group,
          .leader = name_of(leader),
          .is_leader = !stopped_ && core.role == consensus::Role::leader,
          .term = core.term.value(),
          .applied = state_machine.applied,
          .version = state_machine.version,
          .stopped = state_machine.stopped ? state_machine.stopped : stopped_};
}

v1::NodeStatus Member::status() const {
  const service::ClusterMembers& members = node_.member_sync().members();
  const consensus::Membership cluster = members.status().membership;
  v1::NodeStatus status{.name = node_.options().published.name,
                        .is_ready = node_.is_ready() && !node_.member_sync().lacks_votes() && !stopped_,
                        .stopped = stopped_};
  // While the local replica waits for its first snapshot, its voter list is empty. In that case, report this node as a
  // non-voter of the group, and assume that the other nodes are voters.
  const auto votes_in_all_groups = [&](NodeId node) {
    return cluster.is_voter(node) &&
           std::ranges::all_of(node_.member_group()->listed_groups(), [&](const auto& listed) {
             const consensus::Membership group = groups_->core_status(number_of(listed.first)).membership;
             return group.voters.empty() ? node != node_.identity().self : group.is_voter(node);
           });
  };
  // Just after joining, this member has no membership yet, so list the members whose URLs it learned from its peers.
  for (const consensus::MemberUrls& one : cluster.voters.empty() ? node_.host().member_urls() : members.urls()) {
    v1::Member member = member_at(one.urls);
    status.members.push_back({std::move(member.name), std::move(member.address), votes_in_all_groups(one.node),
                              members.is_linked(one.node)});
  }
  std::ranges::sort(status.members, {}, &v1::MemberStatus::name);
  for (const v1::GroupNumber group : groups_->opened()) {
    status.groups.push_back(status_of(group));
  }
  return status;
}

void Member::on_notice(const node::Notice& notice) {
  std::string line(notice.message);
  for (const auto& [name, value] : notice.fields) {
    const std::uint64_t group = name == "group" ? parse_number(value).value_or(0) : 0;
    const std::string shown = group == 0                     ? value
                              : GroupId(group) > group_of(0) ? std::to_string(number_of(GroupId(group)))
                                                             : "members";
    const bool is_for_servers =
        (name == "do" || name == "next") && (value.contains("quorate ") || value.contains("--"));
    if (!shown.empty() && !is_for_servers) {
      line.append(" ").append(name).append("=").append(shown.contains(' ') ? '"' + shown + '"' : shown);
    }
  }
  owner_.on_log(notice.severity == node::Severity::info      ? v1::Severity::info
                : notice.severity == node::Severity::warning ? v1::Severity::warning
                                                             : v1::Severity::error,
                std::move(line));
  if (notice.message == "peer rejected" && !stopped_ && shows_lost_directory(notice.fields.back().second)) {
    on_failed({ErrorCode::foreign,
               "the cluster knows this member with another directory, so it has lost its data; call "
               "Node::remove_member and Node::add_member, and open it empty with Options::join"});
  }
}

/// True if a peer's refusal shows that this member has lost its data directory. The member must then stop, or members
/// with new directories could form a second cluster. The matched texts come from net/peer/handshake.cc. The second
/// condition covers a member whose data says that it has always been the only member, although a peer of the same
/// cluster connects to it.
bool Member::shows_lost_directory(std::string_view refusal) const {
  const std::string self = hex(node_.identity().self.value());
  const service::ClusterMembers& members = node_.member_sync().members();
  return refusal.starts_with("lost data: node " + self + " ") ||
         (refusal.ends_with(" is not a member that node " + self + " knows") && members.all_ids().size() <= 1 &&
          members.status().membership.all_nodes() == std::vector{node_.identity().self});
}

void Member::on_ready() { on_notice({.message = "ready", .fields = {{"name", node_.options().published.name}}}); }

void Member::on_leader(v1::GroupNumber group, NodeId leader) {
  on_notice({.message = leader.is_none() ? "no leader is known" : "new leader",
             .fields = {{"group", std::to_string(group_of(group).value())}, {"leader", name_of(leader)}}});
  owner_.on_leader(group, name_of(leader));
}

// ---- stop -----------------------------------------------------------------------------------------------

void Member::close() {
  if (!stopped_) {
    node_.begin_graceful_stop();
    begin_graceful_stop("the node was closed", node_.context().election_timeout);
  }
}

void Member::on_failed(const Error& reason) {
  on_notice({node::Severity::error, "this node is stopping", {{"why", reason.text}}});
  begin_graceful_stop(reason.text, Duration());
}

void Member::on_removed(std::string_view reason) {
  is_removed_ = true;
  on_notice({node::Severity::error, "this member was removed from the cluster", {{"why", std::string(reason)}}});
  begin_graceful_stop("this member was removed from the cluster", Duration());
}

void Member::begin_graceful_stop(std::string reason, Duration timeout) {
  if (!stopped_) {
    const node::NodeContext& context = node_.context();
    stopped_ = {v1::ErrorCode::stopped, std::move(reason)};
    end_by_ = context.clock.now() + timeout;
    timer_.arm(context.clock.now());
  }
}

void Member::end_when_idle(std::uint64_t) {
  const node::NodeContext& context = node_.context();
  const std::vector<peer::LinkStatus> links = node_.host().links();
  const bool has_others = links.empty() || std::ranges::any_of(links, &peer::LinkStatus::up);
  if (context.clock.now() < end_by_ && has_others && (node_.leads_others() || groups_->has_pending_requests())) {
    timer_.arm(context.clock.now() + context.election_timeout / 200);
    return;
  }
  changes_.shut_down(is_removed_);
  node_.shut_down();
  owner_.on_ended();
}

}  // namespace quorate::library
