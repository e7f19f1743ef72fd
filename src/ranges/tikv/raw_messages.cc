#include "ranges/tikv/raw_messages.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "codec/field_writer.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/pair_writer.h"
#include "ranges/tikv/request_reader.h"

namespace quorate::ranges::tikv {
namespace {

class RawReader : RequestReader {
 public:
  explicit RawReader(const Buffer& message) : RequestReader(message) {}

  Result<DecodedCommand> decode(RawCommand command) {
    Operation operation = operation_of(command);
    refuse_if(!family_.empty() && family_ != "default",
              "quorate: column families are not implemented; only \"default\" exists");
    return finish(std::move(operation));
  }

 private:
  Operation operation_of(RawCommand command) {
    switch (command) {
      case RawCommand::get:
      case RawCommand::get_ttl: return with_keys<Get>(one_key());
      case RawCommand::batch_get: return with_keys<Get>(all_keys(kvrpcpb::RawBatchGetRequest::kKeys));
      case RawCommand::erase: return with_keys<Erase>(one_key());
      case RawCommand::batch_erase: return with_keys<Erase>(all_keys(kvrpcpb::RawBatchDeleteRequest::kKeys));
      case RawCommand::put: return put();
      case RawCommand::batch_put: return batch_put();
      case RawCommand::scan: return scan();
      case RawCommand::erase_range: return erase_range();
      case RawCommand::compare_and_swap: return compare_and_swap();
      case RawCommand::checksum: return checksum();
    }
    return {};
  }

  /// All requests that have only keys use the same field for the column family.
  template <class Operation>
  Operation with_keys(std::vector<Buffer> keys) {
    read<kvrpcpb::RawGetRequest::kCf>(family_);
    return {std::move(keys)};
  }

  Put put() {
    using Field = kvrpcpb::RawPutRequest;
    ByteView key, value;
    std::uint64_t ttl_s = 0;
    read<Field::kKey, Field::kValue, Field::kCf, Field::kTtl>(key, value, family_, ttl_s);
    Put one;
    one.pairs.push_back({shared(key), shared(value), ttl_s});
    return one;
  }

  Put batch_put() {
    using Field = kvrpcpb::RawBatchPutRequest;
    std::uint64_t ttl_of_old_clients = 0;
    read<Field::kCf, Field::kTtl>(family_, ttl_of_old_clients);
    const std::vector<std::uint64_t> ttls = all_numbers(message_.view(), Field::kTtls);
    Put all;
    for_each(Field::kPairs, [&](ByteView pair) {
      ByteView key, value;
      read_in<kvrpcpb::KvPair::kKey, kvrpcpb::KvPair::kValue>(pair, key, value);
      const std::size_t own = all.pairs.size() < ttls.size() ? all.pairs.size() : 0;
      all.pairs.push_back({shared(key), shared(value), ttls.empty() ? ttl_of_old_clients : ttls[own]});
    });
    refuse_if(ttls.size() > 1 && ttls.size() != all.pairs.size(),
              "quorate: a batch needs one TTL for all pairs, or one for each");
    return all;
  }

  /// Parses a scan request. In a reverse scan, the start key is the exclusive upper bound.
  Scan scan() {
    using Field = kvrpcpb::RawScanRequest;
    ByteView start, end;
    Scan wanted;
    read<Field::kStartKey, Field::kLimit, Field::kKeyOnly, Field::kCf, Field::kReverse, Field::kEndKey>(
        start, wanted.limit, wanted.keys_only, family_, wanted.is_backward, end);
    wanted.from = shared(wanted.is_backward ? end : start);
    wanted.to = shared(wanted.is_backward ? start : end);
    return wanted;
  }

  EraseRange erase_range() {
    using Field = kvrpcpb::RawDeleteRangeRequest;
    ByteView from, to;
    read<Field::kStartKey, Field::kEndKey, Field::kCf>(from, to, family_);
    return {shared(from), shared(to)};
  }

