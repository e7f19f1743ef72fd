#pragma once
// The key-value store with etcd's semantics: every revision kept until compaction, transactions, leases.
//
// Invariants:
//   1. One command creates at most one main revision; sub-revisions count its changes in order.
//   2. apply() never leaves a command half done: all checks come before the first change.
//   3. Everything that the reply and the next read need is in memory before the reply: the key index always, recent
//      records until the engine has them.
// Records are keyed by revision. Owned by a replica's runtime, on the loop.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/cost_meter.h"
#include "base/ids.h"
#include "base/version.h"
#include "env/files.h"
#include "env/record_store.h"
#include "etcd/auth/auth_state.h"
#include "etcd/store/command.h"
#include "etcd/store/index/key_entry.h"
#include "etcd/store/records/records_size.h"
#include "etcd/store/store_stats.h"
#include "group/state_machine/state_machine.h"
#include "group/state_machine/streamed_reply.h"

namespace quorate::etcd::store {

/// Why a request failed. `etcd/api` maps each value to its gRPC code and etcd's text. The values of auth::AuthError are
/// values of this type too.
enum class Failure : std::uint8_t {
  none,
  empty_key,      // key is not provided
  key_not_found,  // also used for a transaction op that contains no request
  value_provided,
  lease_provided,
  too_many_ops,
  duplicate_key,
  invalid_sort_option,
  compacted,
  future_revision,
  no_space,
  lease_not_found,
  lease_exists,
  lease_ttl_too_large,
  malformed,  // the request cannot be decoded
  member_not_found,
  standby,         // see standby.h
  too_much_work,   // the command exceeds Cost::work of its budget
  too_many_bytes,  // the command exceeds Cost::bytes of its budget
  read_too_large,  // a read needs too much memory
  reply_dropped,   // the command was applied, but its reply exceeds StoreOptions::reply_budget
};

[[nodiscard]] constexpr Failure failure_of(auth::AuthError auth_error) { return static_cast<Failure>(auth_error); }
/// `none` if the failure is not an auth::AuthError.
[[nodiscard]] constexpr auth::AuthError auth_error_of(Failure failure) {
  const auto auth_error = static_cast<auth::AuthError>(failure);
  return auth_error >= auth::AuthError::root_user_missing ? auth_error : auth::AuthError::none;
}

/// The store's part of a response: every field except the header, already encoded, plus the revision for the header.
struct Reply {
  Failure failure = Failure::none;
  std::int64_t revision = 0;  ///< for the response header
  Buffer body;                ///< encoded fields of the response other than `header`
  /// Set only if a command's response is too large for one buffer. `body` is empty in that case.
  std::shared_ptr<group::StreamedReply> streamed_reply{};
  std::uint64_t work = 0;  ///< on this replica, as Cost::work
};

/// One change, as watchers receive it. The fields are those of mvccpb.KeyValue.
struct Event {
  enum class Type : std::uint8_t { put = 0, erase = 1 };
  Type type = Type::put;
  Buffer key;
  Buffer value;  ///< set only for a put
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;  ///< main revision
  std::int64_t sub_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
  /// mod_revision of the previous version, for prev_kv; 0 if the key is new.
  std::int64_t previous_revision = 0;
  std::int64_t previous_sub = 0;
  std::uint32_t previous_bytes = 0;  ///< Version::size_bytes of the previous version
};

struct LeaseInfo {
  std::int64_t id = 0;
  std::int64_t granted_ttl = 0;  ///< seconds
  std::uint64_t idle_ms = 0;
};

/// Follows one command while it is applied, for the audit log. The views are valid only during a call.
class EffectObserver {
 public:
  virtual ~EffectObserver() = default;
  /// `revision`: the one that the command's changes get. `is_from_etcd`: a standby has received the command.
  virtual void on_begin(const Command& command, std::int64_t revision, bool is_from_etcd) = 0;
  virtual void on_put(ByteView key, std::int64_t lease) = 0;
  /// `count` keys were deleted, at least one.
  virtual void on_deleted(ByteView key, ByteView range_end, std::int64_t count) = 0;
  /// Not called if a snapshot replaces the state in the middle of the command.
  virtual void on_applied(const Command& command, Failure failure, std::int64_t revision) = 0;
};

/// Receives the effects of applied commands, in order, on every replica. Called inside apply().
class StoreObserver {
 public:
  virtual ~StoreObserver() = default;
  /// True if a client of this node is waiting for the reply. Otherwise no reply is built.
  [[nodiscard]] virtual bool wants_reply(const RequestOrigin& request) const = 0;
  /// The memory that one reply may take now. It lowers StoreOptions::reply_budget.
  [[nodiscard]] virtual std::uint64_t max_reply_bytes() const { return UINT64_MAX; }
  virtual void on_reply(const RequestOrigin& request, Reply reply) = 0;
  /// Null if nobody follows this command. Asked again for each slice of it.
  [[nodiscard]] virtual EffectObserver* effect_observer(const RequestOrigin& /*request*/) const { return nullptr; }
  /// All changes of one main revision, in sub-revision order. The span is valid only during the call.
  virtual void on_events(std::int64_t revision, std::span<const Event> events) = 0;
  /// A revision with several MiB, or more than StoreOptions::max_events changes, is reported in parts. This delivers
  /// the earlier parts, while the revision is not readable yet; on_events() delivers the last part.
  virtual void on_first_events(std::int64_t /*revision*/, std::span<const Event> /*events*/) {}
  virtual void on_lease_granted(const LeaseInfo& lease) = 0;
  virtual void on_lease_revoked(std::int64_t lease) = 0;
  virtual void on_compacted(std::int64_t revision) = 0;
  /// A member has published its running version, or the cluster's version was raised.
  virtual void on_versions_changed() {}
  /// Users, roles or permissions changed, or authentication was enabled or disabled. `logged_out` is the user whose
  /// tokens must be invalidated, or empty.
  virtual void on_auth_changed(ByteView /*logged_out*/) {}
  /// A client has authenticated as `user` with its password. `since` is the time of authentication, by the leader's
  /// clock.
  virtual void on_token(ByteView /*user*/, ByteView /*token*/, WallTime /*since*/) {}
  virtual void on_standby_ended() {}
  /// A snapshot replaced the state, which is now at `revision`. The skipped revisions are either in the history or
  /// compacted.
  virtual void on_replaced(std::int64_t revision) = 0;
};

struct Alarm {
  std::uint64_t member = 0;
  std::int32_t type = 0;  ///< etcdserverpb.AlarmType
  friend auto operator<=>(const Alarm&, const Alarm&) = default;
};

/// The maximum TTL of a lease in seconds, as in etcd.
inline constexpr std::int64_t kMaxLeaseTtl = 9'000'000'000;

/// Where and when a store saves its key index (docs/internals/design/storage.md#the-saved-index).
struct SavedIndexOptions {
  /// The directory for the index files. If null, no index is read or saved. It must outlive the store, and must not run
  /// callbacks after the store is destroyed.
  env::FileSystem* files = nullptr;
  std::uint64_t min_bytes = 64U << 20;  ///< a smaller store saves no index; see also IndexSaver::is_due()
  /// The file is rewritten once the appended rows are this many percent of those that it began with.
  std::uint64_t max_appended_percent = 50;
  std::size_t page_rows = 4096;             ///< maximum versions saved in one step
  Callback<const Error&> on_failed_save{};  ///< optional error callback; it must not call back into the store
};

/// See mvcc/obsolete_records.h.
struct ErasureOptions {
  std::int64_t segment_revisions = 64;   ///< a range consists of whole segments of this many main revisions; 1 to 64
  std::size_t min_range_records = 1024;  ///< each erased range slows the engine's reads until its next compaction
  std::size_t max_bytes = 12U << 20;     ///< the memory for records that wait for their erasure
};

/// Settings of one replica. They may differ between replicas, because they do not affect the replicated state. The
/// exception is min_lease_ttl, for log entries written before cluster version 1.
struct StoreOptions {
  quorate::Version version = kNewestVersion;  ///< the version that this node runs as
  /// In seconds; applies only to log entries that were written before cluster version 1.
  std::int64_t min_lease_ttl = 2;
  /// Memory for recent records that are kept after being written to the engine.
  std::size_t recent_bytes = 64U << 20;
  std::size_t cache_bytes = 32U << 20;                     ///< cache for records read from the engine
  std::size_t max_read_keys = 4096;                        ///< maximum keys that a Range visits in one step
  std::size_t max_read_bytes = 1U << 20;                   ///< maximum record bytes that a Range reads in one step
  std::size_t max_events = 4096;                           ///< maximum events in one observer call
  Duration slow_command = std::chrono::milliseconds(100);  ///< commands that take longer count as slow in StoreStats
  SavedIndexOptions saved_index{};
  /// The budget of this replica for the reply to one command.
  Cost reply_budget{.work = kDefaultCommandBudget.work, .bytes = group::StreamedReply::kMaxBytes};
  /// If more records wait for collect(), the store writes them to the engine itself.
  std::size_t max_unwritten_bytes = 4U << 20;
  /// See Mvcc::unindexed().
  std::size_t large_deletion_bytes = 256U << 10;
  /// The memory for LastCompaction::removed.
  std::size_t last_compaction_bytes = 24U << 20;
  ErasureOptions erasure{};
};

class RangeChanges;

struct HistoryQuery {
  Revision from;  ///< must not be compacted
  std::int64_t last = INT64_MAX;
  ByteView key{};
  ByteView end{};  ///< as etcd's range_end
  /// The page ends with the revision that reaches `max_events`, or with the record that reaches `max_bytes`.
  std::size_t max_events = SIZE_MAX;
  std::size_t max_bytes = 1U << 20;
  bool counts_previous = false;  ///< the previous versions count toward `max_bytes`
  /// Reads as if this were the compacted revision. If it is below the real one, it must be pinned.
  std::optional<std::int64_t> compacted{};
  /// HistoryPage::changes of an earlier page of the same keys, which saves a search of the index.
  std::shared_ptr<RangeChanges> changes{};
  std::size_t max_listed = 1024;  ///< the most changes that a new search lists, at up to 32 bytes each; at least 1
  friend bool operator==(const HistoryQuery&, const HistoryQuery&) = default;
};

/// A page of history for an unsynced watcher.
struct HistoryPage {
  std::vector<Event> events;       ///< ascending; whole revisions, or a part of one if next_sub > 0
  std::int64_t next_revision = 0;  ///< where to resume; above the current revision once all events were read
  std::int64_t next_sub = 0;       ///< > 0 if the page ends partway through the large revision next_revision
  bool pending = false;            ///< records are being fetched; retry after the callback
  /// The changes that the index lists for the following pages, or a search that they continue. May be null.
  std::shared_ptr<RangeChanges> changes{};
};

class IncrementalScan;
class KeyIndex;
struct StandbyState;

class Store : public group::StateMachine {
 public:
  // ---- reads of the applied state; `request` is the client's encoded message ----
  // Serves an etcdserverpb.RangeRequest. On `pending`, call again after `ready`. On `paused`, the response takes more
  // than one step; use scan().
  [[nodiscard]] virtual group::WorkStatus range(ByteView request, Reply& reply, Callback<> ready) = 0;
  [[nodiscard]] virtual std::shared_ptr<IncrementalScan> scan(Buffer request) = 0;
  /// Serves a read-only TxnRequest. On `paused`, the response takes more than one step; call scan_txn() before any
  /// further command is applied.
  [[nodiscard]] virtual group::WorkStatus read_txn(ByteView request, Reply& reply, Callback<> ready) = 0;
  [[nodiscard]] virtual std::shared_ptr<IncrementalScan> scan_txn(Buffer request) = 0;
  /// Serves a HashKVRequest at `revision` (0: current); the reply has the encoded body. It reads no record. For a
  /// large store it returns `pending`, continues with each compact_step(), and calls `ready` at the end.
  [[nodiscard]] virtual group::WorkStatus hash_kv(std::int64_t revision, Reply& reply, Callback<> ready) = 0;

