#include "group/host/member_links.h"

#include <algorithm>

#include "group/range_groups.h"

namespace quorate::group {

using consensus::MemberUrls;

MemberLinks::MemberLinks(const HostConfig& config, HostContext& node, const HostedGroups& groups, HostEvents& events)
    : mesh_config_(config.mesh), node_(node), groups_(groups), events_(events) {
  for (const MemberUrls& member : config.member_urls) {
    url_table_.learn(member);
  }
}

/// Adds or updates peers, and removes those with empty URLs. Removals are deferred until the mesh has started, because
/// the node may still be a voter in a group that has not been added to this host yet.
void MemberLinks::learn(std::span<const MemberUrls> member_urls) {
  for (const MemberUrls& member : member_urls) {
    if (!member.urls.empty()) {
      set_peer(member);
      continue;
    }
    dropped_.insert(member.node);
    if (node_.mesh == nullptr) {
      former_members_.push_back(member.node);
    } else {
      remove_peer(member.node);
    }
  }
}

void MemberLinks::learn_stored(std::span<const MemberUrls> member_urls) {
  learn(member_urls);
  if (const ReplicaImpl* replica = groups_.replica(appended_.group);
      replica != nullptr && replica->applied() < appended_.id.index) {
    learn(appended_.urls);
  }
}

void MemberLinks::note_appended(GroupId group, EntryId id, std::span<const MemberUrls> urls) {
  const bool fills_gap = group == appended_.group && id.index < appended_.id.index && id.term <= appended_.id.term;
  if (!urls.empty() && !fills_gap) {
    appended_ = {group, id, {urls.begin(), urls.end()}};
  }
}

peer::MeshConfig MemberLinks::prepare_mesh() {
  learn_logged();
  remove_former_members();
  for (const MemberUrls& member : url_table_.all()) {
    if (member.node != mesh_config_.self) {
      std::erase_if(mesh_config_.peers, [&](const peer::Peer& peer) { return peer.node == member.node; });
      mesh_config_.peers.push_back({member.node, address_of(member)});
    }
  }
  mesh_config_.cluster_version = node_.cluster_version;
  return mesh_config_;
}

void MemberLinks::set_peer(const MemberUrls& member) {
  if (url_table_.learn(member) && node_.mesh != nullptr && member.node != mesh_config_.self) {
    node_.traces.trace({"group.member_urls_learnt", member.node.value()});
    node_.mesh->set_peer({member.node, address_of(member)});
  }
}

void MemberLinks::remove_peer(NodeId node) {
  if (is_member_anywhere(node)) {
    return;
  }
  // Keep the link if a group may still need the former member: it may be the only node that can send data to a replica
  // that has none yet, or its vote may be needed to commit its own removal.
  const auto may_need_it = [&](GroupId group, const CoreDriver& one) {
    const consensus::CoreStatus status = one.core().status();
    const consensus::Membership& committed = committed_[group];
    const bool may_be_member = committed.voters.empty() || committed.contains(node);
    return status.membership.all_nodes().empty() || (status.is_changing_members && may_be_member);
  };
  if (groups_.any_managed(may_need_it)) {
    former_members_.push_back(node);
    return;
  }
  url_table_.forget(node);
  if (node_.mesh != nullptr) {
    node_.traces.trace({"group.member_gone", node.value()});
    node_.mesh->retire(node);
  } else {
    std::erase_if(mesh_config_.peers, [node](const peer::Peer& peer) { return peer.node == node; });
    mesh_config_.removed.push_back(node);
  }
}

void MemberLinks::remove_former_members() {
  for (const NodeId node : std::exchange(former_members_, {})) {
    remove_peer(node);
  }
}

bool MemberLinks::is_member_anywhere(NodeId node) const {
  return groups_.any_managed(
      [node](GroupId, const CoreDriver& one) { return one.core().status().membership.contains(node); });
}

void MemberLinks::on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change) {
  for (const MemberUrls& member : change.member_urls) {
    set_peer(member);
  }
  note_appended(group, change.id, change.member_urls);
  if (!change.committed || is_range(group)) {
    return;
  }
  const std::vector<NodeId> before = std::exchange(committed_[group], change.membership).all_nodes();
  for (const NodeId node : before) {
    if (!change.membership.contains(node) && !omitting_.contains(group)) {
      dropped_.insert(node);
    }
    if (change.membership.contains(node) || !dropped_.contains(node) || is_member_anywhere(node)) {
      continue;
    }
    if (node != mesh_config_.self) {
      remove_peer(node);
    } else if (std::ranges::none_of(committed_, [node](const auto& one) { return one.second.contains(node); })) {
      // Report this node's removal only when all groups have committed it. Until then the node must keep running,
      // because its log could hold the only copy of a removal entry.
      on_removed("the cluster committed its removal");
    }
  }
  remove_former_members();
}

void MemberLinks::on_removed(std::string_view reason) {
  node_.traces.trace({"group.removed_from_cluster"});
  events_.on_removed(reason);
}

Buffer MemberLinks::describe(std::string_view joining) {
  JoinResponse own = joining.empty() ? JoinResponse() : events_.on_join_request(joining);
  MembersReply response{.cluster = mesh_config_.cluster,
                        .configuration = {.membership = {}, .member_urls = url_table_.all()},
                        .quorum_sizes = mesh_config_.quorum_sizes,
                        .join_status = own.join_status,
                        .listed_urls = std::move(own.listed_urls)};
  if (!groups_.all().empty()) {
    response.configuration.membership = groups_.all().begin()->second.runtime->core().status().membership;
  }
  return encode_members_reply(response);
}

}  // namespace quorate::group
