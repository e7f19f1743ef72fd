#include "range/backup_file.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "cluster/status.h"
#include "codec/crc32c.h"
#include "codec/endian.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "env/posix/system_error.h"
#include "ranges/admin/messages.h"

namespace quorate::range_cli {
namespace {

constexpr std::string_view kBackupMark = "quorate-ranges 1\n";
constexpr std::size_t kFrameHeadBytes = 9;  // kind, size, checksum
constexpr std::uint32_t kMaxFrameBytes = 32U << 20;
constexpr char kTimestampFrame = 'T';
constexpr char kRangeFrame = 'R';
constexpr char kPairsFrame = 'P';
constexpr char kEndFrame = 'E';

Status check_call(bool is_done, const std::string& what) {
  return is_done ? Status() : std::unexpected(posix::system_error(what, errno));
}

/// A frame's CRC-32C, seeded with the previous checksum (`before`), so missing or reordered frames are detected too.
std::uint32_t checksum_of_frame(char kind, ByteView content, std::uint32_t before) {
  return codec::crc32c(content, codec::crc32c({&kind, 1}, before));
}

/// Reads the next frame and updates `checksum`. Returns nullopt at the end of the file, or if the frame is damaged.
std::optional<std::pair<char, Buffer>> read_frame(std::istream& file, std::uint32_t& checksum) {
  char head[kFrameHeadBytes] = {};
  file.read(head, sizeof head);
  const auto size = codec::load<std::uint32_t>(head + 1);
  if (!file || size > kMaxFrameBytes) {
    return std::nullopt;
  }
  std::string content(size, '\0');
  file.read(content.data(), size);
  checksum = checksum_of_frame(head[0], content, checksum);
  if (!file || checksum != codec::load<std::uint32_t>(head + 5)) {
    return std::nullopt;
  }
  return std::pair(head[0], Buffer::adopt(std::move(content)));
}

bool is_end_of(const BackupTotals& totals, ByteView content) {
  BackupTotals reported;
  return codec::read_fields<1, 2, 3>(content, reported.ranges, reported.keys, reported.bytes) &&
         reported.ranges == totals.ranges && reported.keys == totals.keys && reported.bytes == totals.bytes;
}

}  // namespace

bool BackupTotals::add(std::span<const ranges::Pair> pairs) {
  for (const ranges::Pair& pair : pairs) {
    if (keys > 0 && pair.key.view() <= last_key) {
      return false;
    }
    last_key = pair.key.view();
    ++keys;
    bytes += pair.key.size() + pair.value.size();
  }
  return true;
}

std::string BackupTotals::text() const {
  return std::to_string(keys) + " keys (" + size_text(bytes) + ") in " + std::to_string(ranges) + " ranges";
}

json::Object BackupTotals::as_json() const {
  json::Object object;
  object.text("key_space", ranges::label_of(kind()))
      .number("ranges", ranges)
      .number("keys", keys)
      .number("bytes", bytes);
  return timestamp == 0 ? object : object.number("timestamp", timestamp);
}

BackupWriter::BackupWriter(std::string path)
    : path_(std::move(path)), part_(path_ + "." + std::to_string(::getpid()) + ".part") {}

BackupWriter::~BackupWriter() {
  if (file_.is_open()) {
    ::unlink(part_.c_str());
  }
}

Status BackupWriter::open() {
  if (std::error_code error; std::filesystem::is_other(path_, error)) {
    return fail(ErrorCode::invalid, "'" + path_ + "' is not a regular file", "use `quorate backup create`");
  }
  file_ = posix::Descriptor(::open(part_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  QUORATE_TRY(check_call(file_.is_open(), "create '" + part_ + "'"));
  QUORATE_TRY(write(kBackupMark));
  end_range();
  return {};
}

Status BackupWriter::set_timestamp(ranges::mvcc::Timestamp timestamp) {
  now_.totals.timestamp = timestamp;
  return write_frame(kTimestampFrame, codec::FieldWriter().number(1, timestamp).take());
}

Status BackupWriter::begin_range(ByteView start, bool is_manual_split) {
  ++now_.totals.ranges;
  return write_frame(kRangeFrame, codec::FieldWriter().bytes(1, start).flag(2, is_manual_split).take());
}

Status BackupWriter::add(std::span<const ranges::Pair> pairs) {
  if (!now_.totals.add(pairs)) {
    return fail(ErrorCode::corrupt, "the cluster sent keys that are not in ascending order");
  }
  return pairs.empty() ? Status() : write_frame(kPairsFrame, ranges::encode_pairs(pairs));
}

Status BackupWriter::drop_open_range() {
  const bool is_unchanged = std::exchange(now_, ended_).offset == ended_.offset;
  return check_call(is_unchanged || ::ftruncate(file_.get(), static_cast<off_t>(now_.offset)) == 0,
                    "truncate '" + part_ + "'");
}

Status BackupWriter::finish() {
  const BackupTotals& all = now_.totals;
  QUORATE_TRY(write_frame(kEndFrame,
                          codec::FieldWriter().number(1, all.ranges).number(2, all.keys).number(3, all.bytes).take()));
  QUORATE_TRY(check_call(::fsync(file_.get()) == 0, "sync '" + part_ + "'"));
  QUORATE_TRY(check_call(std::rename(part_.c_str(), path_.c_str()) == 0, "rename '" + part_ + "' to '" + path_ + "'"));
  file_ = {};
  const std::string parent = std::filesystem::absolute(path_).parent_path();
  const posix::Descriptor directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return check_call(directory.is_open() && ::fsync(directory.get()) == 0, "sync '" + parent + "'");
}

Status BackupWriter::write_frame(char kind, ByteView content) {
  now_.checksum = checksum_of_frame(kind, content, now_.checksum);
  char head[kFrameHeadBytes] = {kind};
  codec::store(codec::store(head + 1, static_cast<std::uint32_t>(content.size())), now_.checksum);
  QUORATE_TRY(write({head, sizeof head}));
  return write(content);
}

Status BackupWriter::write(ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(now_.offset));
    if (written < 0) {
      return std::unexpected(posix::system_error("write '" + part_ + "'", errno));
    }
    bytes.remove_prefix(static_cast<std::size_t>(written));
    now_.offset += static_cast<std::uint64_t>(written);
  }
  return {};
}

Result<BackupTotals> read_backup(const std::string& path, const BackupVisitor& visitor) {
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return std::unexpected(posix::system_error("open '" + path + "'", errno));
  }
  std::string mark(kBackupMark.size(), '\0');
  if (!file.read(mark.data(), std::ssize(mark)) || mark != kBackupMark) {
    return fail(ErrorCode::invalid, "'" + path + "' is not a file of this version of `quorate range backup`");
  }
  BackupTotals totals;
  std::uint32_t checksum = 0;
  std::uint64_t offset = mark.size();
  while (const auto frame = read_frame(file, checksum)) {
    const auto& [kind, content] = *frame;
    ByteView start;
    bool is_manual_split = false;
    std::optional<std::vector<ranges::Pair>> pairs = kind == kPairsFrame ? ranges::decode_pairs(content) : std::nullopt;
    if (pairs && totals.add(*pairs)) {
      QUORATE_TRY(visitor.on_pairs ? visitor.on_pairs(std::move(*pairs)) : Status());
    } else if (kind == kRangeFrame && codec::read_fields<1, 2>(content.view(), start, is_manual_split)) {
      ++totals.ranges;
      QUORATE_TRY(visitor.on_range ? visitor.on_range(start, is_manual_split) : Status());
    } else if (kind == kEndFrame && is_end_of(totals, content.view()) && file.peek() == EOF) {
      return totals;
    } else if (kind != kTimestampFrame || offset != mark.size() ||
               !codec::read_fields<1>(content.view(), totals.timestamp) || totals.timestamp == 0) {
      break;
    }
    offset += kFrameHeadBytes + content.size();
  }
  return fail(ErrorCode::corrupt, "'" + path + "' is damaged or incomplete after byte " + std::to_string(offset),
              "use another copy");
}

}  // namespace quorate::range_cli
