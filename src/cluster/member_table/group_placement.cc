#include "cluster/member_table/group_placement.h"

#include <algorithm>

#include "codec/field_list.h"

namespace quorate::cluster {
namespace {

/// The numbers 1 and 11 belong to the member table, which adds its own fields to the same message.
constexpr auto kPlacementFields = [](auto& field, auto& placement) {
  field(2, placement.wanted.voters);
  field(3, placement.wanted.learners);
  field(4, placement.epoch);
  field.if_set(5, placement.is_settled);
  field(6, placement.sources);
  field(7, placement.leaving);
  field(8, placement.before.voters);
  field(9, placement.before.learners);
  field.if_set(10, placement.origin);
  field.if_set(12, placement.origin_end);
  field.if_set(13, placement.end);
};

}  // namespace

void GroupPlacement::place(const consensus::Membership& target) {
  if (target.voters.empty()) {
    *this = {.epoch = epoch + 1, .is_settled = true, .origin = origin};
  } else if (std::ranges::none_of(leaving, [&target](NodeId node) { return target.contains(node); })) {
    for (const NodeId node : wanted.all_nodes()) {
      sources.insert(node);
    }
    std::erase_if(sources, [&target](NodeId node) { return target.contains(node); });
    wanted = target;
    is_settled = false;
    ++epoch;
  }
}

void GroupPlacement::settle() {
  is_settled = true;
  leaving.merge(sources);
  before = {};
  origin = {};
}

void GroupPlacement::keep_only(const std::set<NodeId>& members) {
  const auto has_left = [&members](NodeId node) { return !members.contains(node); };
  std::erase_if(leaving, has_left);
  std::erase_if(sources, has_left);
  if (std::erase_if(wanted.voters, has_left) + std::erase_if(wanted.learners, has_left) == 0) {
    return;
  }
  consensus::Membership target = wanted;
  if (target.voters.empty()) {
    sources.insert(wanted.learners.begin(), wanted.learners.end());
    target = {.voters = {sources.begin(), sources.end()}, .outgoing_voters = {}, .learners = {}};
  }
  place(target);
}

std::string GroupPlacement::encode() const { return codec::encode_message(*this, kPlacementFields); }

GroupPlacement GroupPlacement::decode(ByteView message) {
  GroupPlacement placement;
  (void)codec::decode_into(message, placement, kPlacementFields);
  return placement;
}

}  // namespace quorate::cluster
