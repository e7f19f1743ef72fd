#include "doctor/membership_view.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"
#include "codec/json.h"
#include "node/health/brief_report.h"
#include "node/health/cluster_summary.h"
#include "terminal/table.h"

namespace quorate::doctor {
namespace {

template <class Item, template <class> class Repeated>
std::vector<Item> vector_of(const Repeated<Item>& items) {
  return {items.begin(), items.end()};
}

std::string joined(const google::protobuf::RepeatedPtrField<std::string>& urls) {
  return urls.empty() ? "-" : join(urls, ",");
}

std::optional<MembershipView> complete_brief_view(MembershipView view, const MembershipView* reference) {
  if (!view.health || reference == nullptr || !reference->health) {
    return std::nullopt;
  }
  view.voters = reference->voters;
  view.outgoing_voters = reference->outgoing_voters;
  view.members = reference->members;
  *view.node.mutable_tree() = reference->node.tree();
  const v1::MemberDescription* const source = reference->find(reference->node.id());
  health::restore_common_part(*view.health, *reference->health, source == nullptr ? "" : joined(source->peer_urls()));
  return view;
}

}  // namespace

std::string role_of(const MembershipView& view, const v1::MemberDescription& member) {
  const bool stays = std::ranges::find(view.voters, member.id()) != view.voters.end();
  const bool leaves = std::ranges::find(view.outgoing_voters, member.id()) != view.outgoing_voters.end();
  if (member.id() == view.leader) {
    return "leader";
  }
  if (!stays && !leaves) {
    return member.joining() ? "learner (joining)" : "learner";
  }
  const bool is_joint = !view.outgoing_voters.empty();
  if (!is_joint || (stays && leaves)) {
    return "voter";
  }
  return stays ? "voter (incoming)" : "voter (outgoing)";
}

std::string tree_role_of(const MembershipView& view, std::uint64_t member) {
  const auto found = std::ranges::find(view.node.tree(), member, &v1::TreeMember::id);
  if (found == view.node.tree().end()) {
    return "";
  }
  if (found->weight() != 0) {
    return "weight " + std::to_string(found->weight()) + " in group " + std::to_string(found->group());
  }
  return found->votes() ? "voter" : "observer";
}

std::string state_of(const MembershipView& view, const v1::MemberDescription& member) {
  if (member.name().empty()) {
    return "never started";
  }
  if (member.unreachable()) {
    return "unreachable";
  }
  if (!view.told_by_leader) {
    return "-";
  }
  return member.match() >= view.commit ? "up to date"
                                       : std::to_string(view.commit - member.match()) + " entries behind";
}

/// Scripts compare the JSON value, so its wording must not change.
static std::string json_state_of(const MembershipView& view, const v1::MemberDescription& member) {
  return member.unreachable() && !member.name().empty() ? "does not answer" : state_of(view, member);
}

Result<const v1::MemberDescription*> MembershipView::find(std::string_view name) const {
  const v1::MemberDescription* found = nullptr;
  for (const v1::MemberDescription& member : members) {
    if (hex(member.id()) == name) {
      return &member;
    }
    if (member.name() == name || std::ranges::find(member.peer_urls(), name) != member.peer_urls().end()) {
      if (found != nullptr) {
        return fail(ErrorCode::invalid, "several members are named " + std::string(name),
                    "specify the member by its ID, as shown by `quorate member list`");
      }
      found = &member;
    }
  }
  if (found == nullptr) {
    std::vector<std::string> nameless;
    for (const v1::MemberDescription& member : members) {
      if (member.name().empty()) {
        nameless.push_back(hex(member.id()) + " (" + joined(member.peer_urls()) + ")");
      }
    }
    return fail(ErrorCode::not_found, "no member is named " + std::string(name),
                nameless.empty()
                    ? "see `quorate member list` for names and IDs, or add it with `quorate member add`"
                    : "a new member gets its name when it starts. Until then, use its ID or its peer URL: " +
                          join(nameless, ", "));
  }
  return found;
}

const v1::MemberDescription* MembershipView::find(std::uint64_t id) const {
  const auto found = std::ranges::find(members, id, &v1::MemberDescription::id);
  return found == members.end() ? nullptr : &*found;
}

std::string MembershipView::label(std::uint64_t id) const {
  const v1::MemberDescription* member = find(id);
  return member == nullptr || member->name().empty() ? hex(id) : member->name();
}

bool MembershipView::votes(std::uint64_t id) const { return std::ranges::find(voters, id) != voters.end(); }

std::optional<MembershipView> read_membership_view(const std::string& message, const MembershipView* reference) {
  v1::DescribeResponse response;
  if (!response.ParseFromString(message)) {
    return std::nullopt;
  }
  MembershipView view{.leader = response.leader(),
                      .commit = response.commit(),
                      .told_by_leader = response.told_by_leader(),
                      .voters = vector_of(response.voters()),
                      .outgoing_voters = vector_of(response.outgoing_voters()),
                      .members = vector_of(response.members()),
                      .quorum_sizes = {.phase_1 = response.phase_1_quorum(), .phase_2 = response.phase_2_quorum()},
                      .node = response.node()};
  if (!view.node.health().empty()) {
    view.health = health::decode_report(view.node.health());
  }
  if (response.is_brief()) {
    return complete_brief_view(std::move(view), reference);
  }
  // Sort by name, with n2 before n10. Members that never started have no name, and come last.
  std::ranges::stable_sort(view.members, {}, [](const v1::MemberDescription& member) {
    const std::string_view name = member.name();
    return std::tuple(name.empty(), name.substr(0, name.find_last_not_of("0123456789") + 1), name.size(), name);
  });
  return view;
}

std::string describe_members(const MembershipView& view) {
  std::vector<std::vector<std::string>> rows = {{"ID", "NAME", "ROLE", "STATE", "PEER URLS", "CLIENT URLS"}};
  for (const v1::MemberDescription& member : view.members) {
    rows.push_back({hex(member.id()), member.name().empty() ? "-" : member.name(), role_of(view, member),
                    state_of(view, member), joined(member.peer_urls()), joined(member.client_urls())});
  }
  if (!view.node.tree().empty()) {
    rows[0].insert(rows[0].begin() + 3, "ZOOKEEPER");
    for (std::size_t i = 0; i < view.members.size(); ++i) {
      rows[i + 1].insert(rows[i + 1].begin() + 3, tree_role_of(view, view.members[i].id()));
    }
  }
  return table_of(std::move(rows));
}

std::string describe_quorum(const MembershipView& view, const std::vector<std::uint64_t>& voters) {
  const std::string names = join(voters, ", ", [&view](std::uint64_t id) { return view.label(id); });
  const std::string phase_1 = "any " + std::to_string(view.quorum_sizes.phase_1_of(voters.size()));
  const std::string phase_2 = "any " + std::to_string(view.quorum_sizes.phase_2_of(voters.size()));
  return (view.quorum_sizes.are_majorities() ? phase_1 : phase_1 + " (phase 1) and " + phase_2 + " (phase 2)") +
         " of " + names;
}

std::string describe_lost_leader(const MembershipView& view) {
  if (view.leader != 0 || !view.needs_leader()) {
    return "";
  }
  const auto reachable =
      static_cast<std::size_t>(std::ranges::count_if(view.members, [&](const v1::MemberDescription& member) {
        return view.votes(member.id()) && !member.unreachable();
      }));
  return "No leader: " +
         health::reachable_text(reachable, view.voters.size(), view.quorum_sizes.larger_of(view.voters.size()));
}

std::string members_as_json(const MembershipView& view) {
  std::vector<std::string> members;
  for (const v1::MemberDescription& member : view.members) {
    json::Object out;
    out.text("id", hex(member.id()))
        .text("name", member.name())
        .text("role", role_of(view, member))
        .text("state", json_state_of(view, member))
        .add("peer_urls", json::texts(member.peer_urls()))
        .add("client_urls", json::texts(member.client_urls()));
    if (const std::string role = tree_role_of(view, member.id()); !role.empty()) {
      out.text("zookeeper", role);
    }
    members.push_back(out.done());
  }
  return json::list(members);
}

}  // namespace quorate::doctor
