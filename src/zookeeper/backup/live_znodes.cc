#include <utility>

#include "terminal/interruption.h"
#include "terminal/progress.h"
#include "zookeeper/backup/adapter.h"
#include "zookeeper/migration/ensemble_client.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {
namespace {

using backup::MaybeItem;

class Znodes final : public backup::LiveKeys {
 public:
  Znodes(std::vector<std::string> servers, std::string login)
      : servers_(std::move(servers)), login_(std::move(login)) {}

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
    Result<migration::EnsembleClient> session = migration::EnsembleClient::open(servers_, kTimeoutMs);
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
  std::optional<migration::EnsembleClient> session_;
  tree::JuteWriter request_;
  tree::Stat stat_;                                   ///< from the last read()
  tree::ErrorCode last_error_ = tree::ErrorCode::ok;  ///< from the last call()
};

}  // namespace

std::unique_ptr<backup::LiveKeys> live_znodes(std::vector<std::string> servers, std::string login) {
  return std::make_unique<Znodes>(std::move(servers), std::move(login));
}

}  // namespace quorate::zookeeper
