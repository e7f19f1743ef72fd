#include "library/service/member/member_versions.h"

#include <string>

#include "base/text.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "library/state/group_number.h"

namespace quorate::library {

std::vector<NodeId> MemberVersions::cluster_members() const {
  if (!replicas_.is_table_current()) {
    return {};
  }
  return node_.member_sync().members().status().membership.all_nodes();
}

/// The query begins like that of a ReplicaSurvey for no group.
void MemberVersions::ask_for_version(GroupId group, NodeId member) {
  codec::Writer query;
  query.u64(0);
  query.u64(0);
  query.u32(number_of(group));
  const node::NodeContext& context = node_.context();
  node_.member_group()->query(member, query.take_buffer(), context.clock.now() + context.election_timeout,
                              service::ResponseCallback::to<&MemberVersions::on_response>(this, group.value()));
}

std::optional<Buffer> MemberVersions::respond(ByteView query) const {
  codec::Reader in(query);
  const GroupId surveyed(in.u64());
  const GroupId origin(in.u64());
  if (!surveyed.is_none() || !origin.is_none()) {
    return std::nullopt;
  }
  const auto allowed = allowed_.find(in.u32());
  codec::Writer out;
  out.u64(node_.identity().self.value());
  out.u32(allowed == allowed_.end() ? 0 : allowed->second);
  return out.take_buffer();
}

void MemberVersions::on_response(std::uint64_t group, const service::Response& response) {
  codec::Reader in(response.body.view());
  const NodeId member(in.u64());
  const std::uint32_t version = in.u32();
  if (response.outcome != service::Outcome::ok || !in.ok()) {
    return;
  }
  if (GroupService* const service = replicas_.running_service(GroupId(group))) {
    service->on_member_version(member, version);
  }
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
