#include "ranges/store/descriptor.h"

#include <algorithm>

#include "ranges/store/descriptor_fields.h"

namespace quorate::ranges {

bool Descriptor::has_voter(NodeId node) const { return std::ranges::binary_search(voters, node); }

bool Descriptor::has_member(NodeId node) const { return has_voter(node) || std::ranges::binary_search(learners, node); }

std::string encode_descriptor(const Descriptor& descriptor) {
  return codec::encode_message(descriptor, kDescriptorFields);
}

std::optional<Descriptor> decode_descriptor(ByteView bytes) {
  return codec::decode_message<Descriptor>(bytes, kDescriptorFields);
}

}  // namespace quorate::ranges
