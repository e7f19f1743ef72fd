#include "usage/messages.h"

#include "codec/field_list.h"

namespace quorate::usage {
namespace {

constexpr auto kSizeFields = [](auto& field, auto& size) {
  field.in_order(size.keys, size.live_bytes, size.old_versions, size.history_bytes, size.recent_bytes);
};
constexpr auto kRowFields = [](auto& field, auto& row) {
  field.in_order(row.name, row.is_key);
  field(3, row.size, kSizeFields);
};
constexpr auto kForkFields = [](auto& field, auto& fork) {
  field(1, fork.length);
  field(2, fork.size, kSizeFields);
};
constexpr auto kTallyFields = [](auto& field, auto& tally) {
  field(1, tally.key);
  field(2, tally.of_key, kSizeFields);
  field(3, tally.forks, kForkFields);
  field(4, tally.total, kSizeFields);
  field.require([&] { return tally.is_valid(); });
};
constexpr auto kPositionFields = [](auto& field, auto& position) { field.in_order(position.key, position.version); };
constexpr auto kRequestFields = [](auto& field, auto& request) {
  field(1, request.prefix);
  field(2, request.position, kPositionFields);
  field(3, request.tally, kTallyFields);
  field(4, request.accepts_follower);
};
constexpr auto kPageFields = [](auto& field, auto& page) {
  field(1, page.rows, kRowFields);
  field(2, page.position, kPositionFields);
  field(3, page.tally, kTallyFields);
  field(4, page.is_last);
  field(5, page.next_member);
  field(6, page.coverage.recent_seconds);
  field(7, page.coverage.is_recent_estimated);
  field(8, page.coverage.is_restricted);
};

}  // namespace

std::string encode(const Request& request) { return codec::encode_message(request, kRequestFields); }
std::string encode(const Page& page) { return codec::encode_message(page, kPageFields); }
std::optional<Request> decode_request(ByteView bytes) { return codec::decode_message<Request>(bytes, kRequestFields); }
std::optional<Page> decode_page(ByteView bytes) { return codec::decode_message<Page>(bytes, kPageFields); }

}  // namespace quorate::usage
