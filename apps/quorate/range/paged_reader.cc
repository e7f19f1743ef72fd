#include "range/paged_reader.h"

#include <chrono>
#include <optional>
#include <utility>

#include "ranges/admin/key_text.h"

namespace quorate::range_cli {
namespace {

Result<ranges::Reply> fetch_page(RangeClient& client, std::string_view call, ByteView request,
                                 const std::string& from) {
  Result<std::string> response = client.call(Access::root, call, request);
  if (!response && response.error().code == ErrorCode::busy) {
    return fail(ErrorCode::busy, "the range of the key `" + ranges::key_text(from) + "`: " + response.error().text);
  }
  QUORATE_TRY(response);
  std::optional<ranges::Reply> reply = ranges::decode_reply(Buffer::adopt(std::move(*response)));
  if (!reply || reply->ranges.empty() || !reply->ranges.front().contains(from)) {
    return fail(ErrorCode::invalid, "the member's response is malformed");
  }
  return std::move(*reply);
}

Result<ranges::mvcc::Timestamp> fetch_timestamp(RangeClient& client, std::string_view call, ByteView request) {
  const Result<std::string> response = client.call(Access::root, call, request);
  QUORATE_TRY(response);
  if (const std::optional<ranges::mvcc::Timestamp> ts = ranges::decode_timestamp_call(*response)) {
    return *ts;
  }
  return fail(ErrorCode::invalid, "the member's response is malformed");
}

}  // namespace

Result<ranges::Reply> read_first_page(RangeClient& client, const std::string& from) {
  const ranges::Request request{.operation = ranges::Dump{.from = Buffer::copy_of(from)}};
  return fetch_page(client, ranges::kDumpCall, ranges::encode_request(request).view(), from);
}

Result<ranges::Reply> read_next_page(RangeClient& client, const ranges::Reply& last, const std::string& from) {
  const ranges::Descriptor& range = last.ranges.front();
  const ranges::Request request{
      .range = range.id, .version = range.version, .operation = ranges::Dump{.view = last.view}};
  return fetch_page(client, ranges::kDumpCall, ranges::encode_request(request).view(), from);
}

Result<ranges::Reply> read_page_at(RangeClient& client, ranges::mvcc::Timestamp at, const std::string& from) {
  return fetch_page(client, ranges::kPageCall, ranges::encode_call(ranges::PageQuery{.from = from, .at = at}), from);
}

Result<ranges::mvcc::Timestamp> take_timestamp(RangeClient& client) {
  return fetch_timestamp(client, ranges::kTimestampCall, ranges::encode_timestamp_call(0));
}

Result<ranges::mvcc::Timestamp> set_service_safe_point(RangeClient& client,
                                                       const ranges::ServiceSafePointCommand& command) {
  return fetch_timestamp(client, ranges::kServiceSafePointCall, ranges::encode_call(command));
}

}  // namespace quorate::range_cli
