#include "etcd/store/saved_index/recovery.h"

#include <string>

namespace quorate::etcd::store {
namespace {

Status add_records(env::RecordStore& records, ByteView from, ByteView to, LoadedState& loaded) {
  const auto cursor = records.scan(from, to);
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(loaded.add(cursor->key().substr(kSpaceBytes), cursor->value()));
  }
  return cursor->status();
}

/// Reads the page at `offset`, without its length prefix. Empty if it cannot be read or extends past `end`.
std::string read_index_page(env::File& file, std::uint64_t offset, std::uint64_t end) {
  const std::string prefix = file.read(offset, sizeof(IndexPageSize)).value_or("");
  const IndexPageSize size = codec::Reader(prefix).u32();
  offset += sizeof size;
  return offset + size <= end ? file.read(offset, size).value_or("") : "";
}

/// Loads all pages of the saved index into `loaded`. Returns false if the file is missing or damaged, or belongs to
/// another save.
bool add_pages(env::FileSystem& files, GroupId group, LoadedState& loaded) {
  const IndexHead& head = *loaded.saved_index;
  const auto file = files.open(index_file_name(group, head.file), env::OpenMode::existing);
  if (!file) {
    return false;
  }
  std::uint32_t checksum = first_checksum(head.first_run_revision);
  std::uint64_t rows = 0;
  for (std::uint64_t offset = 0; offset < head.size_bytes;) {
    const std::string bytes = read_index_page(**file, offset, head.size_bytes);
    IndexPageReader page(bytes, checksum);
    for (IndexRow row; page.next(row); ++rows) {
      loaded.add_saved(row);
    }
    if (page.is_damaged()) {
      return false;
    }
    offset += sizeof(IndexPageSize) + bytes.size();
  }
  return rows == head.rows && checksum == head.checksum;
}

/// Fills `loaded` with the help of the saved index. Returns false if there is no usable one; then discard `loaded`.
bool read_with_saved_index(env::RecordStore& records, group::RecordSpace space, env::FileSystem& files,
                           LoadedState& loaded) {
  const RecordKeys keys(space);
  if (!add_records(records, space.first().view(), keys.revisions().view(), loaded) || !loaded.begin_saved() ||
      !add_pages(files, space.group, loaded)) {
    return false;
  }
  const RevisionKey later = keys.revision({loaded.saved_index->revision + 1, 0});
  return add_records(records, {later.data(), later.size()}, space.end_key().view(), loaded) && loaded.finish();
}

}  // namespace

Result<std::unique_ptr<LoadedState>> recover_state(env::RecordStore& records, group::RecordSpace space,
                                                   const StoreOptions& limits) {
  auto loaded = std::make_unique<LoadedState>(limits.version, limits.large_deletion_bytes);
  if (limits.saved_index.files != nullptr &&
      read_with_saved_index(records, space, *limits.saved_index.files, *loaded)) {
    return loaded;
  }
  loaded = std::make_unique<LoadedState>(limits.version, limits.large_deletion_bytes);
  QUORATE_TRY(add_records(records, space.first().view(), space.end_key().view(), *loaded));
  QUORATE_TRY(loaded->finish());
  return loaded;
}

Status load_remainder(env::RecordStore& records, group::RecordSpace space, LoadedState& loaded) {
  const std::string from = std::string(space.first().view()) + loaded.resume_loading();
  QUORATE_TRY(add_records(records, from, space.end_key().view(), loaded));
  return loaded.finish();
}

Status erase_partial_revision(env::RecordStore& records, group::RecordSpace space, std::int64_t revision) {
  const auto key_of = [space](std::int64_t main) {
    const RevisionKey key = RecordKeys(space).revision({main, 0});
    return Buffer::copy_of({key.data(), key.size()});
  };
  const Buffer from = key_of(revision + 1);
  const Buffer to = key_of(INT64_MAX);
  if (const auto cursor = records.scan(from.view(), to.view()); !cursor->valid()) {
    return cursor->status();
  }
  env::RecordBatch batch;
  batch.erase_range(from, to);
  return records.write(std::move(batch));
}

}  // namespace quorate::etcd::store
