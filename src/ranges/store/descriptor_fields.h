#pragma once
// The field list (codec/field_list.h) of a Descriptor, for the messages that contain one.

#include <algorithm>

#include "codec/field_list.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

inline constexpr auto kDescriptorFields = [](auto& field, codec::Is<Descriptor> auto& range) {
  field(1, range.id);
  field.if_set(2, range.start);
  field.if_set(3, range.end);
  field(4, range.version);
  field(5, range.members_index);
  field.if_set(6, range.is_joint);
  field.if_set(7, range.is_manual_split);
  field(8, range.voters);
  field(9, range.learners);
  field.require([&] { return !range.id.is_none() && (range.end.empty() || range.start < range.end); });
  field.require([&] { return std::ranges::is_sorted(range.voters) && std::ranges::is_sorted(range.learners); });
};

}  // namespace quorate::ranges
