// Lists, restores and prunes a forged backup repository. Also unpacks an object, and parses a bucket's listing.
//
// Input: parts, each with a tag. A manifest begins a backup, and the records and commands after it are its snapshot and
// its log. The target computes their digests, counts and names, which a mutation cannot guess.

#include <map>

#include "backup/audit.h"
#include "backup/memory_store_for_test.h"
#include "backup/pruning.h"
#include "backup/replay.h"
#include "backup/services.h"
#include "backup/storage/aws.h"
#include "backup/storage/repository.h"
#include "backup/target.h"
#include "codec/crc32c.h"
#include "env/memory/record_store.h"
#include "etcd/files/backup/importer.h"
#include "etcd/store/command.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/standby.h"
#include "etcd/wire/request.h"
#include "target.h"
#include "zookeeper/files/format/offline_tree.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::fuzz::backup_repository {

using namespace backup;  // NOLINT(google-build-using-namespace)

enum PartKind : unsigned { manifest, key, value, command, object, sealed_object, listing, tags };

std::string id_of(int number) { return backup_id(1000 * number, 0); }

class Forger {
 public:
  void add(PartKind tag, ByteView bytes) {
    if (tag == manifest) {
      finish();
      store.objects["manifests/" + id_of(++backups_)] = bytes;
    } else if (tag == key) {
      key_ = bytes;
    } else if (tag == value) {
      records_[key_] = bytes;
    } else if (tag == command) {
      commands_.emplace_back(bytes);
    } else {
      const ByteView name = bytes.substr(0, bytes.find('\n'));
      objects_[text(name)] = bytes.substr(std::min(name.size() + 1, bytes.size()));
    }
  }

  void finish() {
    Result<std::vector<Part>> parts = read_manifest(store, id_of(backups_));
    check_printable(parts);
    if (parts && !parts->empty() && !records_.empty()) {
      write_snapshot(parts->front());
      write_log(parts->front());
      store.objects["manifests/" + id_of(backups_)] = encode_manifest(*parts);
    }
    records_.clear();
    commands_.clear();
    for (const auto& [name, bytes] : objects_) {
      store.objects[name] = bytes;
    }
  }

  MemoryStore store;

 private:
  void write_snapshot(Part& part) {
    part.chunks = part.bytes = part.digest = 0;
    PartWriter out(store, part);
    for (const auto& [name, bytes] : records_) {
      (void)out.add(name, bytes);
    }
    (void)out.flush();
    part = out.part;
  }

  void write_log(const Part& part) {
    codec::Writer out;
    LogPoint at = part.position;
    for (const std::string& payload : commands_) {
      at.index = at.index.next();
      const bool is_configuration = payload.starts_with('C');
      Entry{at, is_configuration ? consensus::EntryKind::configuration : consensus::EntryKind::command,
            ByteView(payload).substr(is_configuration ? 1 : 0)}
          .write(out);
    }
    store.objects[Segment{part.position.index, at.index, part.time_ms + 5000}.name(part)] = out.take();
  }

  int backups_ = 0;
  std::string key_;
  std::map<std::string, std::string> records_;
  std::vector<std::string> commands_;
  std::map<std::string, std::string> objects_;
};

Status restore_group(ObjectStore& store, const backup_cli::Service& service, const RestorePoint& point,
                     env::RecordStore& records) {
  std::unique_ptr<group::OfflineState> state = service.make_state(GroupId(1), records);
  Replay replay(store, *state);
  QUORATE_TRY(replay.load(point.window->part));
  QUORATE_TRY(replay.run(*point.window, point.index, point.version));
  (void)replay.state_hash();
  const Result<std::vector<std::string>> keys = state->list("/");
  QUORATE_TRY(keys);
  for (const std::string& name : *keys) {
    QUORATE_TRY(state->read(name));
  }
  QUORATE_TRY(state->begin_timeline(LogIndex(1), kMaxBumps));
  state = service.make_state(GroupId(1), records);
  (void)state->machine().recover(group::kFirstGeneration);
  return {};
}

void restore(ObjectStore& store, const Result<RestorePoint>& point) {
  check_printable(point);
  if (!point) {
    return;
  }
  const Part& part = point->window->part;
  const Result<backup_cli::Service> service = backup_cli::find_service(part.service);
  check_printable(service);
  env::MemoryRecords memory;
  fakes::TestLoop loop;
  fakes::TestEntropy entropy(1);
  env::MemoryRecordStore records(memory, loop, loop, entropy);
  if (service && !service->has_log()) {
    check_printable(service->restore_alone(store, part, records));
  } else if (service) {
    check_printable(restore_group(store, *service, *point, records));
  }
}

