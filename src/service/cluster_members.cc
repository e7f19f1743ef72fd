#include "service/cluster_members.h"

#include <utility>

#include "consensus/contract/membership_codec.h"

namespace quorate::service {

bool report_members(const StoredUrls& stored, NodeId self, group::Host& host) {
  std::vector<consensus::MemberUrls> member_urls;
  bool is_member = true;
  for (const auto& [node, text] : stored) {
    consensus::MemberUrls member = consensus::member_urls_from_text(node, text.view());
    const bool was_removed = member.urls.empty();
    if (node == self && was_removed) {
      is_member = false;
      continue;
    }
    // Report a removed member's last address before its removal, because it may still be a member of another group.
    if (was_removed && !text.empty()) {
      member_urls.push_back({node, std::string(text.view().substr(1))});
    }
    member_urls.push_back(std::move(member));
  }
  host.learn_member_urls(member_urls);
  return is_member;
}

std::set<NodeId> ClusterMembers::all_ids() const {
  std::set<NodeId> ids;
  for (const auto& [node, urls] : stored_urls()) {
    ids.insert(node);
  }
  return ids;
}

std::optional<std::string> ClusterMembers::published_name(NodeId member) const {
  PublishedMembers all = published();
  const auto found = all.find(member);
  return found == all.end() ? std::nullopt : std::optional(std::move(found->second.name));
}

}  // namespace quorate::service
