#include "cluster/member_table/group_placement.h"

#include <algorithm>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::cluster {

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

std::string GroupPlacement::encode() const {
  codec::FieldWriter out;
  const auto add = [&out](std::uint32_t field, const auto& nodes) {
    for (const NodeId node : nodes) {
      out.number(field, node.value());
    }
  };
  add(2, wanted.voters);
  add(3, wanted.learners);
  out.number(4, epoch).number_if_set(5, is_settled);
  add(6, sources);
  add(7, leaving);
  add(8, before.voters);
  add(9, before.learners);
  return out.number_if_set(10, origin.value()).number_if_set(12, origin_end.value()).bytes_if_set(13, end).take();
}

GroupPlacement GroupPlacement::decode(ByteView message) {
  GroupPlacement placement;
  for (codec::FieldReader in(message); in.next();) {
    if (in.is_varint(2) || in.is_varint(3)) {
      (in.number() == 2 ? placement.wanted.voters : placement.wanted.learners).emplace_back(in.value());
    } else if (in.is_varint(4)) {
      placement.epoch = in.value();
    } else if (in.is_varint(5)) {
      placement.is_settled = in.value() != 0;
    } else if (in.is_varint(6) || in.is_varint(7)) {
      (in.number() == 6 ? placement.sources : placement.leaving).emplace(in.value());
    } else if (in.is_varint(8) || in.is_varint(9)) {
      (in.number() == 8 ? placement.before.voters : placement.before.learners).emplace_back(in.value());
    } else if (in.is_varint(10)) {
      placement.origin = GroupId(in.value());
    } else if (in.is_varint(12)) {
      placement.origin_end = LogIndex(in.value());
    } else if (in.is_bytes(13)) {
      placement.end = in.bytes();
    }
  }
  return placement;
}

}  // namespace quorate::cluster