void use(ObjectStore& store) {
  Result<Catalog> catalog = Catalog::read(store);
  check_printable(catalog);
  if (!catalog || !catalog->list_logs(store)) {
    return;
  }
  check_snapshots(store, *catalog);
  (void)find_gaps(*catalog);
  check_printable(choose_timeline(*catalog, {}));
  for (const Window& window : catalog->windows) {
    const Part& part = window.part;
    (void)bumps_needed(*catalog, part.timeline, part.service, zookeeper::files::kZxidBump);
    check_printable(latest_point(*catalog, part.service));
    check_printable(point_at_time(store, *catalog, part.service, window.end_ms - 1));
    const bool is_by_version = part.digest % 4 == 0;
    restore(store,
            is_by_version ? point_at_version(*catalog, part.service, part.version + 2) : RestorePoint::end_of(window));
  }
  const Retention keep{.period_ms = 1000};
  check_printable(prune(store, *catalog, keep, {confirmed_time_ms(*catalog, keep), 9000}, false).status);
}

/// `bytes` lacks the checksum.
void unpack(ByteView bytes, const std::string& secret) {
  codec::Writer sealed;
  sealed.bytes(bytes);
  sealed.u32(codec::crc32c(bytes));
  auto base = std::make_unique<MemoryStore>();
  base->objects["name"] = sealed.take();
  check_printable(seal_objects(std::move(base), secret)->get("name"));
}

const std::string kKey(32, 'k');

void run(ByteView input) {
  Forger forger;
  for (const Buffer& part : split(input)) {
    const auto tag = static_cast<PartKind>(tag_of(part.view()) % tags);
    const ByteView bytes = part.view().substr(1);
    if (tag == sealed_object) {
      unpack(bytes, "");
      unpack(bytes, kKey);
    } else if (tag == listing) {
      for (const std::string_view name : parse_listing(bytes, "p/").value_or(ListingPage()).names) {
        QUORATE_ASSERT(!name.contains('/') && name != "..", "a listed name stays in its folder");
      }
    } else {
      forger.add(tag, bytes);
    }
  }
  forger.finish();
  use(forger.store);
}

// ---- seeds

std::string and_part(PartKind tag, ByteView bytes) { return join({"-", tagged(tag, bytes)}).substr(1); }
std::string and_record(ByteView name, ByteView bytes) { return and_part(key, name) + and_part(value, bytes); }
std::string and_backup(int number, Part part) {
  part.backup = id_of(number);
  part.timeline = "1-2";
  part.time_ms = 1000 * number;
  part.is_continuous = part.has_log();
  return and_part(manifest, encode_manifest({part}));
}

