#include "etcd/backup/adapter.h"

#include <utility>

#include "etcd/files/backup/offline_store.h"
#include "etcd/rpc.pb.h"
#include "node/context/service.h"

namespace quorate::etcd {
namespace {

using quorate::backup::LiveKeys;
using quorate::backup::MaybeItem;

class EtcdKeys final : public LiveKeys {
 public:
  explicit EtcdKeys(CallMember call_member) : call_member_(std::move(call_member)) {}

  Result<MaybeItem> read(const std::string& key) override {
    etcdserverpb::RangeRequest request;
    etcdserverpb::RangeResponse response;
    request.set_key(key);
    QUORATE_TRY(call("KV/Range", request, response));
    if (response.kvs().empty()) {
      return std::nullopt;
    }
    const mvccpb::KeyValue& kv = response.kvs(0);
    return group::Item{
        .value = kv.value(), .version = kv.mod_revision(), .owner = kv.lease(), .is_ephemeral = kv.lease() != 0};
  }

  Result<Written> replace(const std::string& key, const MaybeItem& current, const MaybeItem& wanted) override {
    etcdserverpb::TxnRequest request;
    etcdserverpb::Compare& unchanged = *request.add_compare();
    unchanged.set_key(key);
    unchanged.set_target(etcdserverpb::Compare::MOD);
    unchanged.set_mod_revision(current ? current->version : 0);
    if (wanted) {
      revive_lease(*wanted);
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(key);
      put.set_value(*wanted->value);
      put.set_lease(wanted->owner);
    } else {
      request.add_success()->mutable_request_delete_range()->set_key(key);
    }
    etcdserverpb::TxnResponse response;
    QUORATE_TRY(call("KV/Txn", request, response));
    return response.succeeded() ? Written::done : Written::has_changed;
  }

 private:
  /// The grant fails if the lease still exists. After any other failure, the put fails too.
  void revive_lease(const group::Item& item) {
    if (item.owner != 0) {
      etcdserverpb::LeaseGrantRequest request;
      etcdserverpb::LeaseGrantResponse response;
      request.set_id(item.owner);
      request.set_ttl(item.lease_ttl_s);
      static_cast<void>(call("Lease/LeaseGrant", request, response));
    }
  }

  /// Every failure is `io`, which ends the undo. Other codes would be taken as the outcome for one key.
  Status call(const std::string& method, const google::protobuf::Message& request,
              google::protobuf::Message& response) {
    const Result<std::string> bytes = call_member_("/etcdserverpb." + method, request.SerializeAsString());
    if (!bytes) {
      return fail(ErrorCode::io, bytes.error().text);
    }
    if (!response.ParseFromString(*bytes)) {
      return fail(ErrorCode::io, "the response is malformed");
    }
    return {};
  }

  const CallMember call_member_;
};

}  // namespace

quorate::backup::Service backup_service() {
  return {.name = kBackupName,
          .version_text = [](std::int64_t revision) { return "revision " + std::to_string(revision); },
          .is_first_group = [](GroupId group) { return group == node::kFirstGroup; },
          .make_state = backup::make_offline_store,
          .version_in = backup::revision_in,
          .version_bump = backup::kRevisionBump};
}

std::unique_ptr<LiveKeys> live_keys(CallMember call_member) {
  return std::make_unique<EtcdKeys>(std::move(call_member));
}

}  // namespace quorate::etcd
