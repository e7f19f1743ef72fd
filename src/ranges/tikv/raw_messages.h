#pragma once
// The requests and responses of RawKV (kvrpcpb.proto), from and to those of a range. Pure functions.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "codec/proto_fields.h"
#include "ranges/store/request.h"

namespace quorate::tikv {

/// The first eight have their field numbers in BatchCommands. The others are only unary calls.
enum class Command : std::uint8_t {
  get = 13,
  batch_get = 14,
  put = 15,
  batch_put = 16,
  erase = 17,
  batch_erase = 18,
  scan = 19,
  erase_range = 20,
  get_ttl,
  compare_and_swap,
  checksum,
};
inline constexpr std::size_t kCommandCount = 11;
[[nodiscard]] constexpr std::size_t index_of(Command command) {
  return static_cast<std::size_t>(command) - static_cast<std::size_t>(Command::get);
}
/// In the order of Command.
inline constexpr std::string_view kCommandNames[kCommandCount] = {
    "RawGet",  "RawBatchGet",    "RawPut",       "RawBatchPut",       "RawDelete",  "RawBatchDelete",
    "RawScan", "RawDeleteRange", "RawGetKeyTTL", "RawCompareAndSwap", "RawChecksum"};

inline constexpr std::string_view kNoTransactions = "quorate: transactions are not implemented; use the RawKV client";
inline constexpr std::string_view kNoApiV2 = "quorate: API v2 and key spaces are not implemented; use API v1";

struct RawRequest {
  ranges::Request request{};
  NodeId store{};  ///< the node that the client believes to ask; none: it does not say
  std::size_t keys = 1;
};

/// The keys and values share the block of `message`. The text of an error is for the client.
[[nodiscard]] Result<RawRequest> decode_command(Command command, const Buffer& message);

/// The response to a command whose verdict is `done` or `mismatch`.
[[nodiscard]] std::string encode_result(Command command, const ranges::Reply& reply);
/// Any response with a region error.
[[nodiscard]] std::string encode_region_error(ByteView error);
/// An error that the client passes to its caller, without another attempt.
[[nodiscard]] std::string encode_failure(Command command, std::string_view text);
/// If not, encode_failure() has to use a region error.
[[nodiscard]] constexpr bool has_error_field(Command command) {
  return command != Command::batch_get && command != Command::scan;
}

/// Appends the numbers of a repeated field, packed or not. False if it is malformed, or there are more than `most`.
[[nodiscard]] bool read_numbers(const codec::FieldReader& field, std::size_t most, std::vector<std::uint64_t>& numbers);

}  // namespace quorate::tikv
