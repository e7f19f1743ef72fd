#include "etcd/follow/spool.h"

#include <string>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::etcd::follow {
namespace {

constexpr std::string_view kFolder = "spool";
constexpr std::size_t kHeaderBytes = 8;  // the entry's size and its checksum

std::string path_of(std::uint64_t first) { return std::string(kFolder) + "/" + std::to_string(first); }

}  // namespace

Result<std::optional<EtcdEntry>> Spool::Cursor::next() {
  const Result<std::string> header = file->read(offset, kHeaderBytes);
  QUORATE_TRY(header);
  const Result<std::uint64_t> file_size = file->size();
  QUORATE_TRY(file_size);
  codec::Reader fields(*header);
  const std::uint32_t size = fields.u32();
  const std::uint32_t checksum = fields.u32();
  if (!fields.ok() || offset + kHeaderBytes + size > *file_size) {
    return std::nullopt;
  }
  const Result<std::string> bytes = file->read(offset + kHeaderBytes, size);
  QUORATE_TRY(bytes);
  std::optional<EtcdEntry> entry = codec::crc32c(*bytes) == checksum ? decode_entry(*bytes) : std::nullopt;
  if (!entry || entry->index != previous + 1) {
    return std::nullopt;
  }
  offset += kHeaderBytes + size;
  ++previous;
  return entry;
}

Result<Spool> Spool::open(env::FileSystem& files, SpoolOptions options) {
  Spool spool(files, options);
  if (const Status made = files.make_directory(kFolder); !made && made.error().code != ErrorCode::already_exists) {
    return std::unexpected(made.error());
  }
  QUORATE_TRY(files.sync_directory(""));
  const Result<std::vector<std::string>> names = files.list(kFolder);
  QUORATE_TRY(names);
  for (const std::string& name : *names) {
    if (const std::optional<std::uint64_t> first = parse_number(name); first > 0U) {
      spool.segments_.insert(*first);
    }
  }
  if (spool.segments_.empty()) {
    return spool;
  }
  // After a crash of the process, the last segment and its entries may be only in the page cache.
  Result<Cursor> last = spool.open_segment(*spool.segments_.rbegin(), env::OpenMode::existing);
  QUORATE_TRY(last);
  QUORATE_TRY(last->file->sync());
  QUORATE_TRY(files.sync_directory(kFolder));
  for (Result<std::optional<EtcdEntry>> entry = last->next(); !entry || *entry; entry = last->next()) {
    QUORATE_TRY(entry);
  }
  spool.last_index_ = last->previous;
  return spool;
}

Result<Spool::Cursor> Spool::open_segment(std::uint64_t first, env::OpenMode mode) {
  Result<std::unique_ptr<env::File>> file = files_->open(path_of(first), mode);
  QUORATE_TRY(file);
  return Cursor{std::move(*file), 0, first - 1};
}

bool Spool::has_space() const {
  const env::DiskSpace space = files_->space(kFolder);
  return space.total_bytes == 0 || space.free_bytes > options_.reserve_bytes;
}

/// A segment with this name may exist, but it has no valid entry. It is replaced atomically, because it may be the only
/// record of the last index.
Status Spool::begin_segment(std::uint64_t first) {
  const std::string empty = std::string(kFolder) + "/new";
  std::ignore = files_->remove(empty);
  QUORATE_TRY(files_->open(empty, env::OpenMode::create_new));
  QUORATE_TRY(files_->rename(empty, path_of(first)));
  QUORATE_TRY(files_->sync_directory(kFolder));
  Result<Cursor> opened = open_segment(first, env::OpenMode::existing);
  QUORATE_TRY(opened);
  writer_ = std::move(*opened);
  segments_.insert(first);
  return {};
}

Status Spool::append(std::uint64_t previous, std::span<const EtcdEntry> entries) {
  QUORATE_ASSERT(segments_.empty() || previous == last_index_, "the spool has no gaps", previous, last_index_);
  if (writer_.file == nullptr || writer_.offset >= options_.segment_bytes) {
    QUORATE_TRY(begin_segment(previous + 1));
  }
  codec::Writer out;
  for (const EtcdEntry& entry : entries) {
    const std::string bytes = encode_entry(entry);
    out.u32(static_cast<std::uint32_t>(bytes.size()));
    out.u32(codec::crc32c(bytes));
    out.bytes(bytes);
  }
  QUORATE_TRY(writer_.file->write(writer_.offset, out.view()));
  QUORATE_TRY(writer_.file->sync());
  writer_.offset += out.size();
  last_index_ = previous + entries.size();
  return {};
}

Result<std::vector<EtcdEntry>> Spool::read(std::uint64_t after) {
  const auto lacks = [](std::uint64_t index) {
    return fail(ErrorCode::corrupt, "the spool lacks entry " + std::to_string(index) + " of etcd's log");
  };
  if (after < base_index()) {
    return lacks(after + 1);
  }
  std::vector<EtcdEntry> entries;
  for (std::size_t bytes = 0; after < last_index_ && entries.size() < options_.batch_entries;) {
    if (reader_.file == nullptr || reader_.previous > after ||
        segments_.upper_bound(reader_.previous) != segments_.upper_bound(after + 1)) {
      Result<Cursor> opened = open_segment(*std::prev(segments_.upper_bound(after + 1)), env::OpenMode::existing);
      QUORATE_TRY(opened);
      reader_ = std::move(*opened);
    }
    const std::uint64_t offset = reader_.offset;
    Result<std::optional<EtcdEntry>> entry = reader_.next();
    QUORATE_TRY(entry);
    if (!*entry) {
      return lacks(reader_.previous + 1);
    }
    if (reader_.previous <= after) {
      continue;
    }
    if (bytes += (*entry)->data.size(); bytes > options_.batch_bytes && !entries.empty()) {
      reader_.offset = offset;
      reader_.previous = after;
      break;
    }
    entries.push_back(std::move(**entry));
    ++after;
  }
  return entries;
}

Status Spool::release(std::uint64_t index) {
  while (segments_.size() > 1 && *std::next(segments_.begin()) <= index + 1) {
    QUORATE_TRY(files_->remove(path_of(*segments_.begin())));
    segments_.erase(segments_.begin());
    reader_ = {};
  }
  return {};
}

}  // namespace quorate::etcd::follow
