#include "ranges/tikv/pd.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "codec/proto_fields.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/kv_fields.h"

namespace quorate::ranges::tikv {
namespace {

/// How long a PD call may wait for the range table. Must be shorter than the clients' timeout of two or three seconds.
constexpr Duration kWaitForRangeTable = std::chrono::seconds(1);
constexpr Duration kRetryAfter = std::chrono::milliseconds(5);
constexpr Duration kSplitTimeout = std::chrono::seconds(60);

bool is_split(PdCall kind) {
  return kind == PdCall::split_regions || kind == PdCall::split_and_scatter || kind == PdCall::store_split;
}

}  // namespace

Pd::Pd(Context& context, PdMember self) : context_(context), responses_(context, std::move(self)) {}

Pd::~Pd() {
  while (!waiting_.empty()) {
    waiting_.front().end();
  }
}

void Pd::serve(PdCall kind, rpc::Call& call, Buffer message) {
  if (const std::optional<Refusal> refusal = check(kind, message.view())) {
    call.finish(refusal->code, refusal->text);
  } else if (is_split(kind)) {
    Waiting& waiting = keep(kind, call, std::move(message));
    waiting.grant.take(context_, call, TaskGrant::kLong, Callback<>::to<&Waiting::begin_split>(&waiting));
  } else if (!try_respond(kind, call, message.view(), message.size() > kMaxRequestBytes)) {
    wait_for_table(kind, call, std::move(message));
  }
}

std::optional<Refusal> Pd::check(PdCall kind, ByteView message) const {
  if (kind == PdCall::etcd_members) {
    return std::nullopt;
  }
  if (is_split(kind) && message.size() > kMaxSplitBytes) {
    return Refusal{rpc::Code::resource_exhausted,
                   "quorate: a call of SplitRegions may have at most " + std::to_string(kMaxSplitBytes) + " bytes"};
  }
  if (kind == PdCall::store_split) {
    bool is_raw = false;
    if (!codec::read_fields<kvrpcpb::SplitRegionRequest::kIsRawKv>(message, is_raw)) {
      return Refusal{rpc::Code::invalid_argument, std::string(kMalformed)};
    }
    if (is_raw != (context_.kind == KeySpaceKind::raw)) {
      return Refusal{rpc::Code::invalid_argument, std::string(wrong_port_text(context_.kind))};
    }
    return check_store_cluster(requested_cluster(message), context_.pd_cluster());
  }
  std::optional<Refusal> refusal = check_pd_request(message, context_.pd_cluster());
  const bool is_for_any_cluster = kind == PdCall::members && refusal && refusal->code == rpc::Code::failed_precondition;
  return is_for_any_cluster ? std::nullopt : std::move(refusal);
}

bool Pd::try_respond(PdCall kind, rpc::Call& call, ByteView message, bool is_last) {
  if (kind == PdCall::members && context_.pd_cluster().is_none()) {  // a client keeps the id in this response
    if (is_last) {
      call.finish(rpc::Code::unavailable, kNoClusterId);
    }
    return is_last;
  }
  std::optional<std::string> response = responses_.respond(kind, message, is_last);
  constexpr std::size_t kLongListBytes = 64U << 10;
  if (response && response->size() > kLongListBytes && context_.is_short(rpc::ClientMemory::Account::responses)) {
    if (is_last) {
      call.finish(rpc::Code::resource_exhausted, "quorate: unread responses fill --max-client-memory-bytes; try again");
    }
    return is_last;
  }
  if (response) {
    finish_call(call, std::move(*response));
  }
  return response.has_value();
}

std::optional<Refusal> Pd::check_split(const SplitCommand& command) const {
  const auto is_encoded = [](const std::string& key) { return mvcc::encoded_key_size(key) == key.size(); };
  if (context_.kind == KeySpaceKind::transactional && !std::ranges::all_of(command.keys, is_encoded)) {
    return Refusal{rpc::Code::invalid_argument,
                   "quorate: the keys of a split must be in memcomparable form here; plain keys are for the port of "
                   "--tikv-raw-listen"};
  }
  if (const std::size_t ranges = context_.ranges.range_table().ranges.size();
      ranges + command.keys.size() > kMaxSplitRanges) {
    return Refusal{rpc::Code::resource_exhausted,
                   "quorate: there are " + std::to_string(ranges) + " ranges, and SplitRegions makes at most " +
                       std::to_string(kMaxSplitRanges) + " in all; an operator can make more with quorate range split"};
  }
  return std::nullopt;
}

Pd::Waiting& Pd::keep(PdCall kind, rpc::Call& call, Buffer message) {
  Waiting& waiting = waiting_.emplace_back(*this);
  waiting.self = std::prev(waiting_.end());
  waiting.kind = kind;
  waiting.call = &call;
  waiting.message = std::move(message);
  waiting.until = context_.clock.now() + kWaitForRangeTable;
  call.owner = &waiting;
  return waiting;
}

void Pd::wait_for_table(PdCall kind, rpc::Call& call, Buffer message) {
  Waiting& waiting = keep(kind, call, std::move(message));
  if (waiting.grant.try_take(context_, call, TaskGrant::kShort)) {
    retry_later(waiting);
  } else {
    try_respond(kind, call, waiting.message.view(), true);
    waiting.end();
  }
}

void Pd::retry_later(Waiting& waiting) { waiting.timer.arm(context_.clock.now() + kRetryAfter); }

void Pd::Waiting::on_timer(std::uint64_t) {
  const bool is_last = pd->context_.clock.now() >= until || pd->context_.is_stopping;
  if (pd->try_respond(kind, *call, message.view(), is_last)) {
    end();
  } else {
    pd->retry_later(*this);
  }
}

void Pd::Waiting::begin_split(std::uint64_t) {
  Context& context = pd->context_;
  SplitCommand command{.keys = split_keys_of(kind, message.view(), context.kind)};
  if (const std::optional<Refusal> refusal = pd->check_split(command)) {
    call->finish(refusal->code, refusal->text);
    end();
    return;
  }
  ticket = context.ranges.split(std::move(command), std::min(call->deadline(), context.clock.now() + kSplitTimeout),
                                Callback<const Status&>::to<&Waiting::on_split>(this));
}

void Pd::Waiting::on_split(std::uint64_t, const Status& status) {
  ticket = 0;
  if (status) {
    pd->try_respond(kind, *call, message.view(), true);
  } else {
    finish_with(*call, status.error());
  }
  end();
}

void Pd::Waiting::on_call_gone(rpc::Call& /*call*/) { end(); }

void Pd::Waiting::end() {
  if (ticket != 0) {
    pd->context_.ranges.abandon(ticket);
  }
  pd->waiting_.erase(self);
}

}  // namespace quorate::ranges::tikv
