// Imports arbitrary bytes as an etcd database (which is also the backup format), and as an etcd WAL file.
//
// Input: a selector byte; then a whole database, or the buckets and items of one, or the records of a log. The
// target computes the log's checksums, which a mutation cannot guess.

#include "codec/crc32c.h"
#include "codec/field_writer.h"
#include "codec/writer.h"
#include "etcd/files/backup/etcd_wal.h"
#include "etcd/files/backup/importer.h"
#include "etcd/files/backup/wal_commands.h"
#include "etcd/files/bbolt/writer.h"
#include "etcd/store/store_world_for_test.h"
#include "target.h"

namespace quorate::fuzz::etcd_files {

enum Mode : unsigned { database, items, log, modes };

class Database final : public etcd::bbolt::Source {
 public:
  explicit Database(ByteView bytes) : bytes_(bytes) {}
  [[nodiscard]] std::uint64_t size_bytes() const override { return bytes_.size(); }
  Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    QUORATE_ASSERT(offset <= bytes_.size() && size <= bytes_.size() - offset, "a read is inside the file");
    return text(bytes_.substr(offset, size));
  }

 private:
  ByteView bytes_;
};

struct Records final : group::RecordSink {
  Status put(Buffer key, Buffer value) override {
    batch.put(std::move(key), std::move(value));
    return {};
  }
  env::RecordBatch batch;
};

void import_database(ByteView bytes) {
  Database source(bytes);
  Records records;
  etcd::backup::Importer importer({GroupId(3), group::kFirstGeneration}, LogIndex(1), &records);
  Result<etcd::bbolt::Reader> reader = etcd::bbolt::Reader::open(source);
  if (reader && reader->walk(importer) && importer.finish()) {
    etcd::store::test::World world;
    (void)world.records.write(std::move(records.batch));
    world.start();  // a member must start from whatever the import accepts
    world.range({.key = "a", .range_end = "z"});
  }
}

/// Each item is three parts: bucket, key and value.
std::string database_of(const std::vector<Buffer>& parts) {
  std::map<ByteView, std::map<ByteView, ByteView>> buckets;
  for (std::size_t at = 0; at + 2 < parts.size(); at += 3) {
    buckets[parts[at].view()][parts[at + 1].view()] = parts[at + 2].view();
  }
  const auto write = [&buckets](etcd::bbolt::Writer& writer) {
    for (const auto& [name, bucket] : buckets) {
      writer.begin_bucket(name);
      for (const auto& [key, value] : bucket) {
        writer.add(key, value);
      }
      writer.end_bucket();
    }
    return writer.finish();
  };
  etcd::bbolt::Writer counter;
  etcd::bbolt::Writer writer(write(counter));
  write(writer);
  return writer.take();
}

/// Each record is a one-byte type followed by its data.
std::string log_of(const std::vector<Buffer>& records) {
  codec::Writer file;
  std::uint32_t checksum = 0;
  for (const Buffer& part : records) {
    const ByteView data = part.view().substr(1);
    checksum = codec::crc32c(data, checksum);
    const std::string record =
        codec::FieldWriter().number(1, tag_of(part.view())).number(2, checksum).bytes(3, data).take();
    file.u64(record.size());
    file.bytes(record);
  }
  return file.take();
}

void import_log(ByteView file) {
  etcd::backup::EtcdWal etcd_log(0);
  if (!etcd_log.add_file(file, /*is_last=*/true)) {
    return;
  }
  (void)etcd_log.members(file);
  etcd::backup::EtcdCommands commands({}, [](const std::string& password, ByteView /*salt*/) { return password; });
  for (const etcd::backup::EtcdEntry& entry : etcd_log.entries()) {
    (void)commands.convert(entry);
  }
}

void run(ByteView input) {
  const ByteView content = input.substr(1);
  switch (tag_of(input) % modes) {
    case database:
      import_database(content);
      import_log(content);
      break;
    case items: import_database(database_of(split(content))); break;
    default: import_log(log_of(split(content)));
  }
}

Seeds seeds() {
  const auto revision = [](char main) { return std::string(7, '\0') + main + '_' + std::string(8, '\0'); };
  const auto key_value = [](std::uint64_t at) {
    return codec::FieldWriter().bytes(1, "a").number(2, 2).number(3, at).number(4, at - 1).number(6, 7).take();
  };
  const std::string lease = std::string(7, '\0') + '\7';
  const std::string some = join({"key", revision(2), key_value(2), "key", revision(3), key_value(3), "lease", lease,
                                 codec::FieldWriter().number(1, 7).number(2, 60).take(), "meta", "finishedCompactRev",
                                 revision(2), "authUsers", "root", codec::FieldWriter().bytes(1, "root").take()});
  const std::string put = codec::FieldWriter().bytes(4, codec::FieldWriter().bytes(1, "a").take()).take();
  const std::string entry = codec::FieldWriter().number(2, 1).number(3, 1).bytes(4, put).take();
  return {tagged(database, database_of(split(some))), tagged(items, some), tagged(log, tagged(2, entry)),
          tagged(items, join({"key", revision(1), key_value(2)}))};
}

const Target kTarget("etcd_files", seeds, run);

}  // namespace quorate::fuzz::etcd_files
