#include "ranges/tikv/safe_point_calls.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>
#include <tuple>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/tikv/command.h"
#include "ranges/tikv/pd_fields.h"
#include "ranges/tikv/pd_responses.h"

namespace quorate::ranges::tikv {
namespace {

using codec::FieldWriter;
using enum SafePointCall;

constexpr std::uint64_t kNoKeyspace = UINT32_MAX;  // the keyspace id of API v1
constexpr std::string_view kGlobalPrefix = "global/";
constexpr std::int64_t kYearS = 365 * 24 * 3600;
constexpr std::int64_t kMaxTtlS = 100 * kYearS;  // for "forever", which clients send as 2^63 - 1

bool sets_barrier(SafePointCall kind) { return kind == set_barrier || kind == set_global_barrier; }
bool deletes_barrier(SafePointCall kind) { return kind == delete_barrier || kind == delete_global_barrier; }
bool is_global(const ServiceSafePoint& barrier) { return barrier.name.starts_with(kGlobalPrefix); }

/// The GC safe point as PD reports it: from the moment a client has set it, although old locks are resolved first.
mvcc::Timestamp gc_safe_point_of(const TransactionState& state) {
  return std::max(state.safe_point, std::min(state.wanted, state.txn_safe_point));
}

std::int64_t ttl_s_of(const ServiceSafePoint& point, const TransactionState& state) {
  const std::uint64_t left_ms = point.expires_ms - std::min(point.expires_ms, state.timestamp_window.time_ms);
  const auto left_s = static_cast<std::int64_t>(left_ms / 1000);
  return left_s > kMaxTtlS - kYearS ? INT64_MAX : left_s;
}

/// pdpb.GCBarrierInfo, or pdpb.GlobalGCBarrierInfo.
std::string encode_barrier(std::string_view name, mvcc::Timestamp at, std::int64_t ttl_s) {
  using Field = pdpb::GCBarrierInfo;
  name.remove_prefix(name.starts_with(kGlobalPrefix) ? kGlobalPrefix.size() : 0);
  return FieldWriter()
      .bytes(Field::kBarrierId, name)
      .number(Field::kBarrierTs, at)
      .number_if_set(Field::kTtlSeconds, ttl_s)
      .take();
}

std::string encode_barriers(std::uint32_t field, const TransactionState& state, bool are_global) {
  FieldWriter out;
  for (const ServiceSafePoint& one : state.service_safe_points) {
    if (is_global(one) == are_global && one.expires_ms > state.timestamp_window.time_ms) {
      out.bytes(field, encode_barrier(one.name, one.at, ttl_s_of(one, state)));
    }
  }
  return out.take();
}

/// pdpb.GCState.
std::string encode_gc_state(const TransactionState& state, bool has_barriers) {
  using Field = pdpb::GCState;
  FieldWriter out;
  out.bytes(Field::kKeyspaceScope, FieldWriter().number(pdpb::KeyspaceScope::kKeyspaceId, kNoKeyspace).take());
  out.number(Field::kTxnSafePoint, state.txn_safe_point).number(Field::kGcSafePoint, gc_safe_point_of(state));
  return out.take() + (has_barriers ? encode_barriers(Field::kGcBarriers, state, /*are_global=*/false) : "");
}

}  // namespace

bool is_for_safe_point_key(SafePointCall kind, ByteView message) {
  ByteView key, end;
  if (!codec::read_fields<etcdpb::RangeRequest::kKey, etcdpb::RangeRequest::kRangeEnd>(message, key, end)) {
    return false;
  }
  return key == kSafePointKey && (kind == put_key || end.empty());
}

SafePointCalls::~SafePointCalls() {
  while (!waiting_.empty()) {
    waiting_.front().end();
  }
}

void SafePointCalls::serve(SafePointCall kind, rpc::Call& call, ByteView message) {
  const bool is_etcd = kind == get_key || kind == put_key;
  Update update = decode(kind, message);
  const std::string error = check(update);
  if (const std::optional<Refusal> refusal =
          is_etcd ? std::nullopt : check_pd_request(message, context_.pd_cluster())) {
    call.finish(refusal->code, refusal->text);
  } else if (!error.empty()) {
    is_etcd ? call.finish(rpc::Code::invalid_argument, error)
            : finish_call(call, pd_error(context_.pd_cluster(), error));
  } else if (const std::optional<std::string> response = read(kind, message)) {
    // PD's response header starts with the same field as etcd's.
    finish_call(call, pd_header(context_.pd_cluster()) + *response);
  } else {
    keep(call, std::move(update));
  }
}

SafePointCalls::Update SafePointCalls::decode(SafePointCall kind, ByteView message) {
  Update update{kind};
  ByteView text;
  switch (kind) {
    case get_gc_safe_point:
    case get_all_gc_states:
    case get_key: break;
    case update_gc_safe_point:
      std::ignore = codec::read_fields<pdpb::UpdateGCSafePointRequest::kSafePoint>(message, update.at);
      break;
    case update_service_safe_point:
      std::ignore =
          codec::read_fields<pdpb::UpdateServiceGCSafePointRequest::kServiceId,
                             pdpb::UpdateServiceGCSafePointRequest::kTtl,
                             pdpb::UpdateServiceGCSafePointRequest::kSafePoint>(message, text, update.ttl_s, update.at);
      break;
    case get_gc_state:
    case advance_txn_safe_point:
    case advance_gc_safe_point:
      std::ignore =
          codec::read_fields<pdpb::AdvanceSafePointRequest::kKeyspaceScope>(message, update.scope) &&
          (kind == get_gc_state || codec::read_fields<pdpb::AdvanceSafePointRequest::kTarget>(message, update.at));
      break;
    case set_barrier:
    case delete_barrier:
      std::ignore = codec::read_fields<pdpb::SetGCBarrierRequest::kKeyspaceScope, pdpb::SetGCBarrierRequest::kBarrierId,
                                       pdpb::SetGCBarrierRequest::kBarrierTs, pdpb::SetGCBarrierRequest::kTtlSeconds>(
          message, update.scope, text, update.at, update.ttl_s);
      break;
    case set_global_barrier:
    case delete_global_barrier:
      std::ignore =
          codec::read_fields<pdpb::SetGlobalGCBarrierRequest::kBarrierId, pdpb::SetGlobalGCBarrierRequest::kBarrierTs,
                             pdpb::SetGlobalGCBarrierRequest::kTtlSeconds>(message, text, update.at, update.ttl_s);
      break;
    case put_key:
      std::ignore = codec::read_fields<etcdpb::PutRequest::kValue>(message, text);
      update.at = std::from_chars(text.data(), text.data() + text.size(), update.at).ptr == text.data() + text.size()
                      ? update.at
                      : 0;
      return update;
  }
  const bool has_prefix = !text.empty() && (kind == set_global_barrier || kind == delete_global_barrier);
  update.name = std::string(has_prefix ? kGlobalPrefix : "") + std::string(text);
  update.ttl_s = deletes_barrier(kind) ? 0 : update.ttl_s;
  return update;
}

std::string SafePointCalls::check(const Update& update) const {
  const TransactionState& state = context_.ranges.transaction_state();
  std::uint64_t keyspace = update.scope.empty() ? kNoKeyspace : 0;
  if (!codec::read_fields<pdpb::KeyspaceScope::kKeyspaceId>(update.scope, keyspace) || keyspace != kNoKeyspace) {
    return std::string(kNoApiV2);
  }
  if (update.kind == put_key && update.at == 0) {
    return "quorate: the value of " + std::string(kSafePointKey) + " must be a timestamp in decimal digits";
  }
  if (sets_barrier(update.kind) && update.ttl_s <= 0) {
    return "quorate: the TTL of a GC barrier must be positive";
  }
  if (update.kind == advance_gc_safe_point && update.at > state.txn_safe_point) {
    return "quorate: the GC safe point " + std::to_string(update.at) + " would exceed the transaction safe point " +
           std::to_string(state.txn_safe_point) + " (ErrGCSafePointExceedsTxnSafePoint)";
  }
  return {};
}

std::optional<std::string> SafePointCalls::read(SafePointCall kind, ByteView message) const {
  const TransactionState& state = context_.ranges.transaction_state();
  FieldWriter out;
  bool omits_barriers = false;
  bool about_global = false;
  switch (kind) {
    case get_gc_safe_point:
      return out.number(pdpb::GetGCSafePointResponse::kSafePoint, std::max(state.safe_point, state.wanted)).take();
    case get_gc_state:
      std::ignore =
          codec::read_fields<pdpb::GetGCStateRequest::kExcludeGcBarriers,
                             pdpb::GetGCStateRequest::kIncludeGlobalGcBarriers>(message, omits_barriers, about_global);
      out.bytes(pdpb::GetGCStateResponse::kGcState, encode_gc_state(state, !omits_barriers));
      return (about_global
                  ? out.bytes(pdpb::GetGCStateResponse::kGlobalGcBarriers,
                              encode_barriers(pdpb::GlobalGCBarriersInfo::kBarriers, state, /*are_global=*/true))
                  : out)
          .take();
    case get_all_gc_states:
      std::ignore = codec::read_fields<pdpb::GetAllKeyspacesGCStatesRequest::kExcludeGcBarriers,
                                       pdpb::GetAllKeyspacesGCStatesRequest::kExcludeGlobalGcBarriers>(
          message, omits_barriers, about_global);
      out.bytes(pdpb::GetAllKeyspacesGCStatesResponse::kGcStates, encode_gc_state(state, !omits_barriers));
      return out.take() + (about_global ? ""
                                        : encode_barriers(pdpb::GetAllKeyspacesGCStatesResponse::kGlobalGcBarriers,
                                                          state, /*are_global=*/true));
    case get_key:
      out.bytes(etcdpb::RangeResponse::kKvs, FieldWriter()
                                                 .bytes(etcdpb::KeyValue::kKey, kSafePointKey)
                                                 .bytes(etcdpb::KeyValue::kValue, std::to_string(state.txn_safe_point))
                                                 .take());
      return out.number(etcdpb::RangeResponse::kCount, 1).take();
    default: return std::nullopt;
  }
}

void SafePointCalls::keep(rpc::Call& call, Update update) {
  Waiting& waiting = waiting_.emplace_back();
  waiting.calls = this;
  waiting.self = std::prev(waiting_.end());
  waiting.call = &call;
  waiting.update = std::move(update);
  call.owner = &waiting;
  waiting.grant.take(context_, call, TaskGrant::kShort, Callback<>::to<&Waiting::begin>(&waiting));
}

void SafePointCalls::Waiting::begin(std::uint64_t) {
  before = calls->state_before(update);
  const auto to = TimestampTo::to<&Waiting::on_updated>(this);
  Ranges& ranges = calls->context_.ranges;
  if (update.kind == update_gc_safe_point || update.kind == advance_gc_safe_point) {
    ticket = ranges.raise_safe_point(update.at, call->deadline(), to);
  } else if (update.kind == advance_txn_safe_point || update.kind == put_key) {
    ticket = ranges.raise_txn_safe_point(update.at, call->deadline(), to);
  } else {
    const std::chrono::seconds ttl(std::clamp<std::int64_t>(update.ttl_s, 0, kMaxTtlS));
    ticket = ranges.set_service_safe_point(update.name, update.at, ttl, call->deadline(), to);
  }
  update.name.resize(std::min(update.name.size(), kMaxServiceIdBytes));  // a longer one is refused
}

std::string SafePointCalls::state_before(const Update& update) const {
  const TransactionState& state = context_.ranges.transaction_state();
  const auto barrier = std::ranges::find(state.service_safe_points, update.name, &ServiceSafePoint::name);
  FieldWriter out;
  if (update.kind == advance_txn_safe_point || update.kind == advance_gc_safe_point) {
    out.number(pdpb::AdvanceSafePointResponse::kOldSafePoint,
               update.kind == advance_txn_safe_point ? state.txn_safe_point : gc_safe_point_of(state));
  } else if (deletes_barrier(update.kind) && barrier != state.service_safe_points.end()) {
    out.bytes(pdpb::GCBarrierResponse::kBarrierInfo,
              encode_barrier(barrier->name, barrier->at, ttl_s_of(*barrier, state)));
  }
  return out.take();
}

std::string SafePointCalls::respond(const Waiting& waiting, mvcc::Timestamp result) const {
  using Field = pdpb::UpdateServiceGCSafePointResponse;
  const Update& update = waiting.update;
  const TransactionState& state = context_.ranges.transaction_state();
  const ServiceSafePoint* lowest = state.service_safe_points.empty() ? nullptr : &state.service_safe_points.front();
  FieldWriter out;
  if (sets_barrier(update.kind) && result > update.at) {
    return pd_error(context_.pd_cluster(), "quorate: the GC barrier " + std::to_string(update.at) +
                                               " is behind the transaction safe point " + std::to_string(result) +
                                               " (ErrGCBarrierTSBehindTxnSafePoint)");
  }
  if (sets_barrier(update.kind)) {
    out.bytes(pdpb::GCBarrierResponse::kBarrierInfo, encode_barrier(update.name, update.at, update.ttl_s));
  } else if (update.kind == update_gc_safe_point) {
    out.number(pdpb::UpdateGCSafePointResponse::kNewSafePoint, result);
  } else if (update.kind == advance_gc_safe_point) {
    out.number(pdpb::AdvanceSafePointResponse::kNewSafePoint, gc_safe_point_of(state));
  } else if (update.kind == advance_txn_safe_point) {
    const bool is_blocked = result < update.at && lowest != nullptr;
    out.number(pdpb::AdvanceSafePointResponse::kNewSafePoint, result)
        .bytes_if_set(pdpb::AdvanceSafePointResponse::kBlockerDescription,
                      is_blocked ? "GCBarrier { BarrierID: \"" + lowest->name + "\" }" : "");
  } else if (update.kind == update_service_safe_point && (result > update.at || lowest == nullptr)) {
    // The response has the lowest service safe point. If that is above its own, the client knows that it was refused.
    out.number(Field::kMinSafePoint, std::max(result, state.txn_safe_point));
  } else if (update.kind == update_service_safe_point) {
    out.bytes(Field::kServiceId, lowest->name)
        .number_if_set(Field::kTtl, ttl_s_of(*lowest, state))
        .number(Field::kMinSafePoint, lowest->at);
  }
  return pd_header(context_.pd_cluster()) + waiting.before + out.take();
}

void SafePointCalls::Waiting::on_updated(std::uint64_t, const Result<mvcc::Timestamp>& result) {
  ticket = 0;
  result ? finish_call(*call, calls->respond(*this, *result)) : finish_with(*call, result.error());
  end();
}

void SafePointCalls::Waiting::end() {
  if (ticket != 0) {
    calls->context_.ranges.abandon(ticket);
  }
  calls->waiting_.erase(self);
}

}  // namespace quorate::ranges::tikv
