#include "zookeeper/files/format/offline_tree.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "codec/sha256.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper::files {
namespace {

std::optional<tree::WriteBatchCommand> batch_in(const Result<group::Command>& command) {
  const bool is_batch = command && command->header.kind == std::to_underlying(tree::CommandKind::write_batch);
  return is_batch ? tree::decode_write_batch(command->request) : std::nullopt;
}

class OfflineTree final : public group::OfflineState, private tree::StoreObserver {
 public:
  using OfflineState::OfflineState;

  group::StateMachine& machine() override { return store_; }
  std::int64_t version() const override { return store_.zxid(); }

  Result<std::string> author_of(ByteView bytes) const override {
    const Result<group::Command> command = tree::decode_command(bytes, kNewestVersion);
    if (!command && command.error().code == ErrorCode::newer_format) {
      return std::unexpected(command.error());
    }
    const bool is_write = command && command->header.kind == std::to_underlying(tree::CommandKind::write);
    const tree::Caller caller(is_write ? tree::decode_write(command->request).value_or(tree::WriteCommand()).identities
                                       : batch_in(command).value_or(tree::WriteBatchCommand()).identities);
    return join(caller.identities(), ",", [](const tree::Identity& one) {
      return one.scheme + ":" + (one.scheme == "digest" ? one.id.substr(0, one.id.find(':')) : one.id);  // no hash
    });
  }

  /// Each write of a batch takes one zxid.
  Buffer cut(const EntryId& id, Buffer bytes, std::int64_t last_zxid) const override {
    const Result<group::Command> command = group::decode_command(bytes.view());
    std::optional<tree::WriteBatchCommand> batch = batch_in(command);
    if (!batch) {
      return bytes;
    }
    tree::WriteBatchCommand rest = *batch;
    std::int64_t zxid = store_.next_zxid(id.term);
    do {
      static_cast<void>(rest.take_first());
    } while (++zxid <= last_zxid && !rest.writes.empty());
    batch->writes.remove_suffix(rest.writes.size());
    return group::encode_command(command->header, tree::encode(*batch).view());
  }

  /// Leaves out /zookeeper, which the servers write.
  Result<std::vector<std::string>> list(ByteView top) override {
    const tree::NodeTable& nodes = store_.tree().nodes();
    const tree::NodeIndex internal = nodes.find("/zookeeper");
    std::vector<std::string> paths;
    for (std::vector left{nodes.find(top)}; !left.empty();) {
      const tree::NodeIndex node = left.back();
      left.pop_back();
      if (node != tree::kNoNode && node != internal) {
        paths.push_back(node == tree::kRoot ? "/" : nodes.path(node));
        for (tree::NodeIndex child = nodes.extra(node).first_child; child != tree::kNoNode;
             child = nodes.at(child).next) {
          left.push_back(child);
        }
      }
    }
    std::ranges::sort(paths);
    return paths;
  }

  Result<group::Item> read(const std::string& path) override {
    const tree::NodeIndex node = store_.tree().nodes().find(path);
    tree::NodeImage image = store_.tree().image(node);
    return group::Item{.value = std::move(image.data),
                       .acl = tree::encode_acl(store_.tree().acl_of(node)),
                       .version = image.mzxid,
                       .owner = image.owner,
                       .is_ephemeral = tree::Tree::is_session(image.owner),
                       .counter = store_.tree().children(node).created,
                       .numbered_by = counter_behind(path)};
  }

  /// Sessions get new passwords, so that no client resumes one with its cache and its locks from a later time.
  Status begin_timeline(LogIndex index, int bumps) override {
    QUORATE_TRY(group::check_bump(version(), bumps * kZxidBump));
    while (store_.has_partial_records()) {
      store_.skip(store_.applied().next());  // the store saves the rest of a session's end only with a later entry
      env::RecordBatch rest;
      static_cast<void>(store_.collect(store_.applied(), rest));
      QUORATE_TRY(records.write(std::move(rest)));
    }
    env::RecordBatch batch;
    const auto put = [&](tree::RecordKind kind, ByteView name, const auto& value) {
      batch.put(tree::record_key(space.first(), kind, name), Buffer::adopt(tree::encode(value)));
    };
    for (const auto& [id, old] : store_.sessions()) {
      tree::Session session{.timeout_ms = old.timeout_ms};
      codec::sha256({old.password.data(), old.password.size()}).copy(session.password.data(), session.password.size());
      put(tree::RecordKind::session, tree::session_key(id), session);
    }
    put(tree::RecordKind::state, {}, tree::StateRecord{index, version() + bumps * kZxidBump});
    return records.write(std::move(batch));
  }

 private:
  /// The tree does not record which names are sequential. A number that the counter has not reached, such as a
  /// timestamp, cannot have come from it.
  std::optional<group::NameCounter> counter_behind(std::string_view path) const {
    constexpr std::size_t kDigits = 10;
    const auto number =
        path.size() > kDigits ? parse_number<std::uint32_t>(path.substr(path.size() - kDigits)) : std::nullopt;
    if (!number) {
      return std::nullopt;
    }
    const std::string parent(path.substr(0, std::max<std::size_t>(path.rfind('/'), 1)));
    const std::uint32_t counter = store_.tree().children(store_.tree().nodes().find(parent)).created;
    return *number < counter ? std::optional(group::NameCounter{parent, counter}) : std::nullopt;
  }

  void on_changes(std::int64_t, std::span<const tree::Change> changes) override {
    for (const tree::Change& change : changes) {
      on_change(change.path);
    }
  }
  bool wants_reply(const group::RequestOrigin&) const override { return false; }
  void on_session_connected(std::int64_t, const tree::Session&) override {}
  void on_session_ended(std::int64_t) override {}
  void on_reply(const group::RequestOrigin&, tree::Reply) override {}
  void on_replaced() override {}

  tree::Store store_{space.group, records, *this};
};

}  // namespace

std::unique_ptr<group::OfflineState> make_offline_tree(GroupId group, env::RecordStore& records) {
  return std::make_unique<OfflineTree>(group, records);
}

std::optional<std::int64_t> zxid_in(ByteView key, ByteView value) {
  tree::StateRecord state;
  const bool is_state = key.starts_with(std::to_underlying(tree::RecordKind::state)) && tree::decode(value, state);
  if (!is_state) {
    return std::nullopt;
  }
  return state.ending ? state.ending->zxid : state.zxid;
}

}  // namespace quorate::zookeeper::files
