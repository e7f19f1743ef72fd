#include "backup/storage/record_converter.h"

#include <memory>
#include <utility>

namespace quorate::backup {

Status RecordConverter::put(Buffer key, Buffer value) {
  env::RecordBatch batch;
  batch.put(std::move(key), std::move(value));
  return engine_.write(std::move(batch));
}

Result<Part> RecordConverter::finish(ObjectStore& store, Part part, const char* service, std::int64_t version) {
  part.service = service;
  part.version = version;
  part.position = {group::kRestoredEntry.index, group::kRestoredEntry.term};
  PartWriter out(store, std::move(part));
  const std::unique_ptr<env::RecordCursor> records = engine_.scan(kSpace.first().view(), kSpace.end_key().view());
  for (; records->valid(); records->next()) {
    QUORATE_TRY(out.add(records->key().substr(group::kSpaceBytes), records->value()));
  }
  QUORATE_TRY(records->status());
  QUORATE_TRY(out.flush());
  return out.part;
}

}  // namespace quorate::backup
