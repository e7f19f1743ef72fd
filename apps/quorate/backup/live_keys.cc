#include "backup/live_keys.h"

#include <utility>

#include "etcd/rpc.pb.h"
#include "terminal/interruption.h"
#include "terminal/progress.h"
#include "zookeeper/migration/ensemble_client.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/tree.h"

namespace quorate::backup_cli {
namespace {

namespace tree = zookeeper::tree;

class EtcdKeys final : public LiveKeys {
 public:
  EtcdKeys(MemberClient& members, std::size_t member) : members_(members), member_(member) {}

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
    const Result<std::string> bytes = members_.send(member_, "/etcdserverpb." + method, request.SerializeAsString());
    if (!bytes) {
      return fail(ErrorCode::io, bytes.error().text);
    }
    if (!response.ParseFromString(*bytes)) {
      return fail(ErrorCode::io, "the response is malformed");
    }
    return {};
  }

  MemberClient& members_;
  const std::size_t member_;
};

class Znodes final : public LiveKeys {
 public:
  explicit Znodes(const Options& options) : servers_(options.zookeeper_servers), login_(options.zookeeper_login) {}

  /// The versions come from the first read, so a change between the two reads fails the write.
  Result<MaybeItem> read(const std::string& path) override {
    if (!session_) {
      QUORATE_TRY(connect());
    }
    request_.string(path);
    request_.boolean(false);
    const Result<std::string> data = call(tree::Operation::get_data);
    if (!data && data.error().code == ErrorCode::not_found) {
      return std::nullopt;
    }
    QUORATE_TRY(data);
    request_.string(path);
    const Result<std::string> acl = call(tree::Operation::get_acl);
    QUORATE_TRY(acl);
    tree::JuteReader in(*data);
    tree::JuteReader acl_in(*acl);
    const std::optional<std::string> value(in.buffer());
    stat_ = tree::Stat::read(in);
    return group::Item{.value = value,
                       .acl = tree::encode_acl(tree::take_acl(acl_in)),
                       .version = stat_.mzxid,
                       .is_ephemeral = tree::Tree::is_session(stat_.ephemeral_owner),
                       .counter = counter_in(stat_)};
  }

  Result<Written> replace(const std::string& path, const MaybeItem& current, const MaybeItem& wanted) override {
    const Status written = write(path, current, wanted);
    if (last_error_ == tree::ErrorCode::node_exists || last_error_ == tree::ErrorCode::bad_version) {
      return Written::has_changed;
    }
    if (last_error_ == tree::ErrorCode::not_empty) {
      return Written::has_children;
    }
    QUORATE_TRY(written);
    return Written::done;
  }

  Result<std::uint32_t> read_counter(const std::string& path) override {
    request_.string(path);
    request_.boolean(false);
    const Result<std::string> stat = call(tree::Operation::exists);
    if (last_error_ == tree::ErrorCode::no_node) {
      return 0;
    }
    QUORATE_TRY(stat);
    tree::JuteReader in(*stat);
    return counter_in(tree::Stat::read(in));
  }

  /// ZooKeeper's protocol cannot set a counter, so this creates and deletes a child. Both are in one transaction, so no
  /// client can list that child.
  Status advance_counter(const std::string& path, std::uint32_t steps) override {
    constexpr std::size_t kRequestBytes = 64U << 10;
    constexpr std::size_t kStepBytesWithoutPaths = 64;
    const std::string child = (path == "/" ? "" : path) + "/quorate-undo";
    const std::size_t steps_at_once = 1 + kRequestBytes / (2 * child.size() + kStepBytesWithoutPaths);
    Progress progress;
    while (steps > 0) {
      if (is_interrupted()) {
        return fail(ErrorCode::io, "interrupted");
      }
      progress.report("advancing the sequence counter of " + path + ": " + std::to_string(steps) + " steps left");
      for (std::size_t i = 0; i < steps_at_once && steps > 0; ++i, --steps) {
        add_creation_and_deletion(child);
      }
      QUORATE_TRY(commit());
    }
    return {};
  }

 private:
  static constexpr std::int32_t kNoOperation = -1;  ///< marks a transaction's end, and the results of a failed one

  /// cversion counts the creations and deletions of children, and the counter only the creations.
  static std::uint32_t counter_in(const tree::Stat& stat) {
    return (static_cast<std::uint32_t>(stat.cversion) + static_cast<std::uint32_t>(stat.child_count)) / 2;
  }

  void add_header(std::int32_t operation) {
    request_.int32(operation);
    request_.boolean(operation == kNoOperation);
    request_.int32(-1);
  }

