#include "ranges/tikv/raw_messages.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "codec/field_writer.h"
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
      case RawCommand::batch_get: return with_keys<Get>(all_keys(2));
      case RawCommand::erase: return with_keys<Erase>(one_key());
      case RawCommand::batch_erase: return with_keys<Erase>(all_keys(2));
      case RawCommand::put: return put();
      case RawCommand::batch_put: return batch_put();
      case RawCommand::scan: return scan();
      case RawCommand::erase_range: return erase_range();
      case RawCommand::compare_and_swap: return compare_and_swap();
      case RawCommand::checksum: return checksum();
    }
    return {};
  }

  template <class Operation>
  Operation with_keys(std::vector<Buffer> keys) {
    read<3>(family_);
    return {std::move(keys)};
  }

  Put put() {
    ByteView key, value;
    std::uint64_t ttl_s = 0;
    read<2, 3, 4, 5>(key, value, family_, ttl_s);
    Put one;
    one.pairs.push_back({shared(key), shared(value), ttl_s});
    return one;
  }

  Put batch_put() {
    std::uint64_t ttl_of_old_clients = 0;
    read<3, 4>(family_, ttl_of_old_clients);
    const std::vector<std::uint64_t> ttls = all_numbers(message_.view(), 6);
    Put all;
    for_each(2, [&](ByteView pair) {
      ByteView key, value;
      read_in<2, 3>(pair, key, value);
      const std::size_t own = all.pairs.size() < ttls.size() ? all.pairs.size() : 0;
      all.pairs.push_back({shared(key), shared(value), ttls.empty() ? ttl_of_old_clients : ttls[own]});
    });
    refuse_if(ttls.size() > 1 && ttls.size() != all.pairs.size(),
              "quorate: a batch needs one TTL for all pairs, or one for each");
    return all;
  }

  /// Parses a scan request. In a reverse scan, the start key is the exclusive upper bound.
  Scan scan() {
    ByteView start, end;
    Scan wanted;
    read<2, 3, 4, 5, 6, 7>(start, wanted.limit, wanted.keys_only, family_, wanted.is_backward, end);
    wanted.from = shared(wanted.is_backward ? end : start);
    wanted.to = shared(wanted.is_backward ? start : end);
    return wanted;
  }

  EraseRange erase_range() {
    ByteView from, to;
    read<2, 3, 4>(from, to, family_);
    return {shared(from), shared(to)};
  }

  CompareAndSwap compare_and_swap() {
    ByteView key, value, expected;
    bool expects_nothing = false, erases = false;
    std::uint64_t ttl_s = 0;
    read<2, 3, 4, 5, 6, 7, 8>(key, value, expects_nothing, expected, family_, ttl_s, erases);
    // Newer kvproto versions can request a delete here. Ignoring that flag would write an empty value instead.
    refuse_if(erases, "quorate: compare-and-delete is not implemented");
    return {{shared(key), shared(value), ttl_s}, expects_nothing ? std::nullopt : std::optional(shared(expected))};
  }

  Checksum checksum() {
    std::uint64_t algorithm = 0;
    read<2>(algorithm);
    ByteView from, to;
    const std::size_t intervals = for_each(3, [&](ByteView interval) { read_in<1, 2>(interval, from, to); });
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
    case RawCommand::get: pair == nullptr ? out.flag(4, true) : out.bytes(3, pair->value.view()); break;
    case RawCommand::get_ttl: pair == nullptr ? out.flag(4, true) : out.number(3, pair->ttl_s); break;
    case RawCommand::compare_and_swap:
      out.flag(3, reply.code == ReplyCode::done);
      pair == nullptr ? out.flag(4, true) : out.bytes(5, pair->value.view());
      break;
    case RawCommand::checksum:
      out.number(3, reply.checksum.crc).number(4, reply.checksum.pairs).number(5, reply.checksum.bytes);
      break;
  }
  return out.take();
}

std::optional<std::string> encode_failure(RawCommand command, std::string_view text) {
  if (command == RawCommand::batch_get || command == RawCommand::scan) {
    return std::nullopt;
  }
  return codec::FieldWriter().bytes(2, text).take();
}

}  // namespace quorate::ranges::tikv
