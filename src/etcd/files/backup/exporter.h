#pragma once
// Converts the records of one group's key-value store to the buckets of an etcd database.
//
// Invariants:
//   1. The database has every revision, lease, alarm, user and role of the records, and nothing else.
//   2. Equal records and bounds give equal bytes.
//   3. Memory holds only the writer's pages and the alarms.
// The membership is omitted, because a restored cluster has other members. A value type, owned by one function or
// object. docs/internals/formats/records.md and docs/internals/formats/etcd_snapshot.md have the formats.

#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/files/bbolt/writer.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/records_size.h"

namespace quorate::etcd::backup {

class Exporter {
 public:
  /// `max_revisions` bounds the revision records. With it, their bucket has a fixed size, so the first pass can leave
  /// them out. `totals` is the result of finish() from the first pass, or empty in the first pass.
  explicit Exporter(std::optional<store::RecordsSize> max_revisions, bbolt::Totals totals = {});

  /// True if the first pass needs neither this record nor any later one. `key`: as for add().
  [[nodiscard]] bool is_measured_before(ByteView key) const;
  /// Adds the next record, in key order. `key` excludes the group and generation prefix.
  [[nodiscard]] Status add(ByteView key, ByteView value);
  /// Call it after the last record, until it returns false. Each call adds a few of the free pages that give the bucket
  /// of revisions its size. Fails if the records have exceeded `max_revisions`.
  [[nodiscard]] Result<bool> pad();
  /// Finishes the database after pad().
  [[nodiscard]] Result<bbolt::Totals> finish();

  /// Returns the bytes written since the last call.
  [[nodiscard]] std::string take() { return writer_.take(); }
  [[nodiscard]] std::size_t untaken_bytes() const { return writer_.untaken_bytes(); }

 private:
  [[nodiscard]] Status add_lease(ByteView key, ByteView value);
  [[nodiscard]] Status add_alarm(ByteView key);
  [[nodiscard]] Status add_auth_status(ByteView value);
  [[nodiscard]] Status add_revision(ByteView key, ByteView value);
  void enter(std::string_view bucket);
  void leave();

  bbolt::Writer writer_;
  std::optional<std::uint64_t> revision_pages_;  ///< the fixed size of the bucket of revisions
  bbolt::PageId first_revision_page_ = 0;
  std::string_view bucket_;           ///< the bucket being written, or empty
  std::set<std::string_view> begun_;  ///< the buckets of kBuckets that were started
  std::set<std::string> alarms_;      ///< encoded etcdserverpb.AlarmMember
  store::Meta meta_;
  bool has_meta_ = false;
};

}  // namespace quorate::etcd::backup
