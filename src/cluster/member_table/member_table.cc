#include "cluster/member_table/member_table.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <utility>

#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::cluster {
namespace {

// The fields of a command, and of the saved table
constexpr std::uint32_t kInitialMembersField = 1;
constexpr std::uint32_t kMembershipField = 2;
constexpr std::uint32_t kPublicationField = 3;
constexpr std::uint32_t kClusterVersionField = 4;
constexpr std::uint32_t kListedGroupField = 5;
constexpr std::uint32_t kPlacementField = 6;
constexpr std::uint32_t kPlacingField = 7;
constexpr std::uint32_t kSettlingField = 8;
constexpr std::uint32_t kReleasingField = 9;
constexpr std::uint32_t kReplacingField = 10;

// The fields of a listed group. A placement also begins with its group.
constexpr std::uint32_t kGroupField = 1;
constexpr std::uint32_t kFirstVoterField = 2;
constexpr std::uint32_t kFirstLearnerField = 3;
constexpr std::uint32_t kSuccessorField = 11;  // of a placement

constexpr auto kMemberEntryFields = [](auto& field, auto& entry) {
  field.in_order(entry.node, entry.urls, entry.published.name);
  field(5, entry.version);
  field(4, entry.published.client_urls);
};

/// One member, in a membership or a publication.
struct MemberEntry {
  NodeId node;
  std::string urls{};  ///< empty: unchanged
  service::PublishedMember published{};
  Version version = 0;

  [[nodiscard]] std::string encode() const { return codec::encode_message(*this, kMemberEntryFields); }

  [[nodiscard]] static MemberEntry decode(ByteView message) {
    MemberEntry entry;
    (void)codec::decode_into(message, entry, kMemberEntryFields);
    return entry;
  }
};

std::string encode_listed(GroupId group, const consensus::Membership& first) {
  codec::FieldWriter out;
  out.number(kGroupField, group.value());
  for (const NodeId node : first.all_nodes()) {
    out.number(first.is_voter(node) ? kFirstVoterField : kFirstLearnerField, node.value());
  }
  return out.take();
}

std::pair<GroupId, consensus::Membership> decode_listed(ByteView message) {
  std::pair<GroupId, consensus::Membership> listed;
  (void)codec::decode_into(message, listed, [](auto& field, auto& one) {
    field(kGroupField, one.first);
    field(kFirstVoterField, one.second.voters);
    field(kFirstLearnerField, one.second.learners);
  });
  return listed;
}

GroupId successor_in(ByteView placement) {
  for (codec::FieldReader in(placement); in.next();) {
    if (in.is_varint(kSuccessorField)) {
      return GroupId(in.value());
    }
  }
  return {};
}

std::string encode_placed(std::uint32_t field, GroupId group, const GroupPlacement& placement, GroupId successor = {}) {
  const std::string message =
      codec::FieldWriter().number(kGroupField, group.value()).number_if_set(kSuccessorField, successor.value()).take() +
      placement.encode();
  return codec::FieldWriter().bytes(field, message).take();
}

}  // namespace

Buffer MemberTable::publication(NodeId node, Version version, const service::PublishedMember& member,
                                std::span<const consensus::MemberUrls> initial_members) {
  codec::FieldWriter out;
  for (const consensus::MemberUrls& initial_member : initial_members) {
    out.bytes(kInitialMembersField, MemberEntry{initial_member.node, initial_member.urls}.encode());
  }
  return Buffer::adopt(out.bytes(kPublicationField, MemberEntry{node, "", member, version}.encode()).take());
}

Buffer MemberTable::command_of(std::span<const NodeId> members, std::span<const group::MemberWithUrls> urls) {
  codec::FieldWriter out;
  for (const NodeId node : members) {
    const auto own = std::ranges::find(urls, node, &group::MemberWithUrls::node);
    out.bytes(kMembershipField, MemberEntry{node, own == urls.end() ? "" : std::string(own->text)}.encode());
  }
  return Buffer::adopt(out.take());
}

