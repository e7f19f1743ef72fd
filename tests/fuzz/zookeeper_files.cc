// Imports arbitrary bytes as a ZooKeeper snapshot and the transactions that follow it. A running ZooKeeper sends the
// same to `quorate import zookeeper`.
//
// Input: a snapshot without its header and checksums, then transactions.

#include "target.h"
#include "zookeeper/files/format/checksums.h"
#include "zookeeper/files/format/log_file.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::fuzz::zookeeper_files {

using namespace zookeeper::files;  // NOLINT(google-build-using-namespace)

constexpr std::size_t kSnapshotHeaderBytes = 16;

void read_whole_files(ByteView input) {
  ServerState state;
  std::string left = text(input);
  (void)read_snapshot_file([&left]() -> Result<std::string> { return std::exchange(left, {}); }, state);
  const auto read = [input](std::uint64_t offset, std::size_t size) {
    return text(input.substr(std::min(offset, input.size()), size));
  };
  for (LogFile file(read); file.next().value_or(std::nullopt);) {
  }
}

/// A server must start from whatever the import accepts.
void start_from(const ServerState& state) {
  zookeeper::tree::test::World world;
  env::RecordBatch batch;
  const Status written =
      write_records(state, {GroupId(1), world.generation}, LogIndex(1), [&](Buffer key, Buffer value) {
        batch.put(std::move(key), std::move(value));
        return Status();
      });
  if (written && world.records.write(std::move(batch))) {
    world.restart();
  }
}

void run(ByteView input) {
  read_whole_files(input);
  const std::vector<Buffer> parts = split(input);
  ServerState state;
  SnapshotReader snapshot(state);
  if (parts.empty() || !snapshot.take(parts.front().view()) || !snapshot.is_complete()) {
    return;
  }
  for (const Buffer& part : std::span(parts).subspan(1)) {
    const std::optional<zookeeper::tree::Transaction> transaction = zookeeper::tree::decode_transaction(part.view());
    std::optional<zookeeper::tree::LoggedDigest> digest;
    if (!transaction || !state.apply(*transaction, digest)) {
      return;
    }
  }
  if (state.is_complete() && state.check_ephemerals() && state.check_sessions()) {
    state.add_missing_sessions();
    start_from(state);
  }
}

std::string transaction_of(std::int64_t zxid, zookeeper::tree::Operation operation, const std::string& body) {
  zookeeper::tree::JuteWriter out;
  out.int64(/*session=*/1);
  out.int32(7);
  out.int64(zxid);
  out.int64(/*time=*/1000);
  out.int32(std::to_underlying(operation));
  out.encoded(body);
  return out.take();
}

std::string creation(std::int64_t zxid, std::string_view path, bool is_ephemeral) {
  zookeeper::tree::JuteWriter out;
  out.string(path);
  out.buffer("data");
  out.encoded(encode_acl(zookeeper::tree::test::kOpen));
  out.boolean(is_ephemeral);
  out.int32(1);
  return transaction_of(zxid, zookeeper::tree::Operation::create, out.take());
}

std::string log_of(const std::string& transaction) {
  zookeeper::tree::JuteWriter out;
  out.encoded("ZKLG");
  out.int32(/*version=*/2);
  out.int64(0);
  out.int64(adler32(transaction));
  out.buffer(transaction);
  out.encoded("B");
  return out.take();
}

Seeds seeds() {
  ServerState state;
  std::optional<zookeeper::tree::LoggedDigest> digest;
  (void)state.apply(*zookeeper::tree::decode_transaction(creation(1, "/a", false)), digest);
  std::string file;
  (void)write_snapshot_file({state.tree, {{1, 4000}}, state.zxid}, [&file](ByteView bytes) {
    file += bytes;
    return Status();
  });
  return {file, log_of(creation(1, "/a", false)),
          join({file.substr(kSnapshotHeaderBytes), creation(2, "/a/b", true),
                transaction_of(3, zookeeper::tree::Operation::set_data,
                               zookeeper::tree::test::set_data_body("/a", "new", 1)),
                transaction_of(INT64_MIN, zookeeper::tree::Operation::set_data,
                               zookeeper::tree::test::set_data_body("/a", "new", 2)),
                transaction_of(4, zookeeper::tree::Operation::erase, zookeeper::tree::test::erase_body("/a/b")),
                transaction_of(5, zookeeper::tree::Operation::close_session, "")})};
}

const Target kTarget("zookeeper_files", seeds, run);

}  // namespace quorate::fuzz::zookeeper_files
