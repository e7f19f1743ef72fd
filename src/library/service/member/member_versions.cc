#include "library/service/member/member_versions.h"

#include <optional>
#include <string>

#include "base/text.h"
#include "library/state/group_number.h"

namespace quorate::library {

std::vector<NodeId> MemberVersions::cluster_members() const {
  if (!replicas_.is_table_current()) {
    return {};
  }
  return node_.member_sync().members().status().membership.all_nodes();
}

void MemberVersions::ask_for_version(GroupId group, NodeId member) {
  const auto on_response = [this, group, member](std::optional<std::uint32_t> version) {
    if (GroupService* const service = replicas_.running_service(group); version && service != nullptr) {
      service->on_member_version(member, *version);
    }
  };
  const Instant deadline = node_.context().clock.now() + node_.context().election_timeout;
  node_.calls().call<AllowedVersionCall>(call_scope_, member, number_of(group), deadline, on_response);
}

void MemberVersions::serve() {
  node_.calls().serve<AllowedVersionCall>([this](const auto& caller, v1::GroupNumber group) {
    if (node_.member_group()->has_caught_up()) {
      node_.calls().respond(caller, allowed_.contains(group) ? allowed_.at(group) : 0);
    } else {
      node_.calls().refuse(caller);
    }
  });
}

void MemberVersions::report_blocked_upgrade(GroupId group) const {
  const GroupService* const service = replicas_.running_service(group);
  if (service == nullptr) {
    return;
  }
  const std::string names =
      join(service->members_blocking_version(), ",", [this](NodeId member) { return node_.name_of(member); });
  if (!names.empty()) {
    node_.context().notify(
        {node::Severity::warning,
         "a group keeps its old version because members are down, older, hold it, or have not opened the group",
         {{"group", std::to_string(group.value())}, {"members", names}}});
  }
}

}  // namespace quorate::library