Buffer MemberTable::listing(GroupId group, const consensus::Membership& first) {
  return Buffer::adopt(codec::FieldWriter().bytes(kListedGroupField, encode_listed(group, first)).take());
}

Buffer MemberTable::placing(GroupId group, std::uint64_t epoch, const consensus::Membership& target,
                            const consensus::Membership& before) {
  return Buffer::adopt(encode_placed(kPlacingField, group, {.wanted = target, .epoch = epoch, .before = before}));
}

Buffer MemberTable::settling(GroupId group, std::uint64_t epoch) {
  return Buffer::adopt(encode_placed(kSettlingField, group, {.epoch = epoch}));
}

Buffer MemberTable::releasing(GroupId group, std::uint64_t epoch, NodeId node) {
  return Buffer::adopt(encode_placed(kReleasingField, group, {.epoch = epoch, .leaving = {node}}));
}

Buffer MemberTable::replacing(GroupId group, std::uint64_t epoch, GroupId successor, GroupPlacement first) {
  first.epoch = epoch;
  return Buffer::adopt(encode_placed(kReplacingField, group, first, successor));
}

const GroupPlacement* MemberTable::placement_of(GroupId group) const {
  const auto found = placements_.find(group);
  return found == placements_.end() ? nullptr : &found->second;
}

