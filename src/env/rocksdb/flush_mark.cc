#include "env/rocksdb/flush_mark.h"

#include <algorithm>
#include <tuple>

#include <fcntl.h>
#include <unistd.h>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "env/posix/descriptor.h"
#include "env/posix/input/input_file.h"
#include "env/rocksdb/blob_files.h"

namespace quorate::env {
namespace {

constexpr std::uint64_t kFlushMarkBytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);

std::string flush_mark_path(const std::string& directory) { return directory + "/flushed"; }

}  // namespace

void raise_flush_mark(rocksdb::DB& db) {
  std::uint64_t newest = 0;
  for (const rocksdb::LevelMetaData& level : live_files(db).levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      newest = std::max(newest, table.largest_seqno);
    }
  }
  if (newest <= read_flush_mark(db.GetName()).value_or(0)) {
    return;
  }
  codec::Writer mark;
  mark.u64(newest);
  mark.u32(codec::crc32c(mark.view()));
  // A mark that is behind is valid. So it needs no sync, and a failure is ignored.
  const posix::Descriptor file(
      ::open(flush_mark_path(db.GetName()).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  std::ignore = ::pwrite(file.get(), mark.view().data(), mark.size(), 0);
}

std::optional<std::uint64_t> read_flush_mark(const std::string& directory) {
  const std::string bytes =
      posix::InputFile::read_all(posix::InputFile::open(flush_mark_path(directory)), kFlushMarkBytes).value_or("");
  codec::Reader mark(bytes);
  const ByteView number = mark.bytes(sizeof(std::uint64_t));
  const bool is_intact = mark.u32() == codec::crc32c(number) && mark.ok();
  return is_intact ? std::optional(codec::Reader(number).u64()) : std::nullopt;
}

}  // namespace quorate::env
