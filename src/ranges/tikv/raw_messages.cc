#include "ranges/tikv/raw_messages.h"

#include <utility>

#include "codec/field_writer.h"
#include "codec/varint.h"
#include "ranges/tikv/regions.h"

namespace quorate::tikv {
namespace {

using codec::read_fields;

/// Reads one request. Each has its context in field 1.
class CommandReader {
 public:
  explicit CommandReader(const Buffer& message) : message_(message) {}

  Result<RawRequest> read(Command command) {
    read_operation(command);
    constexpr std::uint64_t kApiV2 = 2;
    std::uint64_t range = 0, api = 0, store = 0;
    ByteView epoch, peer;
    is_ok_ = is_ok_ && read_fields<1, 2, 3, 21>(context_, range, epoch, peer, api) &&
             read_fields<2>(epoch, raw_.request.version) && read_fields<2>(peer, store);
    if (!is_ok_ && objection_.empty()) {
      objection_ = "quorate: the request is malformed";
    } else if (api >= kApiV2) {
      objection_ = kNoApiV2;
    } else if (!family_.empty() && family_ != "default") {
      objection_ = "quorate: column families are not implemented; only \"default\" exists";
    }
    if (!objection_.empty()) {
      return fail(ErrorCode::invalid, std::move(objection_));
    }
    raw_.request.range = ranges::RangeId(range);
    raw_.store = NodeId(store);
    return std::move(raw_);
  }

 private:
  void read_operation(Command command) {
    ranges::Operation& operation = raw_.request.operation;
    switch (command) {
      case Command::get:
      case Command::get_ttl: operation = ranges::Get{one_key()}; break;
      case Command::batch_get: operation = ranges::Get{all_keys()}; break;
      case Command::erase: operation = ranges::Erase{one_key()}; break;
      case Command::batch_erase: operation = ranges::Erase{all_keys()}; break;
      case Command::put: operation = put(); break;
      case Command::batch_put: operation = batch_put(); break;
      case Command::scan: operation = scan(); break;
      case Command::erase_range: operation = erase_range(); break;
      case Command::compare_and_swap: operation = compare_and_swap(); break;
      case Command::checksum: operation = checksum(); break;
    }
  }

  [[nodiscard]] Buffer shared(ByteView bytes) const { return bytes.empty() ? Buffer() : message_.slice_of(bytes); }

  /// Calls `take` for each occurrence of a repeated field. The limit is checked here already: a key takes two
  /// bytes on the wire, and many more in memory.
  template <class Take>
  void for_each(std::uint32_t number, Take take) {
    raw_.keys = 0;
    for (codec::FieldReader field(message_.view()); is_ok_ && field.next();) {
      if (field.is_bytes(number) && ++raw_.keys > ranges::kMaxKeys) {
        objection_ = "quorate: a request may have " + std::to_string(ranges::kMaxKeys) + " keys at most";
        return;
      }
      if (field.is_bytes(number)) {
        take(field.bytes());
      }
    }
  }

  std::vector<Buffer> one_key() {
    ByteView key;
    is_ok_ = read_fields<1, 2, 3>(message_.view(), context_, key, family_);
    std::vector<Buffer> keys;
    keys.push_back(shared(key));
    return keys;
  }

  std::vector<Buffer> all_keys() {
    is_ok_ = read_fields<1, 3>(message_.view(), context_, family_);
    std::vector<Buffer> keys;
    for_each(2, [&](ByteView key) { keys.push_back(shared(key)); });
    return keys;
  }

  ranges::Put put() {
    ByteView key, value;
    std::uint64_t ttl_s = 0;
    is_ok_ = read_fields<1, 2, 3, 4, 5>(message_.view(), context_, key, value, family_, ttl_s);
    ranges::Put one;
    one.pairs.push_back({shared(key), shared(value), ttl_s});
    return one;
  }

  ranges::Put batch_put() {
    std::uint64_t ttl_of_old_clients = 0;
    is_ok_ = read_fields<1, 3, 4>(message_.view(), context_, family_, ttl_of_old_clients);
    std::vector<std::uint64_t> ttls;
    for (codec::FieldReader field(message_.view()); is_ok_ && field.next();) {
      is_ok_ = field.number() != 6 || read_numbers(field, ranges::kMaxKeys, ttls);
    }
    ranges::Put all;
    for_each(2, [&](ByteView pair) {
      ByteView key, value;
      is_ok_ = read_fields<2, 3>(pair, key, value);
      const std::size_t own = all.pairs.size() < ttls.size() ? all.pairs.size() : 0;
      all.pairs.push_back({shared(key), shared(value), ttls.empty() ? ttl_of_old_clients : ttls[own]});
    });
    if (is_ok_ && ttls.size() > 1 && ttls.size() != all.pairs.size()) {
      objection_ = "quorate: a batch needs one TTL for all pairs, or one for each";
    }
    return all;
  }

