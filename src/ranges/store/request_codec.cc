#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "ranges/store/request.h"
#include "ranges/store/shared_fields.h"
#include "ranges/store/transaction_fields.h"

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
  field(3, split.is_manual);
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

/// An operation's field number is this value plus its index in the variant.
constexpr std::uint32_t kFirstOperation = 8;

void describe(auto& field, Is<Request> auto& request) {
  field(1, request.range);
  field(2, request.version);
  const bool has_operation = field.one_of(kFirstOperation, request.operation);
  field.require([has_operation] { return has_operation; });
}

void describe(auto& field, Is<Digest> auto& digest) {
  field(1, digest.crc);
  field(2, digest.pairs);
  field(3, digest.bytes);
}

void describe_shared(Encoder& field, std::uint32_t number, const std::shared_ptr<const mvcc::Reply>& reply) {
  if (reply != nullptr) {
    field(number, *reply);
  }
}

void describe_shared(Decoder& field, std::uint32_t number, std::shared_ptr<const mvcc::Reply>& reply) {
  if (field.number() == number) {
    const auto decoded = std::make_shared<mvcc::Reply>();
    field(number, *decoded);
    reply = decoded;
  }
}

void describe(auto& field, Is<Reply> auto& reply) {
  field(1, reply.code);
  field(2, reply.pairs);
  field(3, reply.ranges, kDescriptorFields);
  field(4, reply.leader);
  field(5, reply.checksum);
  field(6, reply.view);
  field(7, reply.records);
  field(8, reply.next);
  field(9, reply.reason);
  describe_shared(field, 10, reply.txn_reply);
}

}  // namespace fields

Buffer encode_request(const Request& request) { return fields::encode(request); }

std::optional<Request> decode_request(const Buffer& bytes) {
  return codec::decode_message<Request>(bytes.view(), fields::Described(), &bytes);
}

Buffer encode_reply(const Reply& reply) { return fields::encode(reply); }

std::optional<Reply> decode_reply(const Buffer& bytes) {
  Reply reply;
  if (!fields::decode(bytes, reply) || reply.code > ReplyCode::no_space) {
    return std::nullopt;
  }
  return reply;
}

}  // namespace quorate::ranges
