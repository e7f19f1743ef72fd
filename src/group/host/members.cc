// How a host follows changes of the membership: it adds links to new members, and retires links to removed ones.

#include <algorithm>
#include <iterator>
#include <utility>

#include "consensus/contract/membership_codec.h"
#include "group/host/runtime.h"

namespace quorate::group {

using consensus::MemberUrls;

/// An entry that is not executed yet may be the only place with a new member's address.
void HostRuntime::keep_member_urls(const consensus::PersistedState& state) {
  for (const consensus::PersistedState::Slot& slot : state.log) {
    if (slot.kind == consensus::EntryKind::configuration) {
      if (std::optional<consensus::Configuration> read = consensus::decode_configuration(slot.payload.view())) {
        std::ranges::move(read->member_urls, std::back_inserter(logged_member_urls_));
      }
    }
  }
}

/// A former member of one group may still vote in another one, which may not even be added yet.
void HostRuntime::learn_member_urls(std::span<const MemberUrls> member_urls) {
  for (const MemberUrls& member : member_urls) {
    if (member.urls.empty() && !started_) {
      former_members_.push_back(member.node);
    } else if (member.urls.empty()) {
      part_with_former_member(member.node);
    } else {
      learn(member);
    }
  }
}

void HostRuntime::learn(const MemberUrls& member) {
  if (book_.learn(member) && mesh_ != nullptr && member.node != config_.mesh.self) {
    environment_.traces.trace({"group.member_urls_learnt", member.node.value()});
    mesh_->set_peer({member.node, address_of(member)});
  }
}

void HostRuntime::part_with_former_member(NodeId node) {
  if (is_member_anywhere(node)) {
    return;
  }
  // Here a group may not have its members yet, and this one may be the only one that can send it its data.
  const bool has_all_members = std::ranges::none_of(
      groups_, [](const auto& one) { return one.second.runtime->core().status().membership.all_nodes().empty(); });
  if (has_all_members) {
    part_with(node);
  } else {
    former_members_.push_back(node);
  }
}

void HostRuntime::part_with(NodeId node) {
  book_.forget(node);
  if (mesh_ != nullptr) {
    environment_.traces.trace({"group.member_gone", node.value()});
    mesh_->retire(node);
  } else {
    std::erase_if(config_.mesh.peers, [node](const peer::Peer& peer) { return peer.node == node; });
    config_.mesh.removed.push_back(node);
  }
}

bool HostRuntime::is_member_anywhere(NodeId node) const {
  return std::ranges::any_of(
      groups_, [node](const auto& one) { return one.second.runtime->core().status().membership.contains(node); });
}

/// Only a committed change removes links: an uncommitted one may still be replaced.
void HostRuntime::on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change) {
  for (const MemberUrls& member : change.member_urls) {
    learn(member);
  }
  if (!change.committed) {
    return;
  }
  const std::vector<NodeId> before = std::exchange(committed_[group], change.membership).all_nodes();
  for (const NodeId node : before) {
    if (change.membership.contains(node) || is_member_anywhere(node)) {
      continue;
    }
    if (node != config_.mesh.self) {
      part_with_former_member(node);
    } else if (std::ranges::none_of(committed_, [node](const auto& one) { return one.second.contains(node); })) {
      on_removed("the cluster committed its removal");  // until then another group's removal may be in this log alone
    }
  }
  for (const NodeId node : std::exchange(former_members_, {})) {
    part_with_former_member(node);
  }
}

void HostRuntime::on_removed(std::string_view why) {
  environment_.traces.trace({"group.removed_from_cluster"});
  events_.on_removed(why);
}

Buffer HostRuntime::describe_members(std::string_view joining) {
  JoinAnswer own = joining.empty() ? JoinAnswer() : events_.on_join_asked(joining);
  MembersAnswer answer{.cluster = config_.mesh.cluster,
                       .configuration = {.membership = {}, .member_urls = book_.all()},
                       .quorum_sizes = config_.mesh.quorum_sizes,
                       .standing = own.standing,
                       .listed_urls = std::move(own.listed_urls)};
  if (!groups_.empty()) {
    answer.configuration.membership = groups_.begin()->second.runtime->core().status().membership;
  }
  return encode_members_answer(answer);
}

}  // namespace quorate::group
