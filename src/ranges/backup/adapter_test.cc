#include "ranges/backup/adapter.h"

#include <gtest/gtest.h>

#include "backup/memory_store_for_test.h"
#include "env/memory/record_store.h"
#include "ranges/store/record_format.h"
#include "simulator/fakes/loop.h"

namespace quorate::ranges {
namespace {

class KeySpaceBackupTest : public testing::Test {
 protected:
  using Values = std::map<std::string, std::string>;

  static Status give_range(BackupSink& sink, ByteView start, const Values& values) {
    std::vector<Pair> pairs;
    for (const auto& [key, value] : values) {
      pairs.push_back({Buffer::copy_of(key), Buffer::copy_of(value)});
    }
    QUORATE_TRY(sink.begin_range(start, false));
    return sink.add(pairs);
  }
  backup::Part save(const std::function<Status(BackupSink&)>& read, const backup::Part* parent = nullptr) {
    time_ms_ += 1000;
    const backup::Part empty{.backup = backup::backup_id(time_ms_, 0),
                             .service = std::string(backup_service(KeySpaceKind::raw).name),
                             .time_ms = time_ms_};
    const backup::Part part = *save_key_space(read, store_, empty, parent);
    EXPECT_TRUE(backup::write_manifest(store_, {part}));
    return part;
  }
  backup::Part save_values(const Values& values, const backup::Part* parent = nullptr) {
    return save([&values](BackupSink& sink) { return give_range(sink, "", values); }, parent);
  }
  /// "key=value " for each record of the part.
  std::string saved_in(const backup::Part& part) {
    std::string text;
    for (backup::PartReader in(store_, part); in.next() && in.has_record;) {
      const std::optional<records::Value> value = records::decode_value(in.value);
      text += std::string(in.key) + "=" + std::string(value ? value->bytes : "deleted") + " ";
    }
    return text;
  }
  /// The values that begin with "v", in the order of their keys.
  std::string restored_from(const backup::Part& part, ByteView prefix = {}) {
    env::MemoryRecords memory;
    env::MemoryRecordStore engine(memory, loop_, loop_, entropy_);
    const auto groups = restore_key_space(store_, part, prefix, {NodeId(1)}, NodeId(1), engine);
    if (!groups) {
      return groups.error().text;
    }
    std::string text;
    for (const auto cursor = engine.scan("", "\xff"); cursor->valid(); cursor->next()) {
      const std::optional<records::Value> value = records::decode_value(cursor->value());
      text += value && value->bytes.starts_with("v") ? std::string(value->bytes) + " " : "";
    }
    return text;
  }

  backup::MemoryStore store_;
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  std::int64_t time_ms_ = 0;
};

TEST_F(KeySpaceBackupTest, AnIncrementalBackupHasOnlyTheChangesAndRestoresEverything) {
  const backup::Part full = save_values({{"a", "v1"}, {"b", "v2"}, {"c", "v3"}, {"e", "v4"}});
  const backup::Part changes = save_values({{"b", "v2"}, {"c", "v5"}, {"d", "v6"}}, &full);
  EXPECT_EQ(changes.parent, full.backup);
  EXPECT_EQ(saved_in(changes), "a=deleted c=v5 d=v6 e=deleted ");
  EXPECT_EQ(restored_from(full), "v1 v2 v3 v4 ");
  EXPECT_EQ(restored_from(changes), "v2 v5 v6 ");
  EXPECT_EQ(restored_from(changes, "c"), "v5 ");
}

TEST_F(KeySpaceBackupTest, ARangeThatIsReadAgainIsSavedOnce) {
  const backup::Part part = save([](BackupSink& sink) -> Status {
    QUORATE_TRY(give_range(sink, "", {{"a", "v1"}}));
    sink.end_range();
    QUORATE_TRY(give_range(sink, "m", {{"m", "v2"}, {"n", "v3"}}));
    QUORATE_TRY(sink.drop_open_range());
    return give_range(sink, "m", {{"m", "v4"}});
  });
  EXPECT_EQ(saved_in(part), "a=v1 m=v4 ");
  EXPECT_EQ(part.splits.size(), 2U);
}

TEST_F(KeySpaceBackupTest, ARawKeySpaceWithATimestampIsRefused) {
  backup::Part part = save_values({{"a", "v1"}});
  part.version = 7;
  EXPECT_TRUE(restored_from(part).ends_with("cannot have the timestamp 7"));
}

}  // namespace
}  // namespace quorate::ranges
