// A status in the form of c.h. Each derived struct owns the memory to which its base points, so it is never copied.

#include <optional>
#include <utility>
#include <vector>

#include "library/c/boundary.h"

namespace quorate::library::c {
namespace {

const char* reason_of(const std::optional<v1::Error>& stopped) { return stopped ? stopped->text.c_str() : nullptr; }

std::vector<const char*> list_of(const std::vector<std::string>& names) {
  std::vector<const char*> list;
  for (const std::string& name : names) list.push_back(name.c_str());
  list.push_back(nullptr);
  return list;
}

struct OwnedGroupStatus : quorate_group_status {
  explicit OwnedGroupStatus(v1::GroupStatus status) : source(std::move(status)) {
    leader = source.leader.c_str();
    is_leader = source.is_leader;
    is_hosted = source.is_hosted;
    version = source.version;
    term = source.term;
    applied = source.applied;
    stopped = reason_of(source.stopped);
    voters = voter_list.data();
    learners = learner_list.data();
    timeline = source.timeline;
    is_moving = source.is_moving;
  }

  const v1::GroupStatus source;
  const v1::Placement placement = source.placement.value_or(v1::Placement());
  const std::vector<const char*> voter_list = list_of(placement.voters);
  const std::vector<const char*> learner_list = list_of(placement.learners);
};

struct OwnedNodeStatus : quorate_node_status {
  explicit OwnedNodeStatus(v1::NodeStatus status) : source(std::move(status)) {
    name = source.name.c_str();
    is_ready = source.is_ready;
    stopped = reason_of(source.stopped);
    members = member_list.data();
  }

  const v1::NodeStatus source;
  const MemberList member_list{source.members};
};

}  // namespace

MemberList::MemberList(const std::vector<v1::MemberStatus>& members) {
  for (const v1::MemberStatus& member : members) {
    converted_.push_back({member.name.c_str(), member.address.c_str(), member.is_voter, member.is_linked,
                          member.metadata.c_str(), member.metadata.size()});
  }
  for (const quorate_member_status& member : converted_) list_.push_back(&member);
  list_.push_back(nullptr);
}

extern "C" {

const quorate_group_status* quorate_group_get_status(quorate_group* group) {
  return make_handle<OwnedGroupStatus>([&] { return group->group.status(); });
}

const quorate_node_status* quorate_node_get_status(quorate_node* node) {
  return make_handle<OwnedNodeStatus>([&] { return node->node.status(); });
}

void quorate_group_status_free(const quorate_group_status* status) {
  delete static_cast<const OwnedGroupStatus*>(status);
}

void quorate_node_status_free(const quorate_node_status* status) { delete static_cast<const OwnedNodeStatus*>(status); }

}  // extern "C"
}  // namespace quorate::library::c