std::vector<NodeId> MemberTable::members() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, text] : urls_) {
    if (is_member(node)) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

bool MemberTable::is_member(NodeId node) const {
  const auto found = urls_.find(node);
  return found != urls_.end() && !found->second.view().starts_with(' ');
}

/// Applies a command. No log entry records the initial members, so the table learns them from the first command in
/// which a member publishes its name. That command always precedes any membership change, because a member must publish
/// before it can request one.
void MemberTable::apply(ByteView command) {
  const bool is_first = urls_.empty();
  std::set<NodeId> staying;
  for (codec::FieldReader in(command); in.next();) {
    if (in.is_bytes(kMembershipField) || (in.is_bytes(kInitialMembersField) && is_first)) {
      MemberEntry entry = MemberEntry::decode(in.bytes());
      staying.insert(entry.node);
      if (!entry.urls.empty()) {
        urls_[entry.node] = Buffer::adopt(std::move(entry.urls));
      }
    } else if (in.is_bytes(kPublicationField)) {
      if (MemberEntry entry = MemberEntry::decode(in.bytes()); is_member(entry.node)) {
        published_[entry.node] = std::move(entry.published);
        versions_[entry.node] = entry.version;
      }
    } else if (in.is_bytes(kListedGroupField)) {
      auto [group, first] = decode_listed(in.bytes());
      if (!first.voters.empty() && first.all_nodes() == members()) {
        groups_.try_emplace(group, std::move(first));
      }
    } else if (in.is_bytes(kPlacingField) || in.is_bytes(kSettlingField) || in.is_bytes(kReleasingField) ||
               in.is_bytes(kReplacingField)) {
      apply_step(in.number(), in.bytes());
    }
  }
  if (!staying.empty()) {
    remove_all_but(staying);
  }
  raise_version();
}

void MemberTable::apply_step(std::uint32_t field, ByteView message) {
  const GroupId group = decode_listed(message).first;
  const GroupPlacement step = GroupPlacement::decode(message);
  const GroupPlacement* const present = placement_of(group);
  if (step.epoch != (present == nullptr ? 0 : present->epoch) ||
      !std::ranges::includes(members(), step.wanted.all_nodes())) {
    return;
  }
  if (field == kReplacingField) {
    replace(group, successor_in(message), step);
  } else if (field == kPlacingField && (present == nullptr || !present->is_deleted())) {
    place(group, step);
  } else if (field == kSettlingField && present != nullptr) {
    placements_.at(group).settle();
  } else if (present != nullptr && !step.leaving.empty()) {
    placements_.at(group).release(*step.leaving.begin());
  }
}

void MemberTable::place(GroupId group, const GroupPlacement& step) {
  if (groups_.try_emplace(group, step.wanted).second) {
    placements_[group] = {.wanted = step.wanted, .epoch = 1, .is_settled = true};
    return;
  }
  const std::vector<NodeId> all = members();
  GroupPlacement& placed =
      placements_.try_emplace(group, GroupPlacement{.sources = {all.begin(), all.end()}}).first->second;
  // The caller may not have seen that the last move has settled.
  const consensus::Membership before = placed.is_settled && !step.before.voters.empty() ? placed.wanted : step.before;
  placed.place(step.wanted);
  if (!placed.is_settled) {
    placed.before = before;
  }
}

void MemberTable::replace(GroupId group, GroupId successor, const GroupPlacement& step) {
  const GroupPlacement* const present = placement_of(group);
  const bool is_new = step.origin.is_none();
  const bool are_copies_kept = step.origin == group || (present != nullptr && step.origin == present->origin);
  if ((is_new || are_copies_kept) &&
      groups_.try_emplace(successor, is_new ? step.wanted : consensus::Membership()).second) {
    placements_[group] = {.epoch = step.epoch + 1, .is_settled = true};
    placements_[successor] = {.wanted = step.wanted,
                              .epoch = 1,
                              .is_settled = is_new || step.is_deleted(),
                              .origin = step.origin,
                              .origin_end = step.origin_end};
    if (!step.end.empty()) {
      placements_[step.origin].end = step.end;
    }
  }
}

void MemberTable::remove_all_but(const std::set<NodeId>& members) {
  for (auto& [node, text] : urls_) {
    if (is_member(node) && !members.contains(node)) {
      text = Buffer::adopt(" " + std::string(text.view().substr(0, text.view().find(' '))));
      published_.erase(node);
      versions_.erase(node);
    }
  }
  for (auto& [group, placement] : placements_) {
    placement.keep_only(members);
  }
}

bool MemberTable::is_held_at_unsupported_version() const {
  return std::ranges::any_of(versions_,
                             [this](const auto& one) { return holds_unsupported_version(one.second, version_); });
}

void MemberTable::raise_version() {
  Version lowest = versions_.empty() ? 0 : std::numeric_limits<Version>::max();
  for (const auto& [node, text] : urls_) {
    if (is_member(node)) {
      lowest = std::min(lowest, versions_.contains(node) ? versions_.at(node) : 0);
    }
  }
  version_ = std::max(version_, lowest);
}

Buffer MemberTable::save() const {
  codec::FieldWriter out;
  for (const auto& [node, text] : urls_) {
    out.bytes(kMembershipField, MemberEntry{node, std::string(text.view())}.encode());
  }
  for (const auto& [node, member] : published_) {
    out.bytes(kPublicationField, MemberEntry{node, "", member, versions_.at(node)}.encode());
  }
  for (const auto& [group, first] : groups_) {
    out.bytes(kListedGroupField, encode_listed(group, first));
  }
  std::string saved = out.number(kClusterVersionField, version_).take();
  for (const auto& [group, placement] : placements_) {
    saved += encode_placed(kPlacementField, group, placement);
  }
  return Buffer::adopt(std::move(saved));
}

/// Replaces the table with a saved one. `saved` holds a command that rebuilds the members when applied to an empty
/// table, followed by extra fields for the groups and the cluster version.
bool MemberTable::load(ByteView saved) {
  *this = {};
  apply(saved);
  codec::FieldReader in(saved);
  while (in.next()) {
    if (in.is_varint(kClusterVersionField)) {
      version_ = static_cast<Version>(in.value());
    } else if (in.is_bytes(kListedGroupField)) {
      groups_.insert(decode_listed(in.bytes()));
    } else if (in.is_bytes(kPlacementField)) {
      placements_.emplace(decode_listed(in.bytes()).first, GroupPlacement::decode(in.bytes()));
    }
  }
  return in.ok();
}

}  // namespace quorate::cluster
