#pragma once
// The state of a store, built record by record: from the engine at startup, or from the chunks of an incoming snapshot.
// In the latter case, the old state keeps serving requests meanwhile.
//
// Invariants:
//   1. Records are added in key order, so the meta record comes first.
//   2. finish() succeeds only if no record above the compacted revision is missing. A state that lost a record is not
//      used. With a saved index, the same holds for the records above its revision.
// Owned by the store. The format is in docs/internals/formats/records.md.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/auth/auth_state.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/index/saved_format.h"
#include "etcd/store/index/version_runs.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/records_size.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/standby.h"

namespace quorate::etcd::store {

class LoadedState {
 public:
  /// `runs_as`: the format version that this node uses. Records that need a newer one are rejected.
  explicit LoadedState(quorate::Version runs_as, std::uint64_t large_deletion_bytes = UINT64_MAX)
      : runs_as_(runs_as), large_deletion_bytes_(large_deletion_bytes) {}

  /// Loads one record. `key` excludes the group and generation prefix.
  [[nodiscard]] Status add(ByteView key, ByteView value);
  /// Starts loading the saved index that the meta record refers to. Its rows replace the records up to its revision.
  /// Call it after adding the records that sort before the revision records. Returns false if there is no usable index.
  [[nodiscard]] bool begin_saved();
  void add_saved(const IndexRow& row);
  /// Fails if the records of the latest revisions are missing. Call it after all records were added.
  [[nodiscard]] Status finish() const;

  /// From now on, add() only checks the records of revisions, so the key index stops growing.
  void pause_loading();
  /// Ends the pause. Returns the key from which the records must be added again.
  [[nodiscard]] std::string resume_loading();
  [[nodiscard]] bool is_loading() const { return !pause_; }
  [[nodiscard]] std::uint64_t memory_bytes() const {
    return index.memory_bytes() + history_bytes + leases.memory_bytes();
  }

  /// Frees at most `max_keys` keys. Freeing the memory of millions of keys at once would block the loop. Returns false
  /// if nothing is left.
  bool release(std::size_t max_keys);

  Meta meta;
  KeyIndex index;
  LeaseTable leases;
  std::set<Alarm> alarms;
  std::map<NodeId, Buffer> members;
  std::map<NodeId, Buffer> member_urls;
  VersionRecord version_record;
  auth::AuthState auth;
  StandbyState standby;
  RecordsSize size;
  std::uint64_t history_bytes = 0;  ///< the sum of KeyEntry::history_bytes()
  VersionRuns unindexed;            ///< see Mvcc::unindexed()
  /// True if a record exists at the compacted revision. False after a restore with a bumped revision, until the next
  /// compaction.
  bool has_compacted_revision = false;
  std::optional<IndexHead> saved_index;  ///< the saved key index that this state was loaded from, if any
  std::uint64_t read_bytes = 0;          ///< total size of the revision records passed to add()

 private:
  /// The state of add() after the last revision that it loaded.
  struct Pause {
    std::string last_key;
    Revision expected;
  };

  [[nodiscard]] Status add_meta(ByteView key, ByteView value);
  [[nodiscard]] Status add_lease(ByteView key, ByteView value);
  [[nodiscard]] Status add_alarm(ByteView key, ByteView value);
  [[nodiscard]] static Status add_member(std::map<NodeId, Buffer>& to, ByteView key, ByteView value);
  [[nodiscard]] Status add_version(ByteView key, ByteView value);
  [[nodiscard]] Status add_auth(auth::ChangedRecord::Kind kind, ByteView name, ByteView value);
  [[nodiscard]] Status add_standby(ByteView value);
  [[nodiscard]] Status add_revision(ByteView key, ByteView value);
  void count(const Version& version);
  KeyEntry& add_row(const IndexRow& row);

  quorate::Version runs_as_;
  std::uint64_t large_deletion_bytes_;
  std::optional<Pause> pause_;
  bool has_meta_ = false;
  std::optional<IndexHead> named_index_;
  std::string last_key_;
  std::int64_t complete_above_ = -1;  ///< every revision above this one must be present
  Revision expected_{2, 0};           ///< the revision that the next record above complete_above_ must have
};

}  // namespace quorate::etcd::store
