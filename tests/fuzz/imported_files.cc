// Reads forged files from a real disk: the data directories of etcd and ZooKeeper, the state in a seed of
// `quorate migrate etcd`, and a backup of the library.
//
// Input: parts, each with a tag that selects a file. The target adds the checksums, which a mutation cannot guess.

#include <filesystem>
#include <fstream>
#include <map>

#include <snappy.h>

#include "base/text.h"
#include "codec/crc32c.h"
#include "codec/field_writer.h"
#include "env/memory/record_store.h"
#include "etcd/files/bbolt/writer.h"
#include "etcd/files/etcd_data_directory.h"
#include "etcd/follow/state_file.h"
#include "library/state/backup.h"
#include "library/state/block_file.h"
#include "library/state/group_number.h"
#include "library/state/metadata.h"
#include "library/state/real_files.h"
#include "simulator/fakes/files.h"
#include "target.h"
#include "zookeeper/files/format/checksums.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/files/zookeeper_data_directory.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::fuzz::imported_files {

using zookeeper::files::adler32;
using zookeeper::tree::JuteWriter;
using zookeeper::tree::Operation;

enum PartKind : unsigned {
  etcd_record,     ///< a type, and data
  etcd_snapshot,   ///< the .snap file
  tree_snapshot,   ///< up to its first checksum
  tree_gzip,       ///< a whole file
  tree_snappy,     ///< likewise
  transaction,     ///< one of the log
  log_end,         ///< bytes after the transactions
  epoch,           ///< currentEpoch
  library_record,  ///< KEY=VALUE
  follower_state,
  tags
};
using Parts = std::map<PartKind, std::vector<ByteView>>;

void write_to(const std::filesystem::path& path, ByteView bytes) {
  std::filesystem::create_directories(path.parent_path());
  std::ofstream(path) << bytes;
}

void write_last(const std::filesystem::path& path, const std::vector<ByteView>& versions) {
  if (!versions.empty()) {
    write_to(path, versions.back());
  }
}

/// The target etcd_files forges the database.
std::string empty_database() {
  etcd::bbolt::Writer counter;
  etcd::bbolt::Writer writer(counter.finish());
  (void)writer.finish();
  return writer.take();
}

void import_etcd(const std::string& folder, Parts& parts) {
  codec::Writer log;
  std::uint32_t checksum = 0;
  for (const ByteView part : parts[etcd_record]) {
    checksum = codec::crc32c(part.substr(1), checksum);
    const std::string record =
        codec::FieldWriter().number(1, tag_of(part)).number(2, checksum).bytes(3, part.substr(1)).take();
    log.u64(record.size());
    log.bytes(record);
  }
  const std::string member = folder + "/member";
  write_to(member + "/wal/0000000000000000-0000000000000000.wal", log.view());
  write_to(member + "/snap/db", empty_database());
  write_last(member + "/snap/0000000000000001-0000000000000001.snap", parts[etcd_snapshot]);
  check_printable(etcd::read_etcd_restore(member, member + "/wal"));
  check_printable(etcd::read_etcd_membership(member, member + "/wal"));
  const Result<etcd::EtcdDirectory> directory = etcd::read_etcd_directory(folder, "");
  check_printable(directory);
  if (directory) {
    check_printable(etcd::check_majority({*directory}));
  }
}

std::string sealed(ByteView snapshot) {
  JuteWriter out;
  out.encoded(snapshot);
  out.int64(adler32(snapshot));
  out.string("/");
  return out.take();
}

/// A server must start from whatever the import accepts, and must be able to end its sessions.
void start_from(zookeeper::files::ServerState& state) {
  state.add_missing_sessions();
  zookeeper::tree::test::World world;
  env::RecordBatch batch;
  (void)write_records(state, {GroupId(1), world.generation}, LogIndex(1), [&](Buffer key, Buffer value) {
    batch.put(std::move(key), std::move(value));
    return Status();
  });
  (void)world.records.write(std::move(batch));
  world.log.push_back({});
  world.restart();
  for (const auto& [session, timeout_ms] : state.sessions) {
    world.apply(zookeeper::tree::CommandKind::expire, encode(zookeeper::tree::ExpireCommand{session}));
  }
}