  // ---- for watchers ----
  [[nodiscard]] virtual HistoryPage history(const HistoryQuery& query, Callback<> ready) = 0;
  /// The encoded KeyValue at exactly this revision, for prev_kv. It is absent if a compaction at `compacted` removes
  /// it.
  [[nodiscard]] virtual env::Lookup record_at(Revision at, std::int64_t compacted, Callback<> ready) = 0;
  /// Until the result is destroyed or lost, compaction removes nothing that `revision` or a later one needs.
  [[nodiscard]] virtual std::shared_ptr<IncrementalScan> pin(std::int64_t revision) = 0;

  [[nodiscard]] virtual std::int64_t revision() const = 0;
  [[nodiscard]] virtual std::int64_t compact_revision() const = 0;

  // ---- leases and alarms ----------------------------------------------------------------------------------------
  [[nodiscard]] virtual std::vector<LeaseInfo> leases() const = 0;  ///< sorted by id
  [[nodiscard]] virtual std::vector<Buffer> lease_keys(std::int64_t id) const = 0;
  /// True if this lease has too many keys to list them all at once. Use scan_lease() in that case.
  [[nodiscard]] virtual bool is_large_lease(std::int64_t id) const = 0;
  /// Returns a scan that streams a LeaseTimeToLiveResponse: the already encoded fields in `head`, then the lease's
  /// keys. If it returns null, call it again when `ready` fires.
  [[nodiscard]] virtual std::shared_ptr<IncrementalScan> scan_lease(std::int64_t id, Buffer head, Callback<> ready) = 0;
  [[nodiscard]] virtual std::vector<Alarm> alarms() const = 0;
  [[nodiscard]] virtual const StandbyState& standby() const = 0;
  /// The encoded etcdserverpb.Member that each member published, by member id.
  [[nodiscard]] virtual const std::map<NodeId, Buffer>& members() const = 0;
  /// The minimum Quorate version that this state requires. For the first group's store, this is the version of the
  /// whole cluster.
  [[nodiscard]] virtual quorate::Version cluster_version() const = 0;
  /// The members' URLs from membership changes, formatted by consensus::member_urls_text(). A text that is empty or
  /// starts with a space marks a removed member. Members of the initial cluster may be missing.
  [[nodiscard]] virtual const std::map<NodeId, Buffer>& member_urls() const = 0;

