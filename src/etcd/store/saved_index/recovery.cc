#include "etcd/store/saved_index/recovery.h"

#include <optional>

namespace quorate::kv {
namespace {

Status add_records(env::RecordStore& records, ByteView from, ByteView to, Image& image) {
  const auto cursor = records.scan(from, to);
  for (; cursor->valid(); cursor->next()) {
    QUORATE_TRY(image.add(cursor->key().substr(kSpaceBytes), cursor->value()));
  }
  return cursor->status();
}

/// False if a page is missing or damaged.
bool add_pages(env::RecordStore& records, const RecordKeys& keys, const IndexHead& head, Image& image) {
  const auto cursor =
      records.scan(keys.index_page(head.revision, 0).view(), keys.index_page(head.revision, head.pages).view());
  std::uint32_t checksum = 0;
  std::uint64_t rows = 0;
  for (; cursor->valid(); cursor->next()) {
    IndexPageReader page(cursor->value(), checksum);
    for (IndexRow row; page.next(row); ++rows) {
      image.add_saved(row);
    }
    if (page.is_damaged()) {
      return false;
    }
  }
  return rows == head.rows && checksum == head.checksum;
}

/// False if there is no saved index that can be used. The image is useless then.
bool read_with_saved_index(env::RecordStore& records, state::RecordSpace space, Image& image) {
  const RecordKeys keys(space);
  const Result<std::optional<Buffer>> value = records.get_blocking(keys.index_head().view());
  const std::optional<IndexHead> head = value && *value ? decode_index_head((*value)->view()) : std::nullopt;
  if (!head || !add_records(records, space.first().view(), keys.revisions().view(), image) ||
      !image.begin_saved(*head) || !add_pages(records, keys, *head, image)) {
    return false;
  }
  const RevisionKey later = keys.revision({head->revision + 1, 0});
  return add_records(records, {later.data(), later.size()}, keys.index_head().view(), image) && image.finish();
}

}  // namespace

Result<std::unique_ptr<Image>> recover_image(env::RecordStore& records, state::RecordSpace space,
                                             const StoreLimits& limits) {
  auto image = std::make_unique<Image>(limits.version);
  if (limits.saved_index.is_known && read_with_saved_index(records, space, *image)) {
    return image;
  }
  image = std::make_unique<Image>(limits.version);
  const RecordKeys keys(space);
  QUORATE_TRY(add_records(records, space.first().view(), keys.index_head().view(), *image));
  QUORATE_TRY(image->finish());
  const auto rest = records.scan(keys.index_head().view(), keys.index_end().view());
  image->has_unused_index = rest->valid() || !rest->status();
  return image;
}

}  // namespace quorate::kv
