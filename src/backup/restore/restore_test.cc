// Selects, verifies and compares the backups of a small key-value service, and lists their changes.

#include <gtest/gtest.h>

#include "backup/log_replay.h"
#include "backup/memory_store_for_test.h"
#include "backup/restore/comparison.h"
#include "backup/restore/history.h"
#include "backup/restore/period.h"
#include "backup/restore/verifier.h"
#include "base/text.h"
#include "env/memory/record_store.h"
#include "group/state_machine/command.h"
#include "simulator/fakes/loop.h"

namespace quorate::backup {
namespace {

/// The command "k=v" sets a key, and "k=" deletes it. The version is the log index, which a snapshot has under "@".
/// A command's user is its origin's number.
class PairsState final : public group::OfflineState, private group::StateMachine {
 public:
  using OfflineState::OfflineState;

  group::StateMachine& machine() override { return *this; }
  std::int64_t version() const override { return static_cast<std::int64_t>(applied_.value()); }
  Result<std::string> author_of(ByteView command) const override {
    return "u" + std::to_string(group::decode_command(command)->header.request.number);
  }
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

/// It reports each write that is not a deletion as a change.
Status trace_pairs(group::OfflineState& state, EntryId id, const Buffer& command, const KeyScope& scope,
                   const ReportEvent& report) {
  return apply_observed(state, id, command, [&](ByteView key) {
    const std::string value = *state.read(std::string(key))->value;
    if (key.starts_with(scope.key)) {
      report({.kind = value.empty() ? KeyEvent::Kind::deleted : KeyEvent::Kind::changed,
              .key = std::string(key),
              .value = value});
    }
  });
}

constexpr Service kPairsService{.name = "pairs",
                                .version_text = [](std::int64_t version) { return "v" + std::to_string(version); },
                                .make_state = make_pairs_state};

/// The entry with the log index N is written by the user uN, at second N unless a test has rolled the log back.
class RestoreTest : public testing::Test {
 protected:
  Part snapshot(std::int64_t index, std::map<std::string, std::string> pairs, const std::string& timeline = "one",
                const std::string& service = "pairs") {
    pairs["@"] = std::to_string(index);
    const std::int64_t time_ms = (index + rolled_back_s_) * 1000;
    PartWriter out(store_, {.backup = backup_id(time_ms, 0),
                            .service = service,
                            .timeline = timeline,
                            .time_ms = time_ms,
                            .position = {LogIndex(static_cast<std::uint64_t>(index)), term_},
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
      const Buffer command = group::encode_command({.request = {.number = index.value()}, .time = {time_ms}}, request);
      Entry{{index, term_}, consensus::EntryKind::command, command.view()}.write(out);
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
  static Target at_second(std::int64_t second) { return {.time_ms = second * 1000}; }
  /// "key=value@second/user " for each event, and "gap:from-to " for each gap; or the error.
  std::string history(const Target& since, const Target& until = {}, const std::string& prefix = "") {
    std::string text;
    const auto add_event = [&text](const KeyEvent& event) {
      text += event.key + (event.kind == KeyEvent::Kind::existed ? ":" : "=") + event.value.value_or("") +
              (event.time_ms == 0 ? "" : "@" + std::to_string(event.time_ms / 1000)) +
              (event.user.empty() ? "" : "/" + event.user) + " ";
    };
    const auto add_gap = [&text](std::int64_t from_ms, std::int64_t to_ms) {
      text += "gap:" + std::to_string(from_ms / 1000) + "-" + std::to_string(to_ms / 1000) + " ";
    };
    const Catalog all = catalog();
    const Result<Period> period = find_period_within(store_, all, "pairs", since, until);
    if (!period) {
      return period.error().text;
    }
    env::MemoryRecords memory;
    env::MemoryRecordStore records(memory, loop_, loop_, entropy_);
    History changes(store_, all, records, {kPairsService, trace_pairs, {prefix}, add_event, add_gap});
    EXPECT_TRUE(changes.begin_at(period->first) && changes.report_existing());
    const Status advanced = changes.advance_to(period->last);
    return advanced ? text : text + advanced.error().text;
  }

  Term term_{1};
  std::int64_t rolled_back_s_ = 0;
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

TEST_F(RestoreTest, AComparisonHasTheKeysThatDiffer) {
  log_after(snapshot(10, {{"/a", "1"}, {"/ab", "1"}, {"/same", "1"}, {"other", "1"}}),
            {"/a=2", "/ab=", "/c=3", "/a=4", "/same=2", "/same=1", "other=2"});
  const Catalog all = catalog();
  PastState before(store_, kPairsService, GroupId(1), records_);
  PastState after(store_, kPairsService, GroupId(2), records_);
  ASSERT_TRUE(before.go_to(all, RestorePoint::start_of(all.windows.front())));
  ASSERT_TRUE(after.go_to(all, RestorePoint::end_of(all.windows.front())));
  const auto differences = [&before](group::OfflineState* later, const KeyScope& scope) {
    std::string text;
    const auto add = [&text](const Change& change) {
      const auto value_of = [](const MaybeItem& item) { return item ? *item->value : std::string(); };
      text += change.key + ":" + value_of(change.before) + ">" + value_of(change.after) + " ";
      return Status();
    };
    EXPECT_TRUE(compare_states(*before.state, later, scope, add));
    return text;
  };
  EXPECT_EQ(differences(after.state.get(), {"/"}), "/a:1>4 /ab:1> /c:>3 ");
  EXPECT_EQ(differences(after.state.get(), {.key = "/a", .is_exact = true}), "/a:1>4 ");
  EXPECT_EQ(differences(nullptr, {"/a"}), "/a:1> /ab:1> ");
}

TEST_F(RestoreTest, AHistoryHasEachChangeWithItsOwnUser) {
  log_after(snapshot(10, {{"/a", "1"}, {"other", "1"}}), {"/a=", "/a=1", "other=2", "/brief=2", "/brief="});
  EXPECT_EQ(history(at_second(10), {}, "/"), "/a:1@10 /a=@11/u11 /a=1@12/u12 /brief=2@14/u14 /brief=@15/u15 ");
  EXPECT_EQ(history(at_second(11), at_second(14), "/"), "/a=1@12/u12 /brief=2@14/u14 ");
}

TEST_F(RestoreTest, OverlappingLogsGiveEachChangeOnce) {
  log_after(snapshot(10, {}), {"a=1", "a=2", "a=3", "a=4"});
  const Part single = snapshot(11, {{"a", "1"}});
  log_after(snapshot(13, {{"a", "3"}}), {"a=4", "a=5", "a=6", "a=7"});
  const Part newest = snapshot(16, {{"a", "6"}});
  log_after(newest, {"a=7", "a=8"});
  EXPECT_EQ(history(at_second(10)),
            "a=1@11/u11 a=2@12/u12 a=3@13/u13 a=4@14/u14 a=5@15/u15 a=6@16/u16 a=7@17/u17 a=8@18/u18 ");
  EXPECT_EQ(history({.backup = single.backup}, {.backup = newest.backup}),
            "a:1@11 a=2@12/u12 a=3@13/u13 a=4@14/u14 a=5@15/u15 a=6@16/u16 ");
  EXPECT_EQ(history(at_second(10), {.backup = single.backup}), "a=1@11/u11 ");
}

TEST_F(RestoreTest, AChangeInAGapHasNoTimeAndNoUser) {
  log_after(snapshot(10, {{"a", "1"}, {"gone", "1"}}), {"a=2"});
  snapshot(20, {{"a", "3"}});
  log_after(snapshot(30, {{"a", "3"}, {"b", "4"}}), {"b=5"});
  EXPECT_EQ(history(at_second(10)), "a:1@10 gone:1@10 a=2@11/u11 gap:11-20 a=3 gone= gap:20-30 b=4 b=5@31/u31 ");
}

TEST_F(RestoreTest, TheLogsBeforeAndAfterARollbackAreNotMixed) {
  log_after(snapshot(10, {}), {"a=1", "a=2", "a=3"});
  term_ = Term(2);
  rolled_back_s_ = 100;
  log_after(snapshot(12, {{"a", "1"}}), {"b=4", "b=5"});
  EXPECT_EQ(history(at_second(10)), "a=1@11/u11 a=2@12/u12 a=3@13/u13 gap:13-112 a=1 b=4@113/u13 b=5@114/u14 ");
}

TEST_F(RestoreTest, AHistoryIsLimitedToTheTimesThatTheBackupsHave) {
  log_after(snapshot(10, {}), {"a=1"});
  log_after(snapshot(20, {{"a", "2"}}), {"a=3"});
  EXPECT_EQ(history(at_second(1), at_second(15)), "a=1@11/u11 ");
  EXPECT_EQ(history(at_second(15), at_second(99)), "a:2@20 a=3@21/u21 ");
  EXPECT_EQ(history(at_second(14), at_second(15)),
            "no backup has pairs between 1970-01-01T00:00:11.000Z and 1970-01-01T00:00:20.000Z");
  EXPECT_EQ(history(at_second(15), at_second(14)), "--until is before --since");
  EXPECT_TRUE(history(at_second(99)).starts_with("no backup has pairs at 1970-01-01T00:01:39.000Z"));
  EXPECT_FALSE(find_period(store_, catalog(), "pairs", at_second(1), {}));
  EXPECT_TRUE(find_period(store_, catalog(), "pairs", at_second(10), {}));
}

TEST_F(RestoreTest, ADamagedLogEndsAHistoryWithAnError) {
  const Part part = snapshot(10, {});
  log_after(part, {"a=1"});
  const std::string name = Segment{LogIndex(11), LogIndex(12), 12'000}.name(part);
  store_.objects[name] = "garbage";
  EXPECT_TRUE(history({.backup = part.backup}).starts_with("a=1@11/u11 " + name + " lacks the entry 12"));
}

}  // namespace
}  // namespace quorate::backup