  /// A reverse scan begins at its upper bound, which is not included.
  ranges::Scan scan() {
    ByteView start, end;
    ranges::Scan wanted;
    is_ok_ = read_fields<1, 2, 3, 4, 5, 6, 7>(message_.view(), context_, start, wanted.limit, wanted.keys_only, family_,
                                              wanted.is_backward, end);
    wanted.from = shared(wanted.is_backward ? end : start);
    wanted.to = shared(wanted.is_backward ? start : end);
    return wanted;
  }

  ranges::EraseRange erase_range() {
    ByteView from, to;
    is_ok_ = read_fields<1, 2, 3, 4>(message_.view(), context_, from, to, family_);
    return {shared(from), shared(to)};
  }

  ranges::CompareAndSwap compare_and_swap() {
    ByteView key, value, expected;
    bool expects_nothing = false, erases = false;
    std::uint64_t ttl_s = 0;
    is_ok_ = read_fields<1, 2, 3, 4, 5, 6, 7, 8>(message_.view(), context_, key, value, expects_nothing, expected,
                                                 family_, ttl_s, erases);
    if (erases) {  // only newer schemas have this field; ignoring it would write an empty value
      objection_ = "quorate: compare-and-delete is not implemented";
    }
    return {{shared(key), shared(value), ttl_s}, expects_nothing ? std::nullopt : std::optional(shared(expected))};
  }

  ranges::Checksum checksum() {
    std::uint64_t algorithm = 0;
    is_ok_ = read_fields<1, 2>(message_.view(), context_, algorithm);
    ByteView from, to;
    for_each(3, [&](ByteView interval) { is_ok_ = read_fields<1, 2>(interval, from, to); });
    if (is_ok_ && (algorithm != 0 || raw_.keys != 1)) {
      objection_ = "quorate: a checksum needs the algorithm Crc64_Xor, and exactly one interval";
    }
    return {shared(from), shared(to)};
  }

  const Buffer& message_;
  RawRequest raw_;
  ByteView context_;
  ByteView family_;
  bool is_ok_ = true;  ///< false: the bytes are malformed
  std::string objection_;
};

std::size_t field_size(std::size_t content) { return 1 + codec::varint_size(content) + content; }

void append_head(std::string& out, std::uint32_t field, std::size_t content) {
  codec::append_varint(out, field << 3 | 2U);
  codec::append_varint(out, content);
}

/// A scan may have many megabytes, so each byte is copied only once.
std::string encode_pairs(const std::vector<ranges::Pair>& pairs) {
  const auto size_of = [](const ranges::Pair& pair) {
    return field_size(pair.key.size()) + field_size(pair.value.size());
  };
  std::size_t size = 0;
  for (const ranges::Pair& pair : pairs) {
    size += field_size(size_of(pair));
  }
  std::string out;
  out.reserve(size);
  for (const ranges::Pair& pair : pairs) {
    append_head(out, 2, size_of(pair));
    append_head(out, 2, pair.key.size());
    out += pair.key.view();
    append_head(out, 3, pair.value.size());
    out += pair.value.view();
  }
  return out;
}

}  // namespace

bool read_numbers(const codec::FieldReader& field, std::size_t most, std::vector<std::uint64_t>& numbers) {
  if (field.type() == codec::WireType::varint) {
    numbers.push_back(field.value());
  }
  ByteView packed = field.type() == codec::WireType::bytes ? field.bytes() : ByteView();
  while (!packed.empty() && numbers.size() <= most) {
    const std::size_t size = codec::read_varint(packed, numbers.emplace_back());
    if (size == 0) {
      return false;
    }
    packed.remove_prefix(size);
  }
  return numbers.size() <= most;
}

Result<RawRequest> decode_command(Command command, const Buffer& message) {
  return CommandReader(message).read(command);
}

std::string encode_result(Command command, const ranges::Reply& reply) {
  const ranges::Pair* const pair = reply.pairs.empty() ? nullptr : &reply.pairs.front();
  codec::FieldWriter out;
  switch (command) {
    case Command::put:
    case Command::batch_put:
    case Command::erase:
    case Command::batch_erase:
    case Command::erase_range: break;
    case Command::batch_get:
    case Command::scan: return encode_pairs(reply.pairs);
    case Command::get: pair == nullptr ? out.flag(4, true) : out.bytes(3, pair->value.view()); break;
    case Command::get_ttl: pair == nullptr ? out.flag(4, true) : out.number(3, pair->ttl_s); break;
    case Command::compare_and_swap:
      out.flag(3, reply.verdict == ranges::Verdict::done);
      pair == nullptr ? out.flag(4, true) : out.bytes(5, pair->value.view());
      break;
    case Command::checksum:
      out.number(3, reply.checksum.crc).number(4, reply.checksum.pairs).number(5, reply.checksum.bytes);
      break;
  }
  return out.take();
}

std::string encode_region_error(ByteView error) { return codec::FieldWriter().bytes(1, error).take(); }

std::string encode_failure(Command command, std::string_view text) {
  return has_error_field(command) ? codec::FieldWriter().bytes(2, text).take()
                                  : encode_region_error(fatal_error(text).bytes);
}

}  // namespace quorate::tikv
