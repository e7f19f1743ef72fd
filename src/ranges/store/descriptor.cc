#include "ranges/store/descriptor.h"

#include <algorithm>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {

bool Descriptor::has_voter(NodeId node) const { return std::ranges::binary_search(voters, node); }

bool Descriptor::has_member(NodeId node) const { return has_voter(node) || std::ranges::binary_search(learners, node); }

std::string encode_descriptor(const Descriptor& descriptor) {
  codec::FieldWriter out;
  out.number(1, descriptor.id.value()).bytes_if_set(2, descriptor.start).bytes_if_set(3, descriptor.end);
  out.number(4, descriptor.version).number(5, descriptor.members_index.value());
  out.number_if_set(6, descriptor.is_joint).number_if_set(7, descriptor.is_manual_split);
  for (const NodeId voter : descriptor.voters) {
    out.number(8, voter.value());
  }
  for (const NodeId learner : descriptor.learners) {
    out.number(9, learner.value());
  }
  return out.take();
}

std::optional<Descriptor> decode_descriptor(ByteView bytes) {
  Descriptor read;
  std::uint64_t id = 0;
  std::uint64_t members_index = 0;
  const bool is_valid = codec::read_fields<1, 2, 3, 4, 5, 6, 7>(bytes, id, read.start, read.end, read.version,
                                                                members_index, read.is_joint, read.is_manual_split);
  for (codec::FieldReader field(bytes); field.next();) {
    if (field.is_varint(8) || field.is_varint(9)) {
      (field.number() == 8 ? read.voters : read.learners).emplace_back(field.value());
    }
  }
  read.id = RangeId(id);
  read.members_index = LogIndex(members_index);
  const bool has_no_keys = !read.end.empty() && read.end <= read.start;
  if (!is_valid || id == 0 || has_no_keys) {
    return std::nullopt;
  }
  if (!std::ranges::is_sorted(read.voters) || !std::ranges::is_sorted(read.learners)) {
    return std::nullopt;
  }
  return read;
}

}  // namespace quorate::ranges
