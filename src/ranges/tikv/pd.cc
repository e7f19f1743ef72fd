#include "ranges/tikv/pd.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "codec/proto_fields.h"

namespace quorate::tikv {
namespace {

/// Clients give PD two or three seconds.
constexpr Duration kWaitForDirectory = std::chrono::seconds(1);
constexpr Duration kLookAgainAfter = std::chrono::milliseconds(5);
constexpr Duration kSplitTimeout = std::chrono::seconds(60);

}  // namespace

Pd::Pd(Context& context, PdMember self) : context_(context), responses_(context, std::move(self)) {}

Pd::~Pd() {
  while (!waiting_.empty()) {
    waiting_.front().end();
  }
}

void Pd::serve(PdCall kind, rpc::Call& call, Buffer message) {
  ByteView header;
  std::uint64_t cluster = 0;
  if (!codec::read_fields<1>(message.view(), header) || !codec::read_fields<1>(header, cluster)) {
    call.finish(rpc::Code::invalid_argument, "quorate: the request is malformed");
  } else if (cluster != 0 && cluster != context_.cluster.value() && kind != PdCall::members) {
    call.finish(rpc::Code::failed_precondition, "mismatch cluster id, need " +  // clients look for PD's text
                                                    std::to_string(context_.cluster.value()) + " but got " +
                                                    std::to_string(cluster));
  } else if (kind == PdCall::split_regions) {
    split(call, std::move(message));
  } else if (!answer(kind, call, message.view(), waiting_.size() >= kMaxWaiting || message.size() > kMaxRequestBytes)) {
    look_again(keep(kind, call, std::move(message)));
  }
}

bool Pd::answer(PdCall kind, rpc::Call& call, ByteView message, bool is_last) {
  if (kind == PdCall::scan_regions && context_.answers.is_full(call)) {
    call.finish(rpc::Code::resource_exhausted, kNotRead);
    return true;
  }
  std::optional<std::string> response = responses_.respond(kind, message, is_last);
  if (response) {
    context_.answers.finish(call, std::move(*response));
  }
  return response.has_value();
}

void Pd::split(rpc::Call& call, Buffer message) {
  if (message.size() > kMaxSplitBytes || splits_ >= kMaxSplits) {
    call.finish(rpc::Code::resource_exhausted, "quorate: a node takes " + std::to_string(kMaxSplits) +
                                                   " calls of SplitRegions at a time, each of at most " +
                                                   std::to_string(kMaxSplitBytes) + " bytes");
    return;
  }
  ranges::SplitOrder order{.keys = split_keys_of(message.view())};
  if (const std::size_t ranges = context_.ranges.directory().ranges.size();
      ranges + order.keys.size() > kMostSplitRanges) {
    call.finish(rpc::Code::resource_exhausted,
                "quorate: there are " + std::to_string(ranges) + " ranges, and SplitRegions makes at most " +
                    std::to_string(kMostSplitRanges) + " in all; an operator can make more with quorate range split");
    return;
  }
  Waiting& waiting = keep(PdCall::split_regions, call, std::move(message));
  ++splits_;
  waiting.ticket =
      context_.ranges.split(std::move(order), std::min(call.deadline(), context_.clock.now() + kSplitTimeout),
                            Callback<const Status&>::to<&Waiting::on_split>(&waiting));
}

Pd::Waiting& Pd::keep(PdCall kind, rpc::Call& call, Buffer message) {
  Waiting& waiting = waiting_.emplace_back();
  waiting.pd = this;
  waiting.self = std::prev(waiting_.end());
  waiting.kind = kind;
  waiting.call = &call;
  waiting.message = std::move(message);
  waiting.until = context_.clock.now() + kWaitForDirectory;
  call.owner = &waiting;
  return waiting;
}

void Pd::look_again(Waiting& waiting) {
  waiting.timer =
      context_.loop.arm(context_.clock.now() + kLookAgainAfter, Callback<>::to<&Waiting::on_timer>(&waiting));
}

void Pd::Waiting::on_timer(std::uint64_t) {
  timer = 0;
  const bool is_last = pd->context_.clock.now() >= until || pd->context_.is_stopping;
  if (pd->answer(kind, *call, message.view(), is_last)) {
    end();
  } else {
    pd->look_again(*this);
  }
}

void Pd::Waiting::on_split(std::uint64_t, const Status& status) {
  ticket = 0;
  if (status) {
    pd->answer(kind, *call, message.view(), true);
  } else {
    call->finish(status.error().code == ErrorCode::invalid ? rpc::Code::invalid_argument : rpc::Code::unavailable,
                 "quorate: " + status.error().text);
  }
  end();
}

void Pd::Waiting::on_call_gone(rpc::Call& /*call*/) { end(); }

void Pd::Waiting::end() {
  if (ticket != 0) {
    pd->context_.ranges.abandon(ticket);
  }
  pd->context_.loop.cancel(timer);
  pd->splits_ -= kind == PdCall::split_regions ? 1 : 0;
  pd->waiting_.erase(self);
}

}  // namespace quorate::tikv