  // ---- users and roles
  [[nodiscard]] virtual const auth::AuthState& auth() const = 0;
  /// True if the log had a command at startup that restricts_access(), and that command is not applied yet.
  [[nodiscard]] virtual bool has_unapplied_restriction() const { return false; }
  /// Returns `none` if the caller has permission to run this command or transaction in the current state.
  [[nodiscard]] virtual Failure check_permission(const auth::Caller& caller, CommandKind kind,
                                                 ByteView request) const = 0;
  /// Like check_permission(), for reading or changing all keys of a lease. An unknown lease has no keys.
  [[nodiscard]] virtual Failure may_use_lease(const auth::Caller& caller, std::int64_t lease,
                                              auth::Access access) const = 0;

  /// Does a bounded slice of background work: physical compaction, saving the index, or a HashKV that a client is
  /// waiting for. Returns true while work remains. The owner must start calling it, between loop iterations, after a
  /// Compact command, a pending hash_kv(), recover() or on_replaced(), and whenever is_index_due() is true.
  virtual bool compact_step(std::size_t max_records) = 0;
  /// True if enough has been written that the index should be saved.
  [[nodiscard]] virtual bool is_index_due() const { return false; }
  /// The urgency of a save of the index that is in progress, for env::share_of().
  [[nodiscard]] virtual double index_urgency() const { return 0; }
  /// An upper bound of the revision records that the engine has now. It is tight unless a compaction is in progress.
  [[nodiscard]] virtual RecordsSize max_stored_revisions() const = 0;
  /// Approximate bytes of all live records, for quota and status.
  [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
  [[nodiscard]] std::uint64_t snapshot_bytes() const override { return size_bytes(); }
  /// The size of the key's latest record; 0 if the key does not exist.
  [[nodiscard]] virtual std::uint64_t record_bytes(ByteView /*key*/) const { return 0; }
  [[nodiscard]] virtual std::uint64_t key_count() const = 0;
  /// For statistics. It includes the changes of a command that is only partly applied. Null only in a fake.
  [[nodiscard]] virtual const KeyIndex* key_index() const { return nullptr; }
  struct IntervalSize {
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
  };
  /// The live keys of an interval. If there are more than `max_visits`, the bytes are those of the whole store.
  /// `range_end` is as in a request, and not empty.
  [[nodiscard]] virtual IntervalSize measure(ByteView /*key*/, ByteView /*range_end*/,
                                             std::uint64_t /*max_visits*/) const {
    return {};
  }
  [[nodiscard]] virtual const StoreStats& stats() const = 0;
};

}  // namespace quorate::etcd::store
