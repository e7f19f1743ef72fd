#pragma once
// The fixture for the store's tests: an in-memory storage engine, a log, and an observer that records everything.

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "group/state_machine/record_space.h"
#include "simulator/fakes/loop.h"
#include "zookeeper/tree/read.h"
#include "zookeeper/tree/requests_for_test.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper::tree::test {

inline const std::string kPassword = "0123456789abcdef";
inline const std::string kNobody = Caller::encode({{"ip", "127.0.0.1"}});

struct Client {
  std::int64_t session = 0;
  std::uint64_t connect_index = 0;
  std::uint64_t sequence = 0;
  std::string identities = kNobody;
};

class World final : public StoreObserver {
 public:
  explicit World(Version the_version = kNewestVersion, std::uint32_t max_deferred_saves = 0)
      : version(the_version),
        records(memory, loop, loop, entropy),
        store(std::make_unique<Store>(GroupId(1), records, *this, version, HashKey{}, max_deferred_saves)) {
    EXPECT_TRUE(store->recover(group::kFirstGeneration).has_value());
  }

  Reply apply(CommandKind kind, const Buffer& request, std::uint64_t decided = 1) {
    const group::CommandHeader header{.kind = std::to_underlying(kind),
                                      .request = {NodeId(1), Incarnation(1), log.size() + 1},
                                      .time = {fixed_time_ms.value_or(static_cast<std::int64_t>(1000 + log.size()))},
                                      .decided = decided};
    log.push_back({{LogIndex(log.size() + 1), term}, group::encode_command(header, request.view())});
    group::Work work{work_units};
    while (store->apply(log.back().id, log.back().command, work, {}) != group::WorkStatus::done) {
      EXPECT_TRUE(store->is_applying());
      EXPECT_LT(store->applied(), log.back().id.index) << "a crash must not leave a part of the entry";
      if (crashes_when_paused) {
        save(log.back().id.index);
        restart();
        return {};
      }
      work = {work_units};
      ++pauses;
    }
    spent = work_units - work.left;
    return std::exchange(reply, {});
  }
  Client connect(std::int64_t session = 0) {
    const Reply opened = apply(CommandKind::connect,
                               encode(ConnectCommand{.session = session, .timeout_ms = 10'000, .password = kPassword}));
    EXPECT_EQ(opened.error, ErrorCode::ok);
    return {.session = opened.session, .connect_index = log.size()};
  }
  Reply write(Client& client, Operation operation, ByteView body, std::uint64_t decided = 1) {
    return apply(CommandKind::write,
                 encode(WriteCommand{.session = client.session,
                                     .connect_index = client.connect_index,
                                     .sequence = ++client.sequence,
                                     .identities = client.identities,
                                     .operation = std::to_underlying(operation),
                                     .body = body}),
                 decided);
  }
  Reply create(Client& client, const Creation& creation, std::uint64_t decided = 1) {
    return write(client, creation.ttl_ms ? Operation::create_ttl : Operation::create2, create_body(creation), decided);
  }
  /// The path that a create request returned, or its error code.
  std::string created(Client& client, const Creation& creation) {
    const Reply made = create(client, creation);
    JuteReader in(made.body.view());
    return made.error == ErrorCode::ok ? std::string(in.string()) : std::to_string(std::to_underlying(made.error));
  }
  Reply end(Client& client) { return write(client, Operation::close_session, {}); }

  [[nodiscard]] ReadResult read(const Client& client, Operation operation, ByteView path) const {
    return execute_read(store->tree(), operation, read_body(path), Caller(client.identities), client.session);
  }
  [[nodiscard]] Stat stat(ByteView path) const {
    const NodeIndex node = store->tree().nodes().find(path);
    EXPECT_NE(node, kNoNode) << path;
    return store->tree().stat(node);
  }
  [[nodiscard]] bool exists(ByteView path) const { return store->tree().nodes().find(path) != kNoNode; }
  [[nodiscard]] std::uint64_t hash() const {
    Hasher hasher;
    store->hash_into(hasher);
    return hasher.value();
  }

  /// Writes everything to the storage engine, up to `durable`.
  void save(LogIndex durable) {
    for (bool has_more = true; has_more;) {
      env::RecordBatch batch;
      static_cast<void>(store->collect(durable, batch));
      has_more = !batch.empty();
      EXPECT_TRUE(records.write(std::move(batch)).has_value());
    }
  }
  /// Recovers a new store from the storage engine, and applies the rest of the log.
  void restart() {
    store = std::make_unique<Store>(GroupId(1), records, *this, version);
    const Result<LogIndex> recovered = store->recover(generation);
    ASSERT_TRUE(recovered.has_value()) << recovered.error().text;
    for (std::size_t next = recovered->value(); next < log.size(); ++next) {
      group::Work work;
      static_cast<void>(store->apply(log[next].id, log[next].command, work, {}));
    }
    reply = {};
    events.clear();
  }

  // StoreObserver
  [[nodiscard]] bool wants_reply(const group::RequestOrigin&) const override { return true; }
  void on_changes(std::int64_t, std::span<const Change> changes) override {
    for (const Change& change : changes) {
      constexpr std::string_view kSigns = "+-=!";
      if (keeps_events) {
        events.push_back(kSigns[std::to_underlying(change.kind)] + change.path);
      }
    }
  }
  void on_session_connected(std::int64_t id, const Session&) override { connected = id; }
  void on_session_ended(std::int64_t id) override { ended.push_back(id); }
  void on_reply(const group::RequestOrigin&, Reply the_reply) override {
    replies.push_back(the_reply);
    reply = std::move(the_reply);
  }
  void on_replaced() override { ++replaced; }
  void on_saved(std::int64_t zxid) override { saved_zxid = zxid; }

  struct Entry {
    EntryId id;
    Buffer command;
  };
  const Version version;  ///< the version that the store runs as
  fakes::TestLoop loop;
  fakes::TestEntropy entropy{1};
  env::MemoryRecords memory;
  env::MemoryRecordStore records;
  Generation generation = group::kFirstGeneration;
  std::unique_ptr<Store> store;
  std::vector<Entry> log;
  Term term{1};
  std::optional<std::int64_t> fixed_time_ms;  ///< the time of all entries; if unset, each has its own
  std::uint64_t work_units = UINT64_MAX;      ///< the budget for one call of Store::apply()
  bool crashes_when_paused = false;
  bool keeps_events = true;
  int pauses = 0;
  std::uint64_t spent = 0;  ///< work units spent by the last call
  Reply reply;
  std::vector<Reply> replies;  ///< all replies so far
  std::int64_t saved_zxid = -1;
  std::vector<std::string> events;
  std::int64_t connected = 0;
  std::vector<std::int64_t> ended;
  int replaced = 0;
};

}  // namespace quorate::zookeeper::tree::test
