// Records written to a snapshot file and read back are equal. A file with an incomplete state is rejected.

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "etcd/files/backup/buckets.h"
#include "etcd/files/backup/exporter.h"
#include "etcd/files/backup/file_cursor.h"
#include "etcd/files/backup/importer.h"
#include "etcd/files/bbolt/reader.h"

namespace quorate::etcd::backup {
namespace {

using Records = std::map<std::string, std::string>;  // keys with group and generation

constexpr group::RecordSpace kSpace{GroupId(3), Generation(2)};
constexpr LogIndex kApplied{77};

struct Change {
  std::string key;
  std::string value;
  bool tombstone = false;
};

std::string text(const Buffer& buffer) { return std::string(buffer.view()); }

/// The records of a history: each element has the changes of one command, from revision 2 on.
Records records_of(const std::vector<std::vector<Change>>& history, std::int64_t compact_revision = -1) {
  const store::RecordKeys keys(kSpace);
  Records records;
  std::int64_t main = 1;
  for (const std::vector<Change>& command : history) {
    ++main;
    for (std::size_t sub = 0; sub < command.size(); ++sub) {
      const Change& change = command[sub];
      wire::KeyValue kv{.key = change.key};
      if (!change.tombstone) {
        kv = {.key = change.key, .create_revision = main, .mod_revision = main, .version = 1, .value = change.value};
      }
      store::NewRecord record =
          store::NewRecord::make(keys.revision({main, static_cast<std::int64_t>(sub)}), kv, change.tombstone);
      if (sub + 1 == command.size()) {
        record.mark_last();
      }
      const ByteView block = record.buffer().view();
      records.emplace(block.substr(0, store::kRevisionKeyBytes), block.substr(store::kRevisionKeyBytes));
    }
  }
  records.emplace(text(keys.meta()), text(store::encode_meta({kApplied, main, compact_revision})));
  return records;
}

void add_leases(Records& records) {
  const store::RecordKeys keys(kSpace);
  for (const std::int64_t id : {1LL, 300LL, 0x7123'4567'89AB'CDEFLL}) {
    records.emplace(text(keys.lease(id)), text(store::encode_lease(id % 1000 + 2)));
  }
}

class MapCursor final : public env::RecordCursor {
 public:
  explicit MapCursor(const Records& records, Status at_end = {})
      : at_(records.begin()), end_(records.end()), at_end_(std::move(at_end)) {}
  bool valid() const override { return at_ != end_; }
  ByteView key() const override { return at_->first; }
  ByteView value() const override { return at_->second; }
  void next() override { ++at_; }
  Status status() const override { return at_ == end_ ? at_end_ : Status(); }

 private:
  Records::const_iterator at_;
  Records::const_iterator end_;
  Status at_end_;
};

class StringSource final : public bbolt::Source {
 public:
  explicit StringSource(ByteView bytes) : bytes_(bytes) {}
  std::uint64_t size_bytes() const override { return bytes_.size(); }
  Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    return std::string(bytes_.substr(offset, size));
  }

 private:
  ByteView bytes_;
};

class Sink final : public group::RecordSink {
 public:
  Status put(Buffer key, Buffer value) override {
    EXPECT_TRUE(records.emplace(text(key), text(value)).second);
    return {};
  }
  Records records;
};

store::RecordsSize revisions_in(const Records& records) {
  store::RecordsSize size;
  for (const auto& [key, value] : records) {
    if (key[group::kSpaceBytes] == static_cast<char>(store::RecordKind::revision)) {
      size += {.records = 1, .bytes = key.size() + value.size()};
    }
  }
  return size;
}

std::string file_of(const Records& records, std::optional<store::RecordsSize> max_revisions = std::nullopt) {
  FileCursor cursor(std::make_shared<MapCursor>(records), std::make_shared<MapCursor>(records), max_revisions);
  std::string file;
  for (; cursor.valid(); cursor.next()) {
    EXPECT_LE(cursor.value().size(), FileCursor::kChunkBytes);
    file += cursor.value();
  }
  EXPECT_TRUE(cursor.status());
  EXPECT_EQ(file.size(), cursor.database_bytes() + codec::kSha256Bytes);
  return file;
}

Result<ImportStats> import(ByteView database, Sink& sink) {
  StringSource source(database);
  Result<bbolt::Reader> reader = bbolt::Reader::open(source);
  QUORATE_TRY(reader);
  Importer importer(kSpace, kApplied, &sink);
  QUORATE_TRY(reader->walk(importer));
  return importer.finish();
}

/// Imports a database with these items in the bucket `key`, and `others` in the other buckets.
Result<ImportStats> import_items(const std::map<std::string, std::string>& revisions,
                                 const std::map<std::string, std::map<std::string, std::string>>& others = {}) {
  std::string bytes;
  bbolt::Totals totals;
  for (int run = 0; run < 2; ++run) {
    bbolt::Writer writer(totals);
    const auto add = [&writer](std::string_view bucket, const std::map<std::string, std::string>& items) {
      writer.begin_bucket(bucket);
      for (const auto& [key, value] : items) {
        writer.add(key, value);
      }
      writer.end_bucket();
    };
    add(kKeyBucket, revisions);
    for (const auto& [bucket, items] : others) {
      add(bucket, items);
    }
    totals = writer.finish();
    bytes = writer.take();
  }
  Sink sink;
  return import(bytes, sink);
}

std::string revision_key(std::int64_t main, std::int64_t sub = 0) {
  return std::string(store::EtcdRevisionKey({main, sub}, false).view());
}

std::string put_of_k() {
  std::string bytes(wire::key_value_size({.key = "k", .version = 1}), '\0');
  wire::write_key_value(bytes.data(), {.key = "k", .version = 1});
  return bytes;
}

std::vector<std::vector<Change>> history_of(int commands, std::size_t value_bytes) {
  std::vector<std::vector<Change>> history;
  for (int i = 0; i < commands; ++i) {
    std::vector<Change>& command = history.emplace_back();
    for (int sub = 0; sub <= i % 3; ++sub) {
      command.push_back({.key = "key" + std::to_string(i % 50) + "/" + std::to_string(sub),
                         .value = std::string(value_bytes, static_cast<char>('a' + i % 26)),
                         .tombstone = i % 7 == 6});
    }
  }
  return history;
}

TEST(Backup, ReturnsTheSameRecords) {
  for (const int commands : {0, 1, 5, 4000}) {
    Records records = records_of(history_of(commands, 100));
    add_leases(records);
    const std::string file = file_of(records);
    EXPECT_EQ(file.size() % 512, codec::kSha256Bytes);  // etcd recognises a file with a checksum by this size
    Sink sink;
    const Result<ImportStats> stats = import(ByteView(file).substr(0, file.size() - codec::kSha256Bytes), sink);
    ASSERT_TRUE(stats) << stats.error().text;
    EXPECT_EQ(sink.records, records);
    EXPECT_EQ(stats->revision, 1 + commands);
    EXPECT_EQ(stats->leases, 3U);
  }
}

TEST(Backup, WithABoundHasTheSameRecordsAndIsHardlyLarger) {
  for (const std::size_t value_bytes : {0U, 100U, 1300U, 2100U, 4100U, 9000U}) {
    for (const int commands : {0, 1, 700}) {
      Records records = records_of(history_of(commands, value_bytes));
      add_leases(records);
      const std::string file = file_of(records, revisions_in(records));
      Sink sink;
      ASSERT_TRUE(import(ByteView(file).substr(0, file.size() - codec::kSha256Bytes), sink));
      EXPECT_EQ(sink.records, records);
      EXPECT_LE(file.size(), file_of(records).size() * 107 / 100 + 4 * bbolt::kPageBytes) << value_bytes;
    }
  }
}

TEST(Backup, WithABoundReadsNoRevisionBeforeItsFirstBytes) {
  const Records records = records_of(history_of(10, 1'500'000));
  const auto measured = std::make_shared<MapCursor>(records);
  FileCursor cursor(measured, std::make_shared<MapCursor>(records), revisions_in(records));
  cursor.next();
  cursor.next();
  EXPECT_FALSE(cursor.value().empty());
  EXPECT_EQ(measured->key(), std::next(records.begin())->first);
}

TEST(Backup, FailsIfTheRecordsExceedTheBound) {
  const Records records = records_of(history_of(100, 1000));
  FileCursor cursor(std::make_shared<MapCursor>(records), std::make_shared<MapCursor>(records),
                    store::RecordsSize{.records = 1, .bytes = 1000});
  while (cursor.valid()) {
    cursor.next();
  }
  EXPECT_FALSE(cursor.status());
}

TEST(Backup, EndsWithTheChecksum) {
  const std::string file = file_of(records_of(history_of(1000, 300)));
  codec::Sha256 sum;
  sum.add(ByteView(file).substr(0, file.size() - codec::kSha256Bytes));
  EXPECT_EQ(file.substr(file.size() - codec::kSha256Bytes), sum.finish());
}

TEST(Backup, CarriesValuesLargerThanAPieceAndTheCompactedRevision) {
  const Records records = records_of(history_of(10, 1'500'000), 4);
  const std::string file = file_of(records);
  Sink sink;
  const Result<ImportStats> stats = import(ByteView(file).substr(0, file.size() - codec::kSha256Bytes), sink);
  ASSERT_TRUE(stats) << stats.error().text;
  EXPECT_EQ(sink.records, records);
  EXPECT_EQ(stats->compact_revision, 4);
}

TEST(Backup, LeavesOutAlarmsAndMembers) {
  const store::RecordKeys keys(kSpace);
  const Records plain = records_of(history_of(3, 10));
  Records records = plain;
  records.emplace(text(keys.alarm(0xFEDC'BA98'7654'3210, 1)), "\x01");
  records.emplace(text(keys.alarm(5, 2)), "\x01");
  records.emplace(text(keys.member(NodeId(5))), "a member");
  const std::string file = file_of(records);
  Sink sink;
  const Result<ImportStats> stats = import(ByteView(file).substr(0, file.size() - codec::kSha256Bytes), sink);
  ASSERT_TRUE(stats) << stats.error().text;
  EXPECT_EQ(stats->alarms, (Alarms{{1, 0xFEDC'BA98'7654'3210}, {2, 5}}));
  EXPECT_EQ(sink.records, plain);
}

/// The engine gets the records of a large revision in parts. The meta record shows which revisions are complete.
TEST(Backup, LeavesOutAnIncompleteRevision) {
  const Records complete = records_of(history_of(3, 10));
  Records records = records_of(history_of(4, 10));
  const std::string meta = text(store::RecordKeys(kSpace).meta());
  records[meta] = complete.at(meta);
  const std::string file = file_of(records);
  Sink sink;
  const Result<ImportStats> stats = import(ByteView(file).substr(0, file.size() - codec::kSha256Bytes), sink);
  ASSERT_TRUE(stats) << stats.error().text;
  EXPECT_EQ(sink.records, complete);
}

TEST(Backup, ReportsDamagedRecordsAndEnds) {
  const Records records = records_of(history_of(2000, 300));
  const Status damage = fail(ErrorCode::corrupt, "a block is damaged");
  for (const bool in_first_walk : {true, false}) {
    FileCursor cursor(std::make_shared<MapCursor>(records, in_first_walk ? damage : Status()),
                      std::make_shared<MapCursor>(records, in_first_walk ? Status() : damage));
    std::size_t bytes = 0;
    for (; cursor.valid(); cursor.next()) {
      bytes += cursor.value().size();
    }
    ASSERT_FALSE(cursor.status());
    EXPECT_EQ(cursor.status().error().text, "a block is damaged");
    EXPECT_TRUE(in_first_walk ? bytes == 0 : bytes < cursor.database_bytes());
  }
}

TEST(Backup, MeasuresInSteps) {
  const Records records = records_of(history_of(10, 1'500'000));
  FileCursor cursor(std::make_shared<MapCursor>(records), std::make_shared<MapCursor>(records));
  const Result<env::RecordPage> page = env::read_page(cursor, 1);
  ASSERT_TRUE(page);
  EXPECT_EQ(page->sizes.size(), 1U);
  EXPECT_EQ(cursor.database_bytes(), 0U);
}

TEST(Backup, RefusesAStateThatLacksARevision) {
  const std::string value = put_of_k();
  EXPECT_TRUE(import_items({{revision_key(2), value}, {revision_key(3), value}}));
  EXPECT_FALSE(import_items({{revision_key(2), value}, {revision_key(4), value}}));
  EXPECT_FALSE(import_items({{revision_key(3), value}}));
  EXPECT_FALSE(import_items({{revision_key(2, 1), value}}));
  EXPECT_FALSE(import_items({{revision_key(2), value}, {revision_key(2, 2), value}}));
  const Result<ImportStats> gap = import_items({{revision_key(2), value}, {revision_key(9), value}});
  ASSERT_FALSE(gap);
  EXPECT_EQ(gap.error().text, "revision 8 is missing or incomplete; the compacted revision is -1");
}

TEST(Backup, AcceptsThatCompactedRevisionsAreMissing) {
  const std::string value = put_of_k();
  const std::map<std::string, std::string> revisions = {{revision_key(5), value}, {revision_key(9), value}};
  for (const std::string_view name : {kScheduledCompaction, kFinishedCompaction}) {
    EXPECT_TRUE(import_items(revisions, {{"meta", {{std::string(name), revision_key(8)}}}}));
    EXPECT_FALSE(import_items(revisions, {{"meta", {{std::string(name), revision_key(7)}}}}));
  }
  const Result<ImportStats> nothing_left = import_items({}, {{"meta", {{"finishedCompactRev", revision_key(8)}}}});
  ASSERT_TRUE(nothing_left) << nothing_left.error().text;
  EXPECT_EQ(nothing_left->revision, 8);
}

/// As `etcdutl snapshot restore --bump-revision` leaves the database, and as it is after a further write.
TEST(Backup, AcceptsARaisedRevisionWithoutAKey) {
  const std::string value = put_of_k();
  const std::map<std::string, std::map<std::string, std::string>> compacted = {
      {"meta", {{std::string(kScheduledCompaction), revision_key(100)}}}};
  std::map<std::string, std::string> revisions = {{revision_key(2), value}, {revision_key(100), ""}};
  const Result<ImportStats> raised = import_items(revisions, compacted);
  ASSERT_TRUE(raised) << raised.error().text;
  EXPECT_EQ(raised->revision, 100);
  EXPECT_EQ(raised->revisions, 1U);
  revisions[revision_key(101)] = value;
  const Result<ImportStats> written = import_items(revisions, compacted);
  ASSERT_TRUE(written) << written.error().text;
  EXPECT_EQ(written->revision, 101);
  EXPECT_FALSE(import_items(revisions)) << "it must be compacted";
}

TEST(Backup, RefusesUnreadableItems) {
  const std::string value = put_of_k();
  EXPECT_FALSE(import_items({{"short", value}}));
  EXPECT_FALSE(import_items({{revision_key(1), value}}));
  EXPECT_FALSE(import_items({{revision_key(2), value}, {revision_key(2) + "t", value}}));
  EXPECT_FALSE(import_items({{revision_key(2), "no message"}}));
  EXPECT_FALSE(import_items({{revision_key(2), ""}}));
  EXPECT_FALSE(import_items({}, {{"lease", {{"12345678", "no message"}}}}));
  EXPECT_FALSE(import_items({}, {{"lease", {{"1", "\x08\x01"}}}}));
  EXPECT_FALSE(import_items({}, {{"meta", {{"finishedCompactRev", "8"}}}}));
}

TEST(Backup, ReportsThatAuthenticationIsOn) {
  const Result<ImportStats> on = import_items({}, {{"auth", {{"authEnabled", "\x01"}}}});
  const Result<ImportStats> off = import_items({}, {{"auth", {{"authEnabled", std::string(1, '\0')}}}});
  ASSERT_TRUE(on && off);
  EXPECT_TRUE(on->auth_enabled);
  EXPECT_FALSE(off->auth_enabled);
}

}  // namespace
}  // namespace quorate::etcd::backup
