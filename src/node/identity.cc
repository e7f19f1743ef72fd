#include "node/identity.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace quorate::node {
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
  if (founded) {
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

ClusterIdentity founded_identity(std::span<const Founder> founders, std::string_view own_name, std::string_view token,
                                 IdHash hash) {
  ClusterIdentity identity;
  for (const Founder& founder : founders) {
    std::vector<std::string> urls = founder.peer_urls;
    std::ranges::sort(urls);
    const NodeId id(hash(join(urls, "") + std::string(token)));
    if (founder.name == own_name) {
      identity.self = id;
    }
    if (founder.weight != 0) {
      identity.weights.push_back({founder.weight_group, id, founder.weight});
    }
    identity.members.push_back({id, founder.name, std::move(urls), founder.votes});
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

ClusterIdentity joined_identity(const group::MembersAnswer& answer, std::string_view own_name, const NameAt& name_at) {
  ClusterIdentity identity{
      .cluster = answer.cluster, .self = {}, .members = {}, .quorum_sizes = answer.quorum_sizes, .founded = false};
  for (const consensus::MemberUrls& member : answer.configuration.member_urls) {
    if (answer.configuration.membership.contains(member.node)) {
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

ClusterIdentity choose_identity(const ClusterIdentity& as_founder, const std::optional<ClusterIdentity>& told,
                                const std::optional<ClusterIdentity>& before) {
  if (!told) {
    return before && !before->founded ? *before : as_founder;  // a node that has joined never founds another cluster
  }
  // A founder that starts late keeps its founder identity, so it has the same first members as the others.
  return told->cluster == as_founder.cluster && told->self == as_founder.self ? as_founder : *told;
}

}  // namespace quorate::node