void import_zookeeper(const std::string& folder, Parts& parts) {
  write_last(folder + "/snapshot.1.gz", parts[tree_gzip]);
  write_last(folder + "/snapshot.2.snappy", parts[tree_snappy]);
  write_last(folder + "/currentEpoch", parts[epoch]);
  if (!parts[tree_snapshot].empty()) {
    write_to(folder + "/snapshot.3", sealed(parts[tree_snapshot].back()));
  }
  JuteWriter log;
  log.encoded("ZKLG");
  log.int32(/*version=*/2);
  log.int64(0);
  for (const ByteView payload : parts[transaction]) {
    log.int64(adler32(payload));
    log.buffer(payload);
    log.encoded("B");
  }
  log.encoded(quorate::join(parts[log_end], ""));
  write_to(folder + "/log.1", log.view());
  Result<zookeeper::ZookeeperDirectory> directory = zookeeper::read_zookeeper_directory(folder, "");
  check_printable(directory);
  if (directory && directory->state->check_sessions()) {
    start_from(*directory->state);
    std::vector<zookeeper::ZookeeperDirectory> all;
    all.push_back(std::move(*directory));
    check_printable(zookeeper::check_majority(all));
  }
}

void restore_library(const std::string& folder, const std::vector<ByteView>& records) {
  const library::FileConfig config{.state_machine_root = folder + "/root", .syncs_real_files = false};
  const std::atomic<bool> is_cancelled = false;
  library::BlockWriter out(library::open_real_file(folder + "/backup", env::OpenMode::create_new, config).value(), 64,
                           is_cancelled);
  out.write("quorate group backup 1\n");
  for (const ByteView record : records) {
    const ByteView key = record.substr(0, record.find('='));
    const ByteView value = record.substr(std::min(key.size() + 1, record.size()));
    codec::Writer sizes;
    sizes.u32(static_cast<std::uint32_t>(key.size()));
    sizes.u32(static_cast<std::uint32_t>(value.size()));
    out.write(sizes.take() + text(key) + text(value));
  }
  (void)out.finish();
  fakes::TestDisk disk;
  fakes::TestFiles files(disk);
  fakes::TestLoop loop;
  fakes::TestEntropy entropy(1);
  env::MemoryRecords memory;
  env::MemoryRecordStore store(memory, loop, loop, entropy);
  check_printable(library::restore_group(library::group_of(1), folder + "/backup", config, files, store));
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder)) {
    const std::string path = entry.path().lexically_relative(folder);
    const std::string_view inside = "root/group-1/machine-1/";
    QUORATE_ASSERT(path == "backup" || inside.starts_with(path + "/") || path.starts_with(inside), "files stay inside");
  }
}

void read_follower_state(ByteView message) {
  fakes::TestDisk disk;
  fakes::TestFiles files(disk);
  (void)etcd::follow::save_state(files, {});
  codec::Writer file;
  file.u32(codec::crc32c(message));
  file.bytes(message);
  const std::string name = files.list("").value().front();
  (void)files.remove(name);
  (void)files.open(name, env::OpenMode::create_new).value()->write(0, file.view());
  check_printable(etcd::follow::load_state(files));
}

void run(ByteView input) {
  const std::vector<Buffer> all = split(input);
  Parts parts;
  for (const Buffer& part : all) {
    if (part.size() > 1) {
      parts[static_cast<PartKind>(tag_of(part.view()) % tags)].push_back(part.view().substr(1));
    }
  }
  const PartKind first = parts.empty() ? tags : parts.begin()->first;
  if (first <= etcd_snapshot) {
    import_etcd(empty_directory(), parts);
  } else if (first <= epoch) {
    import_zookeeper(empty_directory(), parts);
  } else if (first == library_record) {
    restore_library(empty_directory(), parts[library_record]);
  } else if (first == follower_state) {
    read_follower_state(parts[follower_state].back());
  }
}

