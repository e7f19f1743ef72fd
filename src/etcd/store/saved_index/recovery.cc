#include "etcd/store/saved_index/recovery.h"

#include <string>

namespace quorate::kv {
namespace {

Status add_records(env::RecordStore& records, ByteView from, ByteView to, Image& image) {
  const auto cursor = records.scan(from, to);
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(image.add(cursor->key().substr(kSpaceBytes), cursor->value()));
  }
  return cursor->status();
}

/// The page at `offset`, without its size. Empty if it cannot be read, or does not end by `end`.
std::string read_index_page(env::File& file, std::uint64_t offset, std::uint64_t end) {
  const std::string prefix = file.read(offset, sizeof(IndexPageSize)).value_or("");
  const IndexPageSize size = codec::Reader(prefix).u32();
  offset += sizeof size;
  return offset + size <= end ? file.read(offset, size).value_or("") : "";
}

/// False if the file is missing or damaged, or belongs to another save.
bool add_pages(env::FileSystem& files, GroupId group, Image& image) {
  const IndexHead& head = *image.saved_index;
  const auto file = files.open(index_file_name(group, head.file), env::OpenMode::existing);
  if (!file) {
    return false;
  }
  std::uint32_t checksum = first_checksum(head.revision);
  std::uint64_t rows = 0;
  for (std::uint64_t offset = 0; offset < head.size_bytes;) {
    const std::string bytes = read_index_page(**file, offset, head.size_bytes);
    IndexPageReader page(bytes, checksum);
    for (IndexRow row; page.next(row); ++rows) {
      image.add_saved(row);
    }
    if (page.is_damaged()) {
      return false;
    }
    offset += sizeof(IndexPageSize) + bytes.size();
  }
  return rows == head.rows && checksum == head.checksum;
}

/// False if there is no saved index that can be used. The image is useless then.
bool read_with_saved_index(env::RecordStore& records, state::RecordSpace space, env::FileSystem& files, Image& image) {
  const RecordKeys keys(space);
  if (!add_records(records, space.first().view(), keys.revisions().view(), image) || !image.begin_saved() ||
      !add_pages(files, space.group, image)) {
    return false;
  }
  const RevisionKey later = keys.revision({image.saved_index->revision + 1, 0});
  return add_records(records, {later.data(), later.size()}, space.end_key().view(), image) && image.finish();
}

}  // namespace

Result<std::unique_ptr<Image>> recover_image(env::RecordStore& records, state::RecordSpace space,
                                             const StoreLimits& limits) {
  auto image = std::make_unique<Image>(limits.version);
  if (limits.saved_index.files != nullptr && read_with_saved_index(records, space, *limits.saved_index.files, *image)) {
    return image;
  }
  image = std::make_unique<Image>(limits.version);
  QUORATE_TRY(add_records(records, space.first().view(), space.end_key().view(), *image));
  QUORATE_TRY(image->finish());
  return image;
}

}  // namespace quorate::kv
