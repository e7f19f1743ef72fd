#pragma once
// Converts the records of one group's key-value store to the buckets of an etcd database.
//
// Invariants:
//   1. The database has every revision, lease, alarm, user and role of the records, and nothing else.
//   2. Equal records give equal bytes.
//   3. Memory holds only the writer's pages and the alarms.
// The membership is omitted, because a restored cluster has other members. A value type, owned by one function or
// object. docs/internals/formats/records.md and docs/internals/formats/etcd_snapshot.md have the formats.

#include <set>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/files/bbolt/writer.h"
#include "etcd/store/records/record.h"

namespace quorate::etcd::backup {

class Exporter {
 public:
  /// `totals` is the result of finish() from the first pass over the same records, or empty in the first pass.
  explicit Exporter(bbolt::Totals totals = {}) : writer_(totals) {}

  /// Adds the next record, in key order. `key` excludes the group and generation prefix.
  [[nodiscard]] Status add(ByteView key, ByteView value);
  /// Finishes the database after the last record.
  [[nodiscard]] Result<bbolt::Totals> finish();

  /// Returns the bytes written since the last call.
  [[nodiscard]] std::string take() { return writer_.take(); }

 private:
  [[nodiscard]] Status add_lease(ByteView key, ByteView value);
  [[nodiscard]] Status add_alarm(ByteView key);
  [[nodiscard]] Status add_auth_status(ByteView value);
  [[nodiscard]] Status add_revision(ByteView key, ByteView value);
  void enter(std::string_view bucket);
  void leave();

  bbolt::Writer writer_;
  std::string_view bucket_;           ///< the bucket being written, or empty
  std::set<std::string_view> begun_;  ///< the buckets of kBuckets that were started
  std::set<std::string> alarms_;      ///< encoded etcdserverpb.AlarmMember
  store::Meta meta_;
  bool has_meta_ = false;
};

}  // namespace quorate::etcd::backup
