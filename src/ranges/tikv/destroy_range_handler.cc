#include "ranges/tikv/destroy_range_handler.h"

#include <chrono>
#include <iterator>
#include <optional>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/kv_fields.h"
#include "ranges/tikv/pd_responses.h"

namespace quorate::ranges::tikv {
namespace {

constexpr Duration kTimeForOneRange = std::chrono::seconds(20);
constexpr Duration kPauseOfWalk = std::chrono::milliseconds(50);

std::string destroy_response(std::string_view error) {
  return codec::FieldWriter().bytes_if_set(kvrpcpb::AnyResponse::kError, error).take();
}

}  // namespace

DestroyRangeHandler::~DestroyRangeHandler() {
  while (!walks_.empty()) {
    walks_.front().forget();
  }
}

void DestroyRangeHandler::serve(rpc::Call& call, ByteView message) {
  using Field = kvrpcpb::UnsafeDestroyRangeRequest;
  if (const auto refusal = check_store_cluster(requested_cluster(message), context_.pd_cluster())) {
    call.finish(refusal->code, refusal->text);
    return;
  }
  constexpr std::uint64_t kApiV2 = 2;
  ByteView context, from, to;
  std::uint64_t api = 0;
  std::string error;
  if (!codec::read_fields<Field::kContext, Field::kStartKey, Field::kEndKey>(message, context, from, to) ||
      !codec::read_fields<kvrpcpb::Context::kApiVersion>(context, api)) {
    error = kMalformed;
  } else if (api >= kApiV2) {
    error = kNoApiV2;
  } else if (from.size() > kMaxKeyBytes || to.size() > kMaxKeyBytes) {
    error = "quorate: a bound may have " + std::to_string(kMaxKeyBytes) + " bytes at most";
  }
  if (!error.empty() || (!to.empty() && from >= to)) {
    finish_call(call, destroy_response(error));
    return;
  }
  Walk& walk = walks_.emplace_back(*this);
  walk.self = std::prev(walks_.end());
  walk.call = &call;
  walk.from = from;
  walk.to = to;
  call.owner = &walk;
  walk.grant.take(context_, call, TaskGrant::kLong, Callback<>::to<&Walk::begin>(&walk));
}

void DestroyRangeHandler::Walk::begin(std::uint64_t) {
  until = handler->context_.clock.now() + kTimeForOneRange;
  step(0);
}

void DestroyRangeHandler::Walk::step(std::uint64_t) {
  Ranges& space = handler->context_.ranges;
  const std::optional<RangeView> view = space.locate(mvcc::encode_bound(from));
  if (!view) {
    try_again();
    return;
  }
  const Descriptor& range = *view->descriptor;
  step_to = mvcc::decode_bound(range.end);
  if (step_to.empty() || (!to.empty() && to < step_to)) {
    step_to = to;
  }
  mvcc::Operation erase = mvcc::EraseRange{Buffer::copy_of(from), Buffer::copy_of(step_to)};
  ticket = space.route({.range = range.id, .version = range.version, .operation = std::move(erase)}, until,
                       ReplyCallback::to<&Walk::on_reply>(this));
}

void DestroyRangeHandler::Walk::on_reply(std::uint64_t, const Reply& reply) {
  ticket = 0;
  if (reply.code == ReplyCode::invalid) {
    finish("quorate: " + reply.reason);
  } else if (reply.code != ReplyCode::done) {
    try_again();
  } else if (step_to == to) {
    finish({});
  } else {
    from = step_to;
    begin(0);
  }
}

void DestroyRangeHandler::Walk::try_again() {
  Context& context = handler->context_;
  if (context.is_stopping || context.clock.now() >= until) {
    finish("quorate: a range is unavailable, or this node is stopping; a part of the interval may be erased");
  } else {
    timer.arm(context.clock.now() + kPauseOfWalk);
  }
}

void DestroyRangeHandler::Walk::on_call_gone(rpc::Call& /*call*/) { forget(); }

void DestroyRangeHandler::Walk::finish(std::string_view error) {
  finish_call(*call, destroy_response(error));
  forget();
}

void DestroyRangeHandler::Walk::forget() {
  if (ticket != 0) {
    handler->context_.ranges.abandon(ticket);
  }
  handler->walks_.erase(self);
}

}  // namespace quorate::ranges::tikv
