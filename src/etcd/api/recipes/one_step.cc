#include "etcd/api/recipes/one_step.h"

#include "etcd/lock.pb.h"

namespace quorate::etcd {

namespace pb = etcdserverpb;
namespace election = v3electionpb;

void OneStep::on_failure(rpc::Code code, const std::string& text) {
  fail(code == rpc::Code::deadline_exceeded ? code : rpc::Code::unknown, text);
}

void Unlock::begin() {
  pb::DeleteRangeRequest request;
  request.set_key(key_);
  send_request("/etcdserverpb.KV/DeleteRange", request);
}

void Unlock::on_response(ByteView message) {
  v3lockpb::UnlockResponse response;
  *response.mutable_header() = read<pb::DeleteRangeResponse>(message).header();
  finish(response);
}

/// Updates the value of the election leader's key. The key keeps its lease.
void Proclaim::begin() {
  const election::LeaderKey& leader = request_.leader();
  pb::TxnRequest txn = if_created_at(leader.key(), leader.rev());
  pb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(leader.key());
  put.set_value(request_.value());
  put.set_ignore_lease(true);
  send_request("/etcdserverpb.KV/Txn", txn);
}

void Proclaim::on_response(ByteView message) {
  const auto outcome = read<pb::TxnResponse>(message);
  if (!outcome.succeeded()) {
    fail(rpc::Code::unknown, "election: not leader");
    return;
  }
  election::ProclaimResponse response;
  *response.mutable_header() = outcome.header();
  finish(response);
}

void Resign::begin() {
  pb::TxnRequest txn = if_created_at(leader_.key(), leader_.rev());
  txn.add_success()->mutable_request_delete_range()->set_key(leader_.key());
  send_request("/etcdserverpb.KV/Txn", txn);
}

void Resign::on_response(ByteView message) {
  election::ResignResponse response;
  *response.mutable_header() = read<pb::TxnResponse>(message).header();
  finish(response);
}

void Leader::begin() { send_request("/etcdserverpb.KV/Range", first_created(prefix_)); }

void Leader::on_response(ByteView message) {
  const auto found = read<pb::RangeResponse>(message);
  if (found.kvs().empty()) {
    fail(rpc::Code::unknown, "election: no leader");
    return;
  }
  election::LeaderResponse response;
  *response.mutable_header() = found.header();
  *response.mutable_kv() = found.kvs(0);
  finish(response);
}

}  // namespace quorate::etcd
