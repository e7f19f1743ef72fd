// Selects, verifies and compares the backups of a small key-value service.

#include <gtest/gtest.h>

#include "backup/memory_store_for_test.h"
#include "backup/restore/comparison.h"
#include "backup/restore/verifier.h"
#include "base/text.h"
#include "env/memory/record_store.h"
#include "group/state_machine/command.h"
#include "simulator/fakes/loop.h"

namespace quorate::backup {
namespace {

/// The command "k=v" sets a key, and "k=" deletes it. The version is the log index, which a snapshot has under "@".
class PairsState final : public group::OfflineState, private group::StateMachine {
 public:
  using OfflineState::OfflineState;

  group::StateMachine& machine() override { return *this; }
  std::int64_t version() const override { return static_cast<std::int64_t>(applied_.value()); }
  Result<std::string> author_of(ByteView) const override { return "ann"; }
  Result<std::vector<std::string>> list(ByteView prefix) override {
    std::vector<std::string> keys;
    for (const auto& [key, value] : pairs_) {
      if (key.starts_with(prefix) && !value.empty()) {
        keys.push_back(key);
      }
    }
    return keys;
  }
  Result<group::Item> read(const std::string& key) override { return group::Item{.value = pairs_.at(key)}; }
  Status begin_timeline(LogIndex, int) override { return {}; }

 private:
  group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work&, Callback<>) override {
    const ByteView request = group::decode_command(command.view())->request;
    const std::string key(request.substr(0, request.find('=')));
    pairs_[key] = request.substr(key.size() + 1);
    on_change(key);
    applied_ = id.index;
    return group::WorkStatus::done;
  }
  Status restore(ByteView key, ByteView value) override {
    if (key == "@") {
      applied_ = LogIndex(std::stoull(std::string(value)));
    } else {
      pairs_.emplace(key, value);
    }
    return {};
  }
  void hash_into(Hasher& hasher) const override {
    for (const auto& [key, value] : pairs_) {
      hasher.add(key);
      hasher.add(value);
    }
  }
  Result<LogIndex> recover(Generation) override { return applied_; }
  void skip(LogIndex index) override { applied_ = index; }
  LogIndex applied() const override { return applied_; }
  LogIndex collect(LogIndex durable, env::RecordBatch&) override { return durable; }
  void begin_restore(Generation) override {}
  Result<LogIndex> finish_restore() override { return applied_; }
  void adopt_restored() override {}
  void abandon_restore() override {}

  std::map<std::string, std::string> pairs_;
  LogIndex applied_;
};

std::unique_ptr<group::OfflineState> make_pairs_state(GroupId group, env::RecordStore& records) {
  return std::make_unique<PairsState>(group, records);
}

constexpr Service kPairsService{.name = "pairs",
                                .version_text = [](std::int64_t version) { return "v" + std::to_string(version); },
                                .make_state = make_pairs_state};

/// The entry with the log index N is written at second N.
class RestoreTest : public testing::Test {
 protected:
  Part snapshot(std::int64_t index, std::map<std::string, std::string> pairs, const std::string& timeline = "one",
                const std::string& service = "pairs") {
    pairs["@"] = std::to_string(index);
    PartWriter out(store_, {.backup = backup_id(index * 1000, 0),
                            .service = service,
                            .timeline = timeline,
                            .time_ms = index * 1000,
                            .position = {LogIndex(static_cast<std::uint64_t>(index))},
                            .version = index,
                            .is_continuous = true});
    for (const auto& [key, value] : pairs) {
      EXPECT_TRUE(out.add(key, value));
    }
    EXPECT_TRUE(out.flush() && write_manifest(store_, {out.part}));
    return out.part;
  }
  void log_after(const Part& part, const std::vector<std::string>& requests) {
    codec::Writer out;
    LogIndex index = part.position.index;
    std::int64_t time_ms = part.time_ms;
    for (const std::string& request : requests) {
      index = index.next();
      time_ms += 1000;
      const Buffer command = group::encode_command({.time = {time_ms}}, request);
      Entry{{index}, consensus::EntryKind::command, command.view()}.write(out);
    }
    store_.objects[Segment{part.position.index, index, time_ms}.name(part)] = out.take();
  }
  Catalog catalog() {
    Catalog all = *Catalog::read(store_);
    EXPECT_TRUE(all.list_logs(store_));
    return all;
  }

  /// The log indexes of the snapshots, or the error.
  static std::string indexes_in(const Result<Catalog>& selected) {
    const auto index_of = [](const Window& window) { return std::to_string(window.part.version); };
    return selected ? join(selected->windows, " ", index_of) : selected.error().text;
  }
  /// The result for the oldest backup.
  std::string verify_all() {
    const Catalog all = catalog();
    Verifier verifier(store_, all);
    Result<std::string> state;
    for (auto window = all.windows.rbegin(); window != all.windows.rend(); ++window) {
      state = verifier.verify(*window, kPairsService, records_);
    }
    return state ? *state : state.error().text;
  }
  /// "key:before>after@second " for each change from the oldest snapshot on.
  std::string changes(const std::string& prefix, bool has_later_state = true) {
    const Catalog all = catalog();
    Comparison comparison(store_, kPairsService, prefix, records_);
    const RestorePoint last = RestorePoint::end_of(all.windows.back());
    EXPECT_TRUE(comparison.load(all, RestorePoint::start_of(all.windows.front()),
                                has_later_state ? std::optional(last) : std::nullopt));
    std::string text;
    const auto add = [&text](const Change& change, const LastWrite& write) {
      const auto value_of = [](const MaybeItem& item) { return item ? *item->value : std::string(); };
      text += change.key + ":" + value_of(change.before) + ">" + value_of(change.after) + "@" +
              std::to_string(write.time_ms / 1000) + write.author + " ";
      return Status();
    };
    EXPECT_TRUE(comparison.for_each(add));
    return text;
  }