  CompareAndSwap compare_and_swap() {
    using Field = kvrpcpb::RawCASRequest;
    ByteView key, value, expected;
    bool expects_nothing = false, erases = false;
    std::uint64_t ttl_s = 0;
    read<Field::kKey, Field::kValue, Field::kPreviousNotExist, Field::kPreviousValue, Field::kCf, Field::kTtl,
         Field::kDelete>(key, value, expects_nothing, expected, family_, ttl_s, erases);
    // Newer kvproto versions can request a delete here. Ignoring that flag would write an empty value instead.
    refuse_if(erases, "quorate: compare-and-delete is not implemented");
    return {{shared(key), shared(value), ttl_s}, expects_nothing ? std::nullopt : std::optional(shared(expected))};
  }

  Checksum checksum() {
    using Field = kvrpcpb::RawChecksumRequest;
    std::uint64_t algorithm = 0;
    read<Field::kAlgorithm>(algorithm);
    ByteView from, to;
    const std::size_t intervals = for_each(Field::kRanges, [&](ByteView interval) {
      read_in<kvrpcpb::KeyRange::kStartKey, kvrpcpb::KeyRange::kEndKey>(interval, from, to);
    });
    refuse_if(algorithm != 0 || intervals != 1,
              "quorate: a checksum needs the algorithm Crc64_Xor, and exactly one interval");
    return {shared(from), shared(to)};
  }

  ByteView family_;
};

std::string encode_pairs(const Reply& reply) {
  std::string out;
  out.reserve(reply.size_bytes() + reply.pairs.size() * kPairOverhead);
  for (const Pair& pair : reply.pairs) {
    append_pair(out, pair.key.view(), pair.value.view());
  }
  return out;
}

}  // namespace

Result<DecodedCommand> decode_command(RawCommand command, const Buffer& message) {
  return RawReader(message).decode(command);
}

std::string encode_result(RawCommand command, const Reply& reply) {
  const Pair* const pair = reply.pairs.empty() ? nullptr : &reply.pairs.front();
  codec::FieldWriter out;
  switch (command) {
    case RawCommand::put:
    case RawCommand::batch_put:
    case RawCommand::erase:
    case RawCommand::batch_erase:
    case RawCommand::erase_range: break;
    case RawCommand::batch_get:
    case RawCommand::scan: return encode_pairs(reply);
    case RawCommand::get:
      pair == nullptr ? out.flag(kvrpcpb::RawGetResponse::kNotFound, true)
                      : out.bytes(kvrpcpb::RawGetResponse::kValue, pair->value.view());
      break;
    case RawCommand::get_ttl:
      pair == nullptr ? out.flag(kvrpcpb::RawGetKeyTTLResponse::kNotFound, true)
                      : out.number(kvrpcpb::RawGetKeyTTLResponse::kTtl, pair->ttl_s);
      break;
    case RawCommand::compare_and_swap:
      out.flag(kvrpcpb::RawCASResponse::kSucceed, reply.code == ReplyCode::done);
      pair == nullptr ? out.flag(kvrpcpb::RawCASResponse::kPreviousNotExist, true)
                      : out.bytes(kvrpcpb::RawCASResponse::kPreviousValue, pair->value.view());
      break;
    case RawCommand::checksum:
      out.number(kvrpcpb::RawChecksumResponse::kChecksum, reply.checksum.crc)
          .number(kvrpcpb::RawChecksumResponse::kTotalKvs, reply.checksum.pairs)
          .number(kvrpcpb::RawChecksumResponse::kTotalBytes, reply.checksum.bytes);
      break;
  }
  return out.take();
}

std::optional<std::string> encode_failure(RawCommand command, std::string_view text) {
  if (command == RawCommand::batch_get || command == RawCommand::scan) {
    return std::nullopt;
  }
  return codec::FieldWriter().bytes(kvrpcpb::AnyResponse::kError, text).take();
}

}  // namespace quorate::ranges::tikv
