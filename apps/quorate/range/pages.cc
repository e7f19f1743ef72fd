#include "range/pages.h"

#include <chrono>
#include <optional>
#include <utility>

#include "ranges/admin/key_text.h"

namespace quorate::range_cli {
namespace {

Result<ranges::Reply> ask_for_page(RangeClient& client, std::string_view call, ByteView request,
                                   const std::string& from) {
  Result<std::string> answer = client.call(Access::root, call, request);
  if (!answer) {
    return fail(answer.error().code,
                answer.error().code != ErrorCode::busy
                    ? answer.error().text
                    : "the range of the key `" + ranges::key_text(from) + "`: " + answer.error().text);
  }
  std::optional<ranges::Reply> reply = ranges::decode_reply(Buffer::adopt(std::move(*answer)));
  if (!reply || reply->ranges.empty() || !reply->ranges.front().contains(from)) {
    return fail(ErrorCode::invalid, "the member's answer is malformed");
  }
  return std::move(*reply);
}

Result<ranges::mvcc::Timestamp> ask_for_timestamp(RangeClient& client, std::string_view call, ByteView request) {
  const Result<std::string> answer = client.call(Access::root, call, request);
  QUORATE_TRY(answer);
  if (const std::optional<ranges::mvcc::Timestamp> ts = ranges::decode_timestamp_call(*answer)) {
    return *ts;
  }
  return fail(ErrorCode::invalid, "the member's answer is malformed");
}

}  // namespace

Result<ranges::Reply> read_first_page(RangeClient& client, const std::string& from) {
  const ranges::Request request{.operation = ranges::Dump{.from = Buffer::copy_of(from)}};
  return ask_for_page(client, ranges::kDumpCall, ranges::encode_request(request).view(), from);
}

Result<ranges::Reply> read_next_page(RangeClient& client, const ranges::Reply& last, const std::string& from) {
  const ranges::Descriptor& range = last.ranges.front();
  const ranges::Request request{
      .range = range.id, .version = range.version, .operation = ranges::Dump{.view = last.view}};
  return ask_for_page(client, ranges::kDumpCall, ranges::encode_request(request).view(), from);
}

Result<ranges::Reply> read_page_at(RangeClient& client, ranges::mvcc::Timestamp at, const std::string& from) {
  return ask_for_page(client, ranges::kPageCall, ranges::encode_call(ranges::PageQuery{.from = from, .at = at}), from);
}

Result<ranges::mvcc::Timestamp> take_timestamp(RangeClient& client, ranges::mvcc::Timestamp floor) {
  return ask_for_timestamp(client, ranges::kTimestampCall, ranges::encode_timestamp_call(floor));
}

Result<ranges::mvcc::Timestamp> set_hold(RangeClient& client, const ranges::HoldOrder& order) {
  return ask_for_timestamp(client, ranges::kHoldCall, ranges::encode_call(order));
}

std::uint64_t unix_seconds() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1));
}

}  // namespace quorate::range_cli