  MemoryStore store_;
  env::MemoryRecords memory_;
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecordStore records_{memory_, loop_, loop_, entropy_};
};

TEST_F(RestoreTest, BackupsAreSelectedByTimelineServiceAndId) {
  const Part first = snapshot(10, {});
  snapshot(20, {}, "two");
  snapshot(30, {}, "two", "other");
  EXPECT_EQ(indexes_in(select_backups(store_, {})), "10 20 30");
  EXPECT_EQ(indexes_in(select_backups(store_, {.timeline = "two"})), "20 30");
  EXPECT_EQ(indexes_in(select_backups(store_, {.services = {"pairs"}})), "10 20");
  EXPECT_EQ(indexes_in(select_backups(store_, {}, first.backup)), "10");
  EXPECT_EQ(indexes_in(select_backups(store_, {.repository = "dir", .services = {"other"}, .timeline = "one"})),
            "'dir' has no backup of other in the timeline one (see --timeline)");
}

TEST_F(RestoreTest, OfSeveralTimelinesOneMustBeNamed) {
  const Part first = snapshot(10, {});
  snapshot(20, {}, "two");
  EXPECT_TRUE(indexes_in(select_timeline(store_, catalog(), {})).contains("backups of several clusters"));
  EXPECT_EQ(indexes_in(select_timeline(store_, catalog(), {.timeline = "two"})), "20");
  EXPECT_EQ(indexes_in(select_timeline(store_, catalog(), {.target = {.backup = first.backup}})), "10");
}

TEST_F(RestoreTest, ADamagedManifestIsSkippedWithAWarning) {
  snapshot(10, {});
  const Part damaged = snapshot(20, {});
  store_.objects["manifests/" + damaged.backup] = "garbage";
  std::string warnings;
  const Selection wanted{.warn = [&warnings](const std::string& warning) { warnings += warning; }};
  EXPECT_EQ(indexes_in(select_timeline(store_, catalog(), wanted)), "10");
  EXPECT_TRUE(warnings.starts_with("the services in backup " + damaged.backup + " are not considered")) << warnings;
}

TEST_F(RestoreTest, AVersionThatTheLogDoesNotReachIsRefused) {
  log_after(snapshot(10, {}), {"a=1", "a=2"});
  const Catalog all = catalog();
  RestorePoint point = RestorePoint::end_of(all.windows.front());
  PastState past(store_, kPairsService, GroupId(1), records_);
  point.version = 11;
  EXPECT_TRUE(past.go_to(all, point));
  EXPECT_EQ(past.state->read("a")->value, "1");
  point.version = 15;
  const Status beyond = past.go_to(all, point);
  ASSERT_FALSE(beyond);
  EXPECT_EQ(beyond.error().text, "no backup has v15. The nearest restorable point is v12");
}

TEST_F(RestoreTest, ALogMustAgreeWithTheLaterSnapshotThatItPasses) {
  log_after(snapshot(10, {{"a", "1"}}), {"a=2", "b=3", "b=4"});
  const Part later = snapshot(12, {{"a", "2"}, {"b", "3"}});
  EXPECT_EQ(verify_all(), "v13; agrees with backup " + later.backup);
  snapshot(12, {{"a", "2"}, {"b", "wrong"}});
  EXPECT_EQ(verify_all(), "it differs from backup " + later.backup + " at log index 12; run `quorate replica compare`");
}

TEST_F(RestoreTest, AComparisonHasTheKeysThatDifferWithTheirLastWrite) {
  log_after(snapshot(10, {{"/a", "1"}, {"/b", "1"}, {"/same", "1"}, {"other", "1"}}),
            {"/a=2", "/b=", "/c=3", "/a=4", "/same=2", "/same=1", "other=2"});
  EXPECT_EQ(changes("/"), "/a:1>4@14ann /b:1>@12ann /c:>3@13ann ");
  EXPECT_EQ(changes("/a", /*has_later_state=*/false), "/a:1>@0 ");
}

TEST_F(RestoreTest, AfterAGapInTheLogOnlyLaterWritesAreKnown) {
  log_after(snapshot(10, {{"a", "1"}}), {"a=2"});
  log_after(snapshot(20, {{"a", "3"}}), {"b=4"});
  EXPECT_EQ(changes(""), "a:1>3@0 b:>4@21ann ");
}

}  // namespace
}  // namespace quorate::backup
