#include "cluster/membership/identity.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace quorate::cluster {
namespace {

std::string big_endian(std::uint64_t value) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) {
    bytes += static_cast<char>(value >> shift);
  }
  return bytes;
}

}  // namespace

const MemberIdentity* ClusterIdentity::find(NodeId id) const {
  const auto found = std::ranges::find(members, id, &MemberIdentity::id);
  return found == members.end() ? nullptr : &*found;
}

consensus::Membership ClusterIdentity::first_membership() const {
  consensus::Membership membership;
  if (bootstrapped) {
    for (const MemberIdentity& member : members) {
      (member.votes ? membership.voters : membership.learners).push_back(member.id);
    }
  }
  return membership;
}

std::vector<consensus::MemberUrls> ClusterIdentity::member_urls() const {
  std::vector<consensus::MemberUrls> urls;
  for (const MemberIdentity& member : members) {
    urls.push_back({member.id, join(member.peer_urls, ",")});
  }
  return urls;
}

ClusterIdentity bootstrapped_identity(std::span<const BootstrapMember> initial_members, std::string_view own_name,
                                      std::string_view token, IdHash hash) {
  ClusterIdentity identity;
  for (const BootstrapMember& initial_member : initial_members) {
    std::vector<std::string> urls = initial_member.peer_urls;
    std::ranges::sort(urls);
    const NodeId id(hash(join(urls, "") + std::string(token)));
    if (initial_member.name == own_name) {
      identity.self = id;
    }
    if (initial_member.weight != 0) {
      identity.weights.push_back({initial_member.weight_group, id, initial_member.weight});
    }
    identity.members.push_back({id, initial_member.name, std::move(urls), initial_member.votes});
  }
  std::ranges::sort(identity.members, {}, &MemberIdentity::id);
  std::ranges::sort(identity.weights);
  std::string ids;
  for (const MemberIdentity& member : identity.members) {
    ids += big_endian(member.id.value());
  }
  for (const NodeId learner : identity.first_membership().learners) {
    ids += big_endian(learner.value());
  }
  for (const quorum::VoterWeight& one : identity.weights) {
    ids += big_endian(one.group) + big_endian(one.node.value()) + big_endian(one.weight);
  }
  identity.cluster = ClusterId(hash(ids));
  return identity;
}

ClusterIdentity joined_identity(const group::MembersReply& response, std::string_view own_name, const NameAt& name_at) {
  ClusterIdentity identity{.cluster = response.cluster,
                           .self = {},
                           .members = {},
                           .quorum_sizes = response.quorum_sizes,
                           .bootstrapped = false};
  for (const consensus::MemberUrls& member : response.configuration.member_urls) {
    if (response.configuration.membership.contains(member.node)) {
      std::vector<std::string> urls = copies_of(split_items(member.urls));
      std::string name = name_at(urls);
      if (name == own_name) {
        identity.self = member.node;
      }
      identity.members.push_back({member.node, std::move(name), std::move(urls)});
    }
  }
  return identity;
}

std::string weights_text(const ClusterIdentity& identity) {
  std::string text;
  const quorum::VoterWeight* before = nullptr;
  for (const quorum::VoterWeight& one : identity.weights) {
    const MemberIdentity* const member = identity.find(one.node);
    const bool has_name = member != nullptr && !member->name.empty();
    if (before != nullptr && before->group == one.group) {
      text += ", ";
    } else {
      text += (text.empty() ? "group " : "; group ") + std::to_string(one.group) + ": ";
    }
    text += (has_name ? member->name : hex(one.node.value())) + " has " + std::to_string(one.weight);
    before = &one;
  }
  return text.empty() ? "majorities" : text;
}

}  // namespace quorate::cluster
