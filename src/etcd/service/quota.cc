#include "etcd/service/quota.h"

#include <algorithm>
#include <utility>

#include "etcd/wire/request.h"

namespace quorate::service {
namespace {

std::uint64_t put_cost(const codec::PutRequest& request) { return 256 + request.key.size() + request.value.size(); }

std::uint64_t txn_cost(const codec::TxnRequest& txn) {
  std::uint64_t costs[2] = {0, 0};
  for (const bool branch : {true, false}) {
    codec::RequestOp op;
    for (codec::TxnFields list = txn.branch(branch); list.next(op);) {
      if (op.kind == codec::RequestOp::Kind::put) {
        costs[branch ? 1 : 0] += put_cost(op.put);
      } else if (op.kind == codec::RequestOp::Kind::txn) {
        costs[branch ? 1 : 0] += txn_cost(op.txn);
      }
    }
  }
  return std::max(costs[0], costs[1]);
}

}  // namespace

std::uint64_t quota_cost(kv::CommandKind kind, ByteView request) {
  if (kind == kv::CommandKind::put) {
    codec::PutRequest put;
    return codec::read_request(request, put) ? put_cost(put) : 0;
  }
  if (kind == kv::CommandKind::txn) {
    codec::TxnRequest txn;
    return codec::read_request(request, txn) ? txn_cost(txn) : 0;
  }
  return kind == kv::CommandKind::lease_grant ? 64 : 0;
}

Outcome StorageQuota::check(const auth::Caller& caller, kv::CommandKind kind, ByteView request, std::uint64_t cost) {
  if (cost == 0 || parts_.settings.quota_bytes == 0) {
    return Outcome::ok;
  }
  const std::uint64_t size = parts_.store->size_bytes() + cost;
  // The alarm is raised one write early. So a client that writes sequentially sees it when its first write is refused,
  // as in etcd. A client without the right to this write raises no alarm.
  if (size + cost >= parts_.settings.quota_bytes &&
      parts_.store->may_execute(caller, kind, request) == kv::Failure::none) {
    raise_no_space();
  }
  return size < parts_.settings.quota_bytes ? Outcome::ok : Outcome::no_space;
}

void StorageQuota::raise_no_space() {
  if (std::exchange(is_raising_, true)) {
    return;
  }
  parts_.trace(TracePoint::no_space_raised, parts_.store->size_bytes());
  const codec::AlarmRequest alarm{
      .action = codec::AlarmRequest::activate, .member = parts_.self.value(), .alarm = codec::AlarmRequest::no_space};
  std::uint8_t kind = std::to_underlying(kv::CommandKind::alarm);
  Buffer request = codec::encode_request(alarm);
  if (parts_.store->auth().is_enabled()) {
    request = auth::encode({.caller = auth::Caller::node(), .kind = kind, .request = request.view()});
    kind = std::to_underlying(kv::CommandKind::as_caller);
  }
  engine_.write_own(kind, std::move(request), AnswerTo::to<&StorageQuota::on_raised>(this));
}

}  // namespace quorate::service
