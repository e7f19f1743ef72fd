#include "etcd/service/storage_quota.h"

#include <algorithm>
#include <utility>

#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

using service::Growth;

Growth put_cost(const wire::PutRequest& request, const store::Store& store, std::uint64_t min_record_bytes) {
  return {.sent_bytes = 256 + request.key.size() + request.value.size(),
          .copied_bytes = request.ignore_value ? std::max(store.record_bytes(request.key), min_record_bytes) : 0};
}

Growth txn_cost(const wire::TxnRequest& txn, const store::Store& store, std::uint64_t min_record_bytes) {
  Growth max;
  for (const bool branch : {true, false}) {
    Growth sum;
    wire::RequestOp op;
    for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
      Growth one;
      if (op.kind == wire::RequestOp::Kind::put) {
        one = put_cost(op.put, store, min_record_bytes);
      } else if (op.kind == wire::RequestOp::Kind::txn) {
        one = txn_cost(op.txn, store, min_record_bytes);
      }
      sum = {sum.sent_bytes + one.sent_bytes, sum.copied_bytes + one.copied_bytes};
    }
    max = {std::max(max.sent_bytes, sum.sent_bytes), std::max(max.copied_bytes, sum.copied_bytes)};
  }
  return max;
}

}  // namespace

Growth quota_cost(store::CommandKind kind, ByteView request, const store::Store& store,
                  std::uint64_t min_record_bytes) {
  if (kind == store::CommandKind::put) {
    wire::PutRequest put;
    return wire::read_request(request, put) ? put_cost(put, store, min_record_bytes) : Growth();
  }
  if (kind == store::CommandKind::txn) {
    wire::TxnRequest txn;
    return wire::read_request(request, txn) ? txn_cost(txn, store, min_record_bytes) : Growth();
  }
  return {.sent_bytes = kind == store::CommandKind::lease_grant ? 64U : 0U};
}

service::Outcome check_alarms(std::span<const store::Alarm> alarms, store::CommandKind kind, bool may_grow) {
  for (const store::Alarm& alarm : alarms) {
    if (alarm.type == wire::AlarmRequest::corrupt && kind != store::CommandKind::alarm) {
      return service::Outcome::corrupt;
    }
    if (alarm.type == wire::AlarmRequest::no_space && may_grow) {
      return service::Outcome::no_space;
    }
  }
  return service::Outcome::ok;
}

service::Outcome StorageQuota::check(const auth::Caller& caller, store::CommandKind kind, ByteView request,
                                     std::uint64_t cost) {
  if (cost == 0 || context_.settings.quota_bytes == 0) {
    return service::Outcome::ok;
  }
  const std::uint64_t size = context_.store->size_bytes() + cost;
  // The alarm is raised one write before the quota is reached. So a client that writes sequentially already sees the
  // alarm when its first write is rejected, as in etcd. A client without permission for this write raises no alarm.
  // The margin is limited, so that one large write does not stop all writes while much of the quota is free.
  const std::uint64_t margin = std::min(cost, context_.settings.quota_bytes / 10);
  if (size + margin >= context_.settings.quota_bytes &&
      context_.store->check_permission(caller, kind, request) == store::Failure::none) {
    raise_no_space();
  }
  return size < context_.settings.quota_bytes ? service::Outcome::ok : service::Outcome::no_space;
}

Growth StorageQuota::growth_of(store::CommandKind kind, ByteView request, std::uint64_t min_record_bytes) const {
  Growth growth = quota_cost(kind, request, *context_.store, min_record_bytes);
  if (kind == store::CommandKind::txn) {
    growth.copied_bytes = std::min(growth.copied_bytes, context_.settings.command_budget.bytes);
  }
  return growth;
}

std::optional<Growth> StorageQuota::admit(const auth::Caller& caller, store::CommandKind kind, ByteView request,
                                          const service::GrowthInFlight& in_flight) {
  // Copies stay in memory until the storage engine has them, and the disk's free space is measured only now and then.
  constexpr std::uint64_t kMaxCopiedBytes = 8U << 20;
  const Growth growth = growth_of(kind, request);
  const std::uint64_t quota = context_.settings.quota_bytes;
  if (growth.bytes() > 0 && quota != 0 &&
      context_.store->size_bytes() + in_flight.total().bytes() + growth.bytes() >= quota) {
    // If the store is full even without the writes in flight, the alarm ends the wait.
    (void)check(caller, kind, request, growth.bytes());
    return std::nullopt;
  }
  if (growth.copied_bytes == 0) {
    return growth;
  }
  if (!in_flight.is_complete() || in_flight.total().copied_bytes >= kMaxCopiedBytes) {
    return std::nullopt;
  }
  return growth_of(kind, request, in_flight.max_sent_bytes());  // a write in flight may enlarge a copied value
}

void StorageQuota::raise_no_space() {
  if (std::exchange(is_raising_, true)) {
    return;
  }
  context_.trace(service::TracePoint::no_space_raised, context_.store->size_bytes());
  const wire::AlarmRequest alarm{
      .action = wire::AlarmRequest::activate, .member = context_.self.value(), .alarm = wire::AlarmRequest::no_space};
  std::uint8_t kind = std::to_underlying(store::CommandKind::alarm);
  Buffer request = wire::encode_request(alarm);
  if (context_.store->auth().is_enabled()) {
    request = auth::encode({.caller = auth::Caller::node(), .kind = kind, .request = request.view()});
    kind = std::to_underlying(store::CommandKind::as_caller);
  }
  engine_.write_internal(kind, std::move(request), service::ResponseCallback::to<&StorageQuota::on_raised>(this));
}

}  // namespace quorate::etcd
