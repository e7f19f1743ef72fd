#include "ui/key_change.h"

#include "etcd/rpc.pb.h"
#include "net/client/rpc_client.h"

namespace quorate {

Result<bool> change_key(const std::string& endpoint, const client::Security& security, int timeout_ms,
                        const KeyChange& change) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::Compare& compare = *request.add_compare();
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_key(change.key);
  compare.set_mod_revision(change.revision);
  if (change.value) {
    etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
    put.set_key(change.key);
    put.set_value(*change.value);
    put.set_ignore_lease(change.revision != 0);
  } else {
    request.add_success()->mutable_request_delete_range()->set_key(change.key);
  }
  const Result<std::string> bytes =
      client::call_node(endpoint, "/etcdserverpb.KV/Txn", request.SerializeAsString(), timeout_ms, security);
  QUORATE_TRY(bytes);
  etcdserverpb::TxnResponse response;
  return response.ParseFromString(*bytes) && response.succeeded();
}

}  // namespace quorate
