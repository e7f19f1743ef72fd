#include "etcd/service/quota_and_alarms.h"

#include <algorithm>
#include <utility>

#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

std::uint64_t put_cost(const wire::PutRequest& request) { return 256 + request.key.size() + request.value.size(); }

std::uint64_t txn_cost(const wire::TxnRequest& txn) {
  std::uint64_t costs[2] = {0, 0};
  for (const bool branch : {true, false}) {
    wire::RequestOp op;
    for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
      if (op.kind == wire::RequestOp::Kind::put) {
        costs[branch ? 1 : 0] += put_cost(op.put);
      } else if (op.kind == wire::RequestOp::Kind::txn) {
        costs[branch ? 1 : 0] += txn_cost(op.txn);
      }
    }
  }
  return std::max(costs[0], costs[1]);
}

}  // namespace

std::uint64_t quota_cost(store::CommandKind kind, ByteView request) {
  if (kind == store::CommandKind::put) {
    wire::PutRequest put;
    return wire::read_request(request, put) ? put_cost(put) : 0;
  }
  if (kind == store::CommandKind::txn) {
    wire::TxnRequest txn;
    return wire::read_request(request, txn) ? txn_cost(txn) : 0;
  }
  return kind == store::CommandKind::lease_grant ? 64 : 0;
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
  if (size + cost >= context_.settings.quota_bytes &&
      context_.store->check_permission(caller, kind, request) == store::Failure::none) {
    raise_no_space();
  }
  return size < context_.settings.quota_bytes ? service::Outcome::ok : service::Outcome::no_space;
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
