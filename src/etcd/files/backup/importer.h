#pragma once
// Converts the buckets of an untrusted etcd database to the records of a key-value store.
//
// Invariants:
//   1. The result is a complete state: no revision above the compacted one is missing, and every key and value is
//      readable.
//   2. The stats equal those of `etcdctl snapshot status`, whatever else the database contains.
//   3. Only one record is in memory at a time.
// The membership is omitted, and so are alarms, because they belong to members. A value type, owned by one function.
// See docs/internals/formats/etcd_snapshot.md for the format.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/files/bbolt/reader.h"
#include "etcd/store/records/record.h"
#include "etcd/store/store.h"
#include "group/state_machine/record_sink.h"

namespace quorate::etcd::backup {

/// The active alarms: a wire::AlarmRequest::Type, and the member that has raised it.
using Alarms = std::set<std::pair<std::int32_t, std::uint64_t>>;

[[nodiscard]] std::vector<store::Alarm> store_alarms(const Alarms& alarms);

struct ImportStats {
  std::uint32_t hash = 0;  ///< CRC-32C over the buckets' names, keys and values
  std::int64_t revision = 1;
  std::int64_t compact_revision = -1;
  std::uint64_t items = 0;  ///< items in all buckets; `etcdctl` shows this as the total keys
  std::uint64_t revisions = 0;
  std::uint64_t leases = 0;
  Alarms alarms{};
  bool auth_enabled = false;
  std::uint64_t applied = 0;  ///< the last entry of etcd's log that was applied to the database
};

class Importer final : public bbolt::Visitor {
 public:
  /// Writes the records to `sink`, with keys in `space`, as the state after log index `applied`. If `sink` is null, the
  /// importer only validates and counts. A nonzero `bump` is added to the revision, and all earlier revisions are
  /// marked as compacted.
  Importer(group::RecordSpace space, LogIndex applied, group::RecordSink* sink, std::int64_t bump = 0)
      : keys_(space), applied_(applied), sink_(sink), bump_(bump) {}

  [[nodiscard]] Status on_bucket(ByteView name) override;
  [[nodiscard]] Status on_item(ByteView key, ByteView value) override;
  /// Must be called after the whole database has been read. Writes the remaining records to the sink.
  [[nodiscard]] Result<ImportStats> finish();

 private:
  /// The most recently read change. It is held back until the next change shows whether it was the last of its
  /// revision.
  struct Change {
    store::Revision at;
    bool tombstone = false;
    std::string key_value;
  };

  [[nodiscard]] Status on_revision(ByteView key, ByteView value);
  [[nodiscard]] Status on_lease(ByteView key, ByteView value);
  [[nodiscard]] Status on_meta(ByteView key, ByteView value);
  [[nodiscard]] Status on_auth(ByteView key, ByteView value);
  [[nodiscard]] Status on_user_or_role(ByteView name, ByteView value);
  void look_for_gap(store::Revision at);
  [[nodiscard]] Status pass_on_last(bool is_last_of_revision);
  [[nodiscard]] Status put(Buffer key, Buffer value) {
    return sink_ == nullptr ? Status() : sink_->put(std::move(key), std::move(value));
  }

  store::RecordKeys keys_;
  LogIndex applied_;
  group::RecordSink* sink_;
  std::int64_t bump_;
  std::string bucket_;
  std::optional<Change> last_;
  std::int64_t incomplete_ = -1;  ///< the highest revision that is missing or incomplete, or -1
  auth::AuthStatus auth_;
  ImportStats stats_;
};

/// Makes an imported store a standby (etcd/store/standby.h), which continues after the entry `index` of etcd's log.
/// Call it after Importer::finish().
[[nodiscard]] Status make_standby(group::RecordSpace space, std::uint64_t learner, std::uint64_t index,
                                  const Alarms& alarms, group::RecordSink& sink);

}  // namespace quorate::etcd::backup
