#include "etcd/store/mvcc/compared_records.h"

#include "base/text.h"
#include "codec/endian.h"

namespace quorate::etcd::store {

std::string ComparedRecords::name_of(ByteView key, ByteView& value) const {
  constexpr std::size_t kSharedMetaBytes = 25;  // the head of the saved index may follow
  const ByteView rest = key.substr(1);
  switch (static_cast<RecordKind>(key.front())) {
    case RecordKind::meta: value = value.substr(0, kSharedMetaBytes); return "the current or compacted revision";
    case RecordKind::lease: return "lease " + bytes_to_hex(rest);
    case RecordKind::alarm: return "alarm " + bytes_to_hex(rest);
    case RecordKind::auth: return "the status of authentication";
    case RecordKind::user: return "user " + std::string(rest);
    case RecordKind::role: return "role " + std::string(rest);
    case RecordKind::revision: break;
    default: return {};  // the other records describe the cluster, and are not the data of clients
  }
  const Result<RecordView> record = read_record(value);
  if (!record || key.size() != kRevisionKeyBytes - kSpaceBytes) {
    return "a malformed record";
  }
  const Revision at{codec::load<std::int64_t, std::endian::big>(rest.data()),
                    codec::load<std::uint32_t, std::endian::big>(rest.data() + 8)};
  return counts(at, record->kv.key) ? "key " + std::string(record->kv.key) + " at revision " + std::to_string(at.main)
                                    : "";
}

bool ComparedRecords::counts(Revision at, ByteView user_key) const {
  if (at.main > compacted_) {
    return at.main <= revision_;  // a crash may have left the first part of a later revision
  }
  if (const KeyEntry* entry = mvcc_.index().find(user_key); entry != nullptr) {
    const std::size_t kept = entry->obsolete_at(compacted_);
    if (kept < entry->version_count() && entry->version_at(kept).revision() == at) {
      return true;
    }
  }
  return removed_later_.contains(at) || (at.main == compacted_ && unindexed_.contains(at));
}

void ComparedRecords::before_removal(const KeyEntry& entry, std::size_t count) {
  if (const std::size_t kept = entry.obsolete_at(compacted_);
      kept < count && entry.version_at(kept).main <= compacted_) {
    removed_later_.add(entry.version_at(kept));
  }
}

}  // namespace quorate::etcd::store
