#include "server/members/member_names.h"

#include <algorithm>

#include "etcd/service/store_members.h"

namespace quorate::server {

std::string name_of_member(NodeId node, const ClusterIdentity& identity, const std::map<NodeId, Buffer>& published) {
  if (const auto own = published.find(node); own != published.end()) {
    if (std::string name = service::name_in_member(own->second.view()); !name.empty()) {
      return name;
    }
  }
  const auto member = std::ranges::find(identity.members, node, &MemberIdentity::id);
  return member == identity.members.end() || member->name.empty() ? hex_id(node.value()) : member->name;
}

}  // namespace quorate::server
