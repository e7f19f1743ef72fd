// Malicious messages to the TiKV client ports. Any message to any method gets a response or an error, whatever the
// ranges reply, and nothing leaks when the client disconnects. Input: the port and the method, then for each message a
// reply, its length in one byte, and the message.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/tikv/fake_node_for_test.h"
#include "target.h"

namespace quorate::fuzz::tikv_api {

std::shared_ptr<const ranges::mvcc::Reply> reply_with(unsigned bits) {
  auto reply = std::make_shared<ranges::mvcc::Reply>();
  const bool is_locked = (bits & 1U) != 0;
  if (is_locked) {
    reply->errors.emplace_back(ranges::mvcc::Locked{});
  }
  if ((bits & 2U) != 0) {
    reply->rows.push_back({.is_locked = is_locked});
  }
  if ((bits & 4U) != 0) {
    reply->errors.emplace_back(ranges::mvcc::BelowSafePoint{});
  }
  reply->locks.resize(bits / 8U);
  return reply;
}

void run(ByteView input) {
  ranges::tikv::testing::FakeNode node(tag_of(input) < 128 ? ranges::KeySpaceKind::raw
                                                           : ranges::KeySpaceKind::transactional);
  node.ranges.add(2, "g", "k");  // leaves a gap, as after a split
  const auto& methods = node.api.methods();
  const rpc::Method& method =
      std::next(methods.begin(), static_cast<std::ptrdiff_t>(tag_of(input) % 128U % methods.size()))->second;

  ranges::tikv::testing::FakeCall call(method);
  node.api.on_call(call);
  std::string_view rest = input.substr(1);
  for (bool is_first = true; !call.code && !call.is_paused && rest.size() >= 2 && (is_first || method.client_streams);
       is_first = false) {
    const unsigned code = static_cast<unsigned char>(rest[0]) % 16U;
    const unsigned content = static_cast<unsigned char>(rest[0]) / 16U;
    const std::size_t length = std::min<std::size_t>(static_cast<unsigned char>(rest[1]), rest.size() - 2);
    node.api.on_message(call, Buffer::copy_of(rest.substr(2, length)));
    rest.remove_prefix(2 + length);
    if (code <= static_cast<unsigned>(ranges::ReplyCode::unknown) && !node.ranges.requested.empty()) {
      node.ranges.reply(
          {.code = static_cast<ranges::ReplyCode>(code), .pairs = {{}}, .txn_reply = reply_with(content)});
    }
    if (code % 2 == 0 && !node.ranges.numbers.empty()) {
      node.ranges.give(content == 0 ? fail(ErrorCode::busy, "no leader") : Result<ranges::mvcc::Timestamp>(1ULL << 58));
    }
    node.loop.pass(std::chrono::milliseconds(10));
  }
  if (!call.code) {
    node.api.on_call_gone(call);
  }
  node.loop.pass(std::chrono::seconds(2));
  QUORATE_ASSERT(node.ranges.requested.empty() && node.ranges.splits.empty() && node.ranges.numbers.empty(),
                 "a call's requests go with it");
  QUORATE_ASSERT(node.api.commands().pending() == 0, "no command is left");
  for (const std::string& message : call.messages) {
    QUORATE_ASSERT(codec::read_fields<>(message), "each answer is well-formed");
  }
}

Seeds seeds() {
  const std::string epoch = codec::FieldWriter().number(1, 1).number(2, 1).take();
  const std::string context = codec::FieldWriter().number(1, 2).bytes(2, epoch).take();
  const std::string message = codec::FieldWriter().bytes(1, context).bytes(2, "h").number(3, 5).take();
  Seeds all;
  for (unsigned method = 0; method < 256; ++method) {
    all.push_back(tagged(method, tagged(/*reply=*/0, tagged(static_cast<unsigned>(message.size()), message))));
  }
  return all;
}

const Target kTarget("tikv_api", seeds, run);

}  // namespace quorate::fuzz::tikv_api
