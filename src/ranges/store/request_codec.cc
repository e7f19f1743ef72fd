#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "ranges/store/fields.h"
#include "ranges/store/request.h"

namespace quorate::ranges {
namespace fields {

void describe(auto& field, Is<Get> auto& get) { field(1, get.keys); }
void describe(auto& field, Is<Scan> auto& scan) {
  field(1, scan.from);
  field(2, scan.to);
  field(3, scan.limit);
  field(4, scan.is_backward);
  field(5, scan.keys_only);
}
void describe(auto& field, Is<Checksum> auto& checksum) {
  field(1, checksum.from);
  field(2, checksum.to);
}
void describe(auto& field, Is<Dump> auto& dump) {
  field(1, dump.from);
  field(2, dump.view);
}
void describe(auto& field, Is<Export> auto& page) { field(1, page.from); }
void describe(auto& field, Is<Put> auto& put) { field(1, put.pairs); }
void describe(auto& field, Is<Erase> auto& erase) { field(1, erase.keys); }
void describe(auto& field, Is<EraseRange> auto& erase) {
  field(1, erase.from);
  field(2, erase.to);
}
void describe(auto& field, Is<CompareAndSwap> auto& swap) {
  field(1, swap.pair);
  field(2, swap.expected);
}
void describe(auto& field, Is<Split> auto& split) {
  field(1, split.keys);
  field(2, split.first_id);
  field(3, split.is_by_hand);
}
void describe(auto& field, Is<Measured> auto& measured) {
  field(1, measured.size_bytes);
  field(2, measured.changed_bytes);
  field(3, measured.next_expiry_s);
  field(4, measured.expired);
  field(5, measured.estimated_bytes);
  field(6, measured.measurements);
}
void describe(auto& field, Is<Reserve> auto& reserve) { field(1, reserve.merge); }
void describe(auto& field, Is<Seal> auto& seal) {
  field(1, seal.merge);
  field(2, seal.max_bytes);
}
void describe(auto& field, Is<Absorb> auto& absorb) {
  field(1, absorb.merge);
  field(2, absorb.from);
  field(3, absorb.records);
  field(4, absorb.next);
}
void describe(auto& field, Is<Release> auto& release) { field(1, release.merge); }

/// The operation is the field with this number plus its place in the variant.
constexpr std::uint32_t kFirstOperation = 8;

void describe(Encoder& field, const Request& request) {
  field(1, request.range);
  field(2, request.version);
  const auto number = static_cast<std::uint32_t>(kFirstOperation + request.operation.index());
  std::visit([&](const auto& operation) { field(number, operation); }, request.operation);
}

struct DecodedRequest {
  Request request;
  bool has_operation = false;
};

template <std::uint32_t kPlace = 0>
void describe_operation(Decoder& field, DecodedRequest& decoded) {
  if (field.number() == kFirstOperation + kPlace) {
    decoded.has_operation = true;
    field(field.number(), decoded.request.operation.emplace<kPlace>());
  } else if constexpr (kPlace + 1 < std::variant_size_v<Operation>) {
    describe_operation<kPlace + 1>(field, decoded);
  }
}

void describe(Decoder& field, DecodedRequest& decoded) {
  field(1, decoded.request.range);
  field(2, decoded.request.version);
  if (field.number() >= kFirstOperation) {
    describe_operation(field, decoded);
  }
}

void describe(auto& field, Is<Digest> auto& digest) {
  field(1, digest.crc);
  field(2, digest.pairs);
  field(3, digest.bytes);
}

void describe(auto& field, Is<Reply> auto& reply) {
  field(1, reply.verdict);
  field(2, reply.pairs);
  field(3, reply.ranges);
  field(4, reply.leader);
  field(5, reply.checksum);
  field(6, reply.view);
  field(7, reply.records);
  field(8, reply.next);
  field(9, reply.why);
}

}  // namespace fields

Buffer encode_request(const Request& request) { return fields::encode(request); }

std::optional<Request> decode_request(const Buffer& bytes) {
  fields::DecodedRequest decoded;
  if (!fields::decode(bytes, decoded) || !decoded.has_operation) {
    return std::nullopt;
  }
  return std::move(decoded.request);
}

Buffer encode_reply(const Reply& reply) { return fields::encode(reply); }

std::optional<Reply> decode_reply(const Buffer& bytes) {
  Reply reply;
  if (!fields::decode(bytes, reply) || reply.verdict > Verdict::unknown) {
    return std::nullopt;
  }
  return reply;
}

}  // namespace quorate::ranges
