// Parses arbitrary bytes as the library's files: its records, a saved state, and a log entry. Each is read as it is,
// and again with valid checksums, which a mutation cannot guess.

#include "codec/crc32c.h"
#include "library/service/log_entry.h"
#include "library/state/metadata.h"
#include "library/state/record_file.h"
#include "simulator/fakes/files.h"
#include "simulator/fakes/loop.h"
#include "target.h"

namespace quorate::fuzz::library_files {

using namespace library;  // NOLINT(google-build-using-namespace)

void read_records(ByteView file) {
  fakes::TestDisk disk;
  disk.files["records.0"].durable = file;
  fakes::TestFiles files(disk);
  fakes::TestLoop loop;
  fakes::TestEntropy entropy(1);
  (void)RecordFile::open(files, loop, loop, entropy);
}

void read_state(env::FileSystem& files, const std::string& name) {
  BlockReader file(files.open(name, env::OpenMode::existing).value(), name);
  if (Result<Metadata> metadata = read_metadata(file)) {
    const std::uint64_t session = metadata->sessions.open(1, 1000, metadata->time_ms);
    (void)metadata->sessions.look_up(session, 1, metadata->time_ms);
    metadata->sessions.expire(UINT64_MAX);
  }
  (void)file.finish();
}

void run(ByteView input) {
  codec::Writer records;
  records.bytes("QREC");
  records.u32(codec::crc32c(input));
  records.sized_bytes(input);
  read_records(records.view());
  read_records(input);

  fakes::TestDisk disk;
  disk.files["plain"].durable = input;
  fakes::TestFiles files(disk);
  const std::atomic<bool> is_cancelled = false;
  BlockWriter summed(files.open("summed", env::OpenMode::create_new).value(), 64, is_cancelled);
  summed.write(input);
  (void)summed.finish();
  read_state(files, "summed");
  read_state(files, "plain");

  for (codec::Reader entry(input); read_operation(entry);) {
  }
}

Seeds seeds() {
  Metadata metadata{.index = 5, .time_ms = 9};
  metadata.sessions.remember(metadata.sessions.open(1, 1000, 9), 1, "reply");
  codec::Writer records;
  records.u8(/*format=*/1);
  records.u64(/*flush_number=*/2);
  records.sized_bytes("key");
  records.sized_bytes("value");
  return {encode_metadata(metadata), records.take()};
}

const Target kTarget("library_files", seeds, run);

}  // namespace quorate::fuzz::library_files