  void add_creation_and_deletion(const std::string& path) {
    constexpr std::int32_t kAllPermissions = 31;
    add_header(std::to_underlying(tree::Operation::create));
    request_.string(path);
    request_.string("");
    request_.int32(1);  // the length of the ACL
    request_.int32(kAllPermissions);
    request_.string("world");
    request_.string("anyone");
    request_.int32(0);  // persistent
    add_header(std::to_underlying(tree::Operation::erase));
    request_.string(path);
    request_.int32(-1);  // any version
  }

  /// Sends `request_` as a transaction. If that fails, each result is an error code, and the first nonzero one is the
  /// cause.
  Status commit() {
    add_header(kNoOperation);
    const Result<std::string> results = call(tree::Operation::multi);
    QUORATE_TRY(results);
    for (tree::JuteReader in(*results); in.int32() == kNoOperation && !in.boolean();) {
      static_cast<void>(in.int32());
      QUORATE_TRY(status_of(static_cast<tree::ErrorCode>(in.int32())));
    }
    return {};
  }

  Status write(const std::string& path, const MaybeItem& current, const MaybeItem& wanted) {
    if (!current) {
      return create(path, *wanted);
    }
    if (!wanted || wanted->value != current->value) {
      request_.string(path);
      if (wanted) {
        request_.buffer(wanted->value);
      }
      request_.int32(stat_.version);
      const tree::Operation operation = wanted ? tree::Operation::set_data : tree::Operation::erase;
      QUORATE_TRY(call(operation));
    }
    if (wanted && wanted->acl != current->acl) {
      request_.string(path);
      request_.encoded(wanted->acl);
      request_.int32(stat_.aversion);
      QUORATE_TRY(call(tree::Operation::set_acl));
    }
    return {};
  }

  /// Fails with `io` if no session opens, whatever the reason, because no other znode can be undone either.
  Status connect() {
    constexpr int kTimeoutMs = 10'000;
    Result<zookeeper::migration::EnsembleClient> session =
        zookeeper::migration::EnsembleClient::open(servers_, kTimeoutMs);
    if (!session) {
      return fail(ErrorCode::io, "--zookeeper: " + session.error().text);
    }
    session_.emplace(std::move(*session));
    if (!login_.empty()) {
      request_.int32(0);
      request_.string("digest");
      request_.string(login_);
      QUORATE_TRY(call(tree::Operation::auth));
    }
    return {};
  }

  /// An ephemeral node becomes persistent, because no client can create it for another session.
  Status create(const std::string& path, const group::Item& node) {
    constexpr std::int32_t kContainerMode = 4;
    constexpr std::int32_t kTtlMode = 5;
    const bool is_container = node.owner == tree::Tree::kContainer;
    const bool has_ttl = node.owner != 0 && !is_container && !node.is_ephemeral;
    request_.string(path);
    request_.buffer(node.value);
    request_.encoded(node.acl);
    if (is_container) {
      request_.int32(kContainerMode);
      QUORATE_TRY(call(tree::Operation::create_container));
    } else if (has_ttl) {
      request_.int32(kTtlMode);
      request_.int64(node.owner & tree::Tree::kMaxTimeToLive);
      QUORATE_TRY(call(tree::Operation::create_ttl));
    } else {
      request_.int32(0);
      QUORATE_TRY(call(tree::Operation::create));
    }
    return {};
  }

  /// Sends `request_`. Fails with `io` if there is no response; the other codes describe the znode.
  Result<std::string> call(tree::Operation operation) {
    last_error_ = tree::ErrorCode::ok;
    const auto response = session_->send_request(std::to_underlying(operation), request_.take());
    if (!response) {
      return fail(ErrorCode::io, response.error().text);
    }
    last_error_ = static_cast<tree::ErrorCode>(response->error);
    QUORATE_TRY(status_of(last_error_));
    return response->body;
  }

  static Status status_of(tree::ErrorCode error) {
    switch (error) {
      case tree::ErrorCode::ok: return {};
      case tree::ErrorCode::no_node: return fail(ErrorCode::not_found, "it or its parent does not exist");
      case tree::ErrorCode::no_auth:
        return fail(ErrorCode::permission_denied, "an ACL forbids it", "see --zookeeper-login");
      default: return fail(ErrorCode::invalid, "ZooKeeper error " + std::to_string(std::to_underlying(error)));
    }
  }

  std::vector<std::string> servers_;
  const std::string login_;
  std::optional<zookeeper::migration::EnsembleClient> session_;
  tree::JuteWriter request_;
  tree::Stat stat_;                                   ///< from the last read()
  tree::ErrorCode last_error_ = tree::ErrorCode::ok;  ///< from the last call()
};

}  // namespace

std::unique_ptr<LiveKeys> live_etcd_keys(MemberClient& members, std::size_t member) {
  return std::make_unique<EtcdKeys>(members, member);
}
std::unique_ptr<LiveKeys> live_znodes(const Options& options) { return std::make_unique<Znodes>(options); }

}  // namespace quorate::backup_cli
