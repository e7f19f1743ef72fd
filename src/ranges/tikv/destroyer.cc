#include "ranges/tikv/destroyer.h"

#include <chrono>
#include <iterator>
#include <optional>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/mvcc/keys.h"
#include "ranges/tikv/command.h"

namespace quorate::tikv {
namespace {

constexpr Duration kTimeForOneRange = std::chrono::seconds(20);
constexpr Duration kPauseOfWalk = std::chrono::milliseconds(50);

std::string destroy_response(std::string_view error) { return codec::FieldWriter().bytes_if_set(2, error).take(); }

}  // namespace

Destroyer::~Destroyer() {
  while (!walks_.empty()) {
    walks_.front().forget();
  }
}

void Destroyer::serve(rpc::Call& call, ByteView message) {
  constexpr std::uint64_t kApiV2 = 2;
  ByteView context, from, to;
  std::uint64_t api = 0;
  std::string error;
  if (!codec::read_fields<1, 2, 3>(message, context, from, to) || !codec::read_fields<21>(context, api)) {
    error = kMalformed;
  } else if (api >= kApiV2) {
    error = kNoApiV2;
  } else if (from.size() > ranges::kMaxKeyBytes || to.size() > ranges::kMaxKeyBytes) {
    error = "quorate: a bound may have " + std::to_string(ranges::kMaxKeyBytes) + " bytes at most";
  } else if (walks_.size() >= kMaxCalls) {
    error = "quorate: a node takes " + std::to_string(kMaxCalls) + " calls of UnsafeDestroyRange at a time";
  }
  if (!error.empty() || (!to.empty() && from >= to)) {
    context_.answers.finish(call, destroy_response(error));
    return;
  }
  Walk& walk = walks_.emplace_back(*this);
  walk.self = std::prev(walks_.end());
  walk.call = &call;
  walk.from = from;
  walk.to = to;
  walk.until = context_.clock.now() + kTimeForOneRange;
  call.owner = &walk;
  walk.step(0);
}

void Destroyer::Walk::step(std::uint64_t) {
  Ranges& space = destroyer->context_.ranges;
  const std::optional<ranges::RangeView> view = space.locate(ranges::mvcc::encode_bound(from));
  if (!view) {
    try_again();
    return;
  }
  const ranges::Descriptor& range = *view->descriptor;
  step_to = ranges::mvcc::decode_bound(range.end);
  if (step_to.empty() || (!to.empty() && to < step_to)) {
    step_to = to;
  }
  ranges::mvcc::Operation erase = ranges::mvcc::EraseRange{Buffer::copy_of(from), Buffer::copy_of(step_to)};
  ticket = space.route({.range = range.id, .version = range.version, .operation = std::move(erase)}, until,
                       ranges::ReplyTo::to<&Walk::on_reply>(this));
}

void Destroyer::Walk::on_reply(std::uint64_t, const ranges::Reply& reply) {
  ticket = 0;
  if (reply.verdict == ranges::Verdict::invalid) {
    finish("quorate: " + reply.why);
  } else if (reply.verdict != ranges::Verdict::done) {
    try_again();
  } else if (step_to == to) {
    finish({});
  } else {
    from = step_to;
    until = destroyer->context_.clock.now() + kTimeForOneRange;
    step(0);
  }
}

void Destroyer::Walk::try_again() {
  Context& context = destroyer->context_;
  if (context.is_stopping || context.clock.now() >= until) {
    finish("quorate: a range is unavailable, or this node stops; a part of the interval may be erased");
  } else {
    timer.arm(context.clock.now() + kPauseOfWalk);
  }
}

void Destroyer::Walk::on_call_gone(rpc::Call& /*call*/) { forget(); }

void Destroyer::Walk::finish(std::string_view error) {
  destroyer->context_.answers.finish(*call, destroy_response(error));
  forget();
}

void Destroyer::Walk::forget() {
  if (ticket != 0) {
    destroyer->context_.ranges.abandon(ticket);
  }
  destroyer->walks_.erase(self);
}

}  // namespace quorate::tikv
