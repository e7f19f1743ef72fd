#include "ranges/tikv/request_reader.h"

#include <utility>
#include <variant>

#include "ranges/tikv/kv_fields.h"

namespace quorate::ranges::tikv {

bool read_numbers(ByteView message, std::uint32_t number, std::size_t max, std::vector<std::uint64_t>& numbers) {
  return for_each_number(message, number, [&](std::uint64_t value) {
    numbers.push_back(value);
    return numbers.size() <= max;
  });
}

std::vector<Buffer> RequestReader::one_key() {
  ByteView key;
  read<kvrpcpb::AnyRequest::kKey>(key);
  std::vector<Buffer> keys;
  keys.push_back(shared(key));
  return keys;
}

std::vector<Buffer> RequestReader::all_keys(std::uint32_t number) {
  std::vector<Buffer> keys;
  for_each(number, [&](ByteView key) { keys.push_back(shared(key)); });
  return keys;
}

std::vector<std::uint64_t> RequestReader::all_numbers(ByteView part, std::uint32_t number) {
  std::vector<std::uint64_t> numbers;
  if (!read_numbers(part, number, kMaxKeys, numbers)) {
    refuse_if(numbers.size() <= kMaxKeys, kMalformed);
    refuse_if(true, "quorate: a list may have " + std::to_string(kMaxKeys) + " numbers at most");
  }
  decoded_.keys += numbers.size();
  return numbers;
}

Result<DecodedCommand> RequestReader::finish(Operation operation) {
  using Field = kvrpcpb::Context;
  constexpr std::uint64_t kApiV2 = 2;
  std::uint64_t range = 0, api = 0, store = 0, cluster = 0;
  ByteView epoch, peer;
  bool is_replica_read = false, is_stale_read = false;
  read_in<Field::kRegionId, Field::kRegionEpoch, Field::kPeer, Field::kReplicaRead, Field::kStaleRead,
          Field::kApiVersion, Field::kClusterId>(context_, range, epoch, peer, is_replica_read, is_stale_read, api,
                                                 cluster);
  read_in<metapb::RegionEpoch::kVersion>(epoch, decoded_.request.version);
  read_in<metapb::Peer::kStoreId>(peer, store);
  refuse_if(api >= kApiV2, kNoApiV2);
  if (!error_text_.empty()) {
    return fail(ErrorCode::invalid, std::move(error_text_));
  }
  decoded_.request.range = RangeId(range);
  decoded_.request.operation = std::move(operation);
  if ((is_replica_read || is_stale_read) && decoded_.request.is_read()) {
    // Raw keys have no timestamps, and so no stale reads.
    const bool has_timestamp = std::holds_alternative<mvcc::Operation>(decoded_.request.operation);
    decoded_.request.read.from = is_stale_read && has_timestamp ? ReadFrom::applied_state : ReadFrom::any_replica;
  }
  decoded_.store = NodeId(store);
  decoded_.cluster = ClusterId(cluster);
  return std::move(decoded_);
}

}  // namespace quorate::ranges::tikv