std::string etcd_backup(int number, bool is_standby = false) {
  struct Records final : group::RecordSink {
    Status put(Buffer name, Buffer bytes) override {
      seed += and_record(name.view().substr(group::kSpaceBytes), bytes.view());
      return {};
    }
    std::string seed;
  } records;
  etcd::backup::Importer importer({GroupId(1), group::kFirstGeneration}, LogIndex(5), &records);
  (void)importer.on_bucket("key");
  (void)importer.on_item(
      std::string(7, '\0') + "\2_" + std::string(8, '\0'),
      codec::FieldWriter().bytes(1, "/a").number(2, 2).number(3, 2).number(4, 1).number(6, 7).take());
  (void)importer.on_bucket("lease");
  (void)importer.on_item(std::string(7, '\0') + '\7', codec::FieldWriter().number(1, 7).number(2, 60).take());
  (void)importer.on_bucket("authUsers");
  (void)importer.on_item("root", codec::FieldWriter().bytes(1, "root").take());
  (void)importer.finish();
  if (is_standby) {
    (void)etcd::backup::make_standby({GroupId(1), group::kFirstGeneration}, /*learner=*/1, /*index=*/1, {}, records);
  }
  using etcd::store::CommandKind;
  const auto and_command = [](CommandKind kind, const Buffer& request) {
    return and_part(command,
                    group::encode_command({.kind = std::to_underlying(kind), .time = {2000}}, request.view()).view());
  };
  const Buffer put = etcd::wire::encode_request(etcd::wire::PutRequest{.key = "/b", .value = "1", .lease = 7});
  const std::string txn = codec::FieldWriter().bytes(2, codec::FieldWriter().bytes(2, put.view()).take()).take();
  const std::string snapshot =
      and_backup(number, {.service = "etcd", .position = {LogIndex(5), Term(1)}, .version = 2}) + records.seed;
  if (is_standby) {
    const Buffer inner = group::encode_command({.kind = std::to_underlying(CommandKind::put)}, put.view());
    const etcd::store::StandbyCommand forwarded{.action = etcd::store::StandbyCommand::Action::apply,
                                                .learner = 1,
                                                .previous = 1,
                                                .index = 2,
                                                .payload = inner.view()};
    return snapshot + and_command(CommandKind::standby, Buffer::adopt(encode_standby_command(forwarded))) +
           and_command(CommandKind::publish_member, codec::FieldWriter().number(1, 1).bytes(2, "name").take_buffer()) +
           and_command(CommandKind::raise_version,
                       Buffer::adopt(text(etcd::store::encode_version_raise({.version = 99}))));
  }
  return snapshot + and_command(CommandKind::put, put) + and_command(CommandKind::txn, Buffer::copy_of(txn)) +
         and_command(CommandKind::compact, etcd::wire::encode_request(etcd::wire::CompactionRequest{.revision = 3})) +
         and_command(CommandKind::lease_revoke, etcd::wire::encode_request(etcd::wire::LeaseRevokeRequest{.id = 7}));
}

std::string tree_backup() {
  namespace tree = zookeeper::tree;
  tree::test::World world;
  tree::test::Client client = world.connect();
  world.create(client, {"/a"});
  world.create(client, {"/a/e", "", tree::CreateMode::ephemeral_sequential});
  const EntryId saved = world.log.back().id;
  world.save(saved.index);
  std::string seed =
      and_backup(1, {.service = "zookeeper", .position = {saved.index, saved.term}, .version = world.store->zxid()});
  const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
  for (const auto cursor = world.records.scan(space.first().view(), space.end_key().view()); cursor->valid();
       cursor->next()) {
    seed += and_record(cursor->key().substr(group::kSpaceBytes), cursor->value());
  }
  world.write(client, tree::Operation::set_data, tree::test::set_data_body("/a", "data"));
  world.create(client, {"/b"});
  world.end(client);
  for (const auto& entry : std::span(world.log).subspan(saved.index.value())) {
    seed += and_part(command, entry.command.view());
  }
  return seed;
}

std::string sealed(const std::string& secret) {
  auto base = std::make_unique<MemoryStore>();
  const MemoryStore& objects = *base;
  const StorePointer store = seal_objects(std::move(base), secret);
  (void)store->put("name", std::string(100, 'x'));
  const std::string& bytes = objects.objects.at("name");
  return tagged(sealed_object, ByteView(bytes).substr(0, bytes.size() - 4));
}

Seeds seeds() {
  const std::string pairs = and_record("a", std::string("\0one", 4)) + and_record("z", "\5two");
  return {etcd_backup(1),
          etcd_backup(1) + etcd_backup(2) + and_part(object, "log/" + id_of(2) + "/etcd-9-9-90000"),
          etcd_backup(1, /*is_standby=*/true),
          etcd_backup(1) + and_record(std::string("\x10\0\0\0\0\0\0\0\2\0\0\0\0", 13),
                                      "\2\x0a\1a\x30\7"),  // a lease, but no version
          tree_backup(),
          and_backup(1, {.service = "ranges", .splits = {{"m", true}}}) + pairs,
          and_backup(1, {.service = "transactions", .version = 1 << 20}) + pairs +
              and_backup(2, {.service = "transactions", .version = 2 << 20, .parent = id_of(1)}) + and_record("a", ""),
          and_backup(1, {.service = "x\n/../../../../outside/forged"}),
          and_backup(1, {.service = "etcd", .chunks = UINT64_MAX}),
          sealed(""),
          sealed(kKey),
          tagged(listing, "<Key>p/a</Key><Prefix>p/../</Prefix><NextContinuationToken>t</</ListBucketResult>")};
}

const fuzz::Target kTarget("backup_repository", seeds, run);

}  // namespace quorate::fuzz::backup_repository