// ---- seeds

Seeds etcd_seeds() {
  const auto record = [](unsigned type, codec::FieldWriter& fields) {
    return tagged(etcd_record, tagged(type, fields.take()));
  };
  using Fields = codec::FieldWriter;
  const std::string addition = Fields().number(3, 1).bytes(4, R"({"id":1,"peerURLs":["http://a:1"]})").take();
  const std::string restored =
      join({record(1, Fields().number(1, 1).number(2, 2)),
            record(2, Fields().number(1, 1).number(2, 1).number(3, 1).bytes(4, addition)),
            record(3, Fields().number(1, 1).number(3, 1)), record(5, Fields().number(1, 1).number(2, 1))});
  const std::string put = Fields().bytes(4, Fields().bytes(1, "a").take()).take();
  const std::string voters = Fields().bytes(2, Fields().bytes(2, Fields().bytes(1, "\x08\x01").take()).take()).take();
  return {restored,
          join({restored, record(2, Fields().number(2, 2).number(3, 2).bytes(4, put)), tagged(etcd_snapshot, voters)})};
}

std::string transaction_of(std::int64_t zxid, Operation operation, ByteView body) {
  JuteWriter out;
  out.int64(/*session=*/1);
  out.int32(7);
  out.int64(zxid);
  out.int64(/*time=*/1000);
  out.int32(std::to_underlying(operation));
  out.encoded(body);
  return tagged(transaction, out.view());
}

std::string creation(std::string_view path, bool is_ephemeral) {
  JuteWriter out;
  out.string(path);
  out.buffer("data");
  out.encoded(encode_acl(zookeeper::tree::test::kOpen));
  out.boolean(is_ephemeral);
  out.int32(1);
  return out.take();
}

std::string multi_of(Operation operation, ByteView body) {
  JuteWriter out;
  out.count(1);
  out.int32(std::to_underlying(operation));
  out.buffer(body);
  return out.take();
}

Seeds zookeeper_seeds() {
  const zookeeper::files::ServerState state;
  std::string file;
  (void)zookeeper::files::write_snapshot_file({state.tree, {{1, 4000}}, 3}, [&file](ByteView bytes) {
    file += bytes;
    return Status();
  });
  constexpr std::size_t kEndBytes = 3 * 13 + 20 + 8;  // three checksums, the digest and the zxid
  const std::string snapshot = tagged(tree_snapshot, ByteView(file).substr(0, file.size() - kEndBytes));
  std::string block;
  snappy::Compress(file.data(), file.size(), &block);
  JuteWriter blocks;
  blocks.encoded("\x82SNAPPY.........");
  blocks.buffer(block);
  const std::string erase = zookeeper::tree::test::erase_body("/zookeeper/config");
  return {join({snapshot, transaction_of(4, Operation::create, creation("/a", false)),
                transaction_of(5, Operation::multi, multi_of(Operation::create, creation("/a/b", true))),
                transaction_of(6, Operation::set_data, zookeeper::tree::test::set_data_body("/a", "new", 1)),
                tagged(log_end, "torn"), tagged(epoch, "1\n")}),
          join({snapshot, transaction_of(4, Operation::erase, erase), tagged(epoch, "1")}),
          join({transaction_of(1, Operation::create, creation("/a", true)),
                transaction_of(2, Operation::create, creation("/a/b", false)),
                transaction_of(3, Operation::close_session, "")}),
          tagged(tree_snappy, blocks.view()), tagged(tree_gzip, file)};
}

Seeds seeds() {
  const auto record = [](const std::string& bytes) { return tagged(library_record, bytes); };
  Seeds all{join({record("s=" + library::encode_metadata({.is_on_disk = true})), record("d"), record("da"),
                  record("fa/b=bytes")}),
            tagged(follower_state, codec::FieldWriter().number(1, 1).number(2, 2).take())};
  for (const Seeds& more : {etcd_seeds(), zookeeper_seeds()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

const Target kTarget("imported_files", seeds, run);

}  // namespace quorate::fuzz::imported_files
