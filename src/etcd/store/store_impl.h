#pragma once
// The implementation of store.h: the state, and the steps of a command. One file for each subject:
//   execute.cc     dispatch, put, delete, leases, alarms, and the basic changes that all of them use
//   range.cc       selecting, sorting and encoding key-value pairs
//   txn.cc         transactions: compare, check, plan, change
//   compaction.cc  removing records that no read can see any more
//   history.cc     records for watchers
//   hash.cc        HashKV and the state's hash
//   authorize.cc   users and roles, and whether a user may execute a command
//   recover.cc     collecting records for the engine; rebuilding memory from them, or from a snapshot (image.h)
//
// A command makes all its checks before its first change, and cannot fail after that. It may stop after any change, to
// wait for a record or because its work limit is reached. The next call continues there (Task). Until the command is
// finished, its changes have the revision revision_ + 1, which nobody else reads.

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "etcd/store/image.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/key_range.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/range_walk.h"
#include "etcd/store/records/record_reader.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/store.h"
#include "etcd/wire/request.h"

namespace quorate::kv {

class StoreImpl final : public Store {
 public:
  StoreImpl(GroupId group, env::RecordStore& records, StoreLimits limits, StoreObserver& observer);
  ~StoreImpl() override { lose_walks(); }

  // ---- StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] state::Execution execute(const EntryId& id, const Buffer& command, state::Work& work,
                                         Callback<> ready) override;
  [[nodiscard]] bool is_executing() const override { return task_.has_value(); }
  void on_time_spent(Duration took) override { execution_counts_.on_time(took, limits_.slow_command, stats_); }
  void skip(LogIndex index) override;
  void configure(LogIndex index, std::span<const NodeId> members,
                 std::span<const state::MemberWithUrls> member_urls) override;
  [[nodiscard]] LogIndex executed() const override { return executed_; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView value) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  void adopt_restored() override;
  void abandon_restore() override;
  void hash_into(Hasher& hasher) const override;

  // ---- Store
  [[nodiscard]] state::Execution range(ByteView request, Reply& reply, Callback<> ready) override;
  [[nodiscard]] std::shared_ptr<RangeWalk> walk(Buffer request) override;
  [[nodiscard]] state::Execution read_txn(ByteView request, Reply& reply, Callback<> ready) override;
  [[nodiscard]] std::shared_ptr<RangeWalk> walk_txn(Buffer request) override;
  [[nodiscard]] state::Execution hash_kv(std::int64_t revision, Reply& reply, Callback<> ready) override;
  [[nodiscard]] HistoryPage history(Revision from, ByteView key, ByteView end, std::size_t max_events,
                                    Callback<> ready) override;
  [[nodiscard]] env::Lookup record_at(std::int64_t main, std::int64_t sub, Event& out, Callback<> ready) override;
  [[nodiscard]] std::int64_t revision() const override { return revision_; }
  [[nodiscard]] std::int64_t compact_revision() const override { return compact_revision_; }
  [[nodiscard]] std::vector<LeaseInfo> leases() const override { return leases_.all(); }
  [[nodiscard]] bool find_lease(std::int64_t id, LeaseInfo& out) const override { return leases_.find(id, out); }
  [[nodiscard]] std::vector<Buffer> lease_keys(std::int64_t id) const override;
  [[nodiscard]] const std::map<NodeId, Buffer>& members() const override { return members_; }
  [[nodiscard]] const std::map<NodeId, Buffer>& member_urls() const override { return member_urls_; }
  [[nodiscard]] quorate::Version cluster_version() const override { return version_.version; }
  [[nodiscard]] std::vector<Alarm> alarms() const override { return {alarms_.begin(), alarms_.end()}; }
  [[nodiscard]] const auth::AuthState& auth() const override { return auth_; }
  [[nodiscard]] Failure may_execute(const auth::Caller& caller, CommandKind kind, ByteView request) const override;
  [[nodiscard]] Failure may_use_lease(const auth::Caller& caller, std::int64_t lease,
                                      auth::Access access) const override;
  bool compact_step(std::size_t max_records) override;
  [[nodiscard]] std::uint64_t size_bytes() const override { return size_bytes_; }
  [[nodiscard]] std::uint64_t key_count() const override { return index_.live_count(); }
  [[nodiscard]] const StoreStats& stats() const override { return stats_; }

 private:
  /// A deletion in progress.
  struct Deletion {
    std::string next_key;  ///< where it continues
    std::int64_t deleted = 0;
    std::vector<Buffer> previous;  ///< the deleted records, if the reply contains them
  };
  /// Whether each transaction executes its success or failure operations. Nested transactions follow their parent.
  struct TxnPath {
    std::vector<bool> branches;
    std::size_t at = 0;
    bool take() { return branches[at++]; }
  };
  /// A transaction in progress. Nested transactions have frames of their own.
  struct TxnFrame {
    codec::TxnFields ops;  ///< the remaining ones
    bool succeeded = false;
    codec::TxnReplyWriter reply;
  };
  struct TxnRun {
    TxnPath path;
    std::vector<TxnFrame> frames;
    codec::RequestOp op;
    bool has_op = false;  ///< `op` is not finished
    std::uint32_t ranges = 0;
    std::uint32_t deletes = 0;
    std::uint32_t ops = 0;  ///< of all kinds but nested transactions
  };
  /// Limits of one step; by default none.
  struct Bound {
    std::size_t keys = SIZE_MAX;
    std::size_t bytes = SIZE_MAX;
  };
  /// A command in progress.
  struct Task {
    EntryId id;
    Buffer bytes;  ///< `command` points into them
    Command command;
    bool wants_reply = false;
    bool is_refused = false;  ///< its caller may not do this
    Bound bound;              ///< what all ranges of a transaction of reads may still read in this step
    Reply reply;
    Deletion deletion;            ///< of the command, or of the transaction's current operation
    std::unique_ptr<TxnRun> txn;  ///< set after the command's checks

    [[nodiscard]] CommandKind kind() const { return static_cast<CommandKind>(command.header.kind); }
  };
  /// A key that a Range found, with its record after it was read.
  struct Found {
    KeyEntry* entry = nullptr;
    VersionInfo info;
    Buffer record;
  };
  struct Selection {
    Failure failure = Failure::none;
    bool is_large = false;  ///< above the limit: the other fields have no meaning
    std::vector<Found> found;
    bool more = false;
    std::int64_t count = 0;
  };
  /// Changes of a command that are not records, kept until the engine has them.
  struct JournalEntry {
    LogIndex index;
    std::int64_t revision = 0;
    std::int64_t compact_revision = 0;
  };
  struct SideOp {
    LogIndex index;
    env::RecordBatch::Op op;
  };

  /// A HashKV in progress, or the last finished one (is_active false), whose result never changes.
  struct HashJob {
    std::int64_t upto = -1;
    std::int64_t compacted = -2;        ///< versions that a compaction at this revision removes are left out
    std::int64_t store_compacted = -2;  ///< the store's compacted revision when the job began
    bool is_active = false;
    std::uint32_t hash = 0;
    std::string next_key;                        ///< first the index is searched for versions up to `compacted`,
    std::vector<std::pair<Revision, bool>> old;  ///< with a flag: a compaction at `upto` would keep this version;
    bool keeps_any = false;
    bool has_old = false;
    std::size_t next_old = 0;  ///< then they are hashed,
    Revision next;             ///< and then all later revisions
    Revision asked_ahead;      ///< the last revision from which a page was read ahead
    bool is_fetching = false;
    /// Versions known from the last compaction, instead of `old`: see hash.cc
    std::vector<std::pair<Version, bool>> known;
  };

  /// The versions that the last Compact command removed, for a HashKV at exactly its revision. Not kept over a restart.
  struct LastCompaction {
    std::int64_t before = -1;      ///< the compacted revision before that command
    bool is_known = false;         ///< false: after a restart or a snapshot, or if it removed too many
    std::vector<Version> removed;  ///< versions that existed before that command
  };

  // execute.cc
  [[nodiscard]] state::Execution run(Task& task);
  [[nodiscard]] state::Execution run_put(Task& task);
  [[nodiscard]] state::Execution run_delete_range(Task& task);
  [[nodiscard]] state::Execution run_txn(Task& task);
  void run_compact(Task& task);
  void run_lease_grant(Task& task);
  [[nodiscard]] state::Execution run_lease_revoke(Task& task);
  void run_alarm(Task& task);
  void finish_command(LogIndex index);
  /// Drops the command in progress, because a snapshot replaced the state.
  void drop_command();
  /// The revision that the command in progress makes, or the last one if it has changed nothing.
  [[nodiscard]] std::int64_t index_revision() const { return changes_ == 0 ? revision_ : revision_ + 1; }
  /// The newest revision that the current reader sees: a command sees its own changes.
  [[nodiscard]] std::int64_t visible_revision() const { return is_in_command_ ? index_revision() : revision_; }
  [[nodiscard]] RecordReader& reader() { return is_in_command_ ? command_reader_ : reader_; }
  [[nodiscard]] KeyEntry* find_live(ByteView key) const;
  /// Reads a record that must exist. False if it is being fetched.
  bool read_value(const Version& at, Buffer& value);
  void put(ByteView key, ByteView value, std::int64_t lease);
  void erase(KeyEntry& entry);
  /// Deletes the live keys of a range. Stops when it must wait for a record or its work limit is reached.
  [[nodiscard]] state::Execution erase_range(const codec::DeleteRangeRequest& request, bool wants_reply,
                                             Deletion& deletion);
  /// Requests the records of the next live keys too, when one of them must be fetched anyway.
  void fetch_ahead(KeyIndex::Cursor at, const KeyRange& range);
  void note_lease(const KeyEntry& entry);
  /// The key-value pairs of records.
  [[nodiscard]] static std::vector<ByteView> pairs_of(const std::vector<Buffer>& records);
  void add_change(NewRecord record, const Version& at, Event event);
  [[nodiscard]] Version make_version(const NewRecord& record, bool tombstone) const;
  /// The live keys of a range, ascending.
  void live_keys(const KeyRange& range, std::vector<KeyEntry*>& out) const;
  void add_side_op(LogIndex index, env::RecordBatch::Op op) { side_ops_.push_back({index, std::move(op)}); }

  // members.cc
  void run_publish_member(Task& task);
  void run_raise_version(Task& task);
  void run_next_version_mark(Task& task);
  void set_version(LogIndex index, VersionRecord record);

  // authorize.cc
  [[nodiscard]] bool is_allowed(Task& task) const;
  [[nodiscard]] Failure may_put(const auth::Caller& caller, const codec::PutRequest& request) const;
  [[nodiscard]] Failure may_delete(const auth::Caller& caller, const codec::DeleteRangeRequest& request) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, const codec::TxnRequest& txn) const;
  [[nodiscard]] Failure may_run(const auth::Caller& caller, const codec::RequestOp& op) const;
  void run_auth(Task& task);
  void give_token(Task& task, const auth::Request& request);

  // range.cc
  void select(const codec::RangeRequest& request, const Bound& bound, Selection& out);
  [[nodiscard]] static bool is_within(const Bound& bound, const std::vector<Found>& found);
  void select_one(const codec::RangeRequest& request, std::int64_t revision, Selection& out) const;
  [[nodiscard]] std::optional<std::int64_t> count_at(const KeyRange& range, std::int64_t revision,
                                                     std::size_t most) const;
  void gather(const KeyRange& range, std::int64_t revision, std::size_t limit, std::vector<Found>& out) const;
  void gather_last(const KeyRange& range, std::size_t limit, std::vector<Found>& out) const;
  void sort_by_value(Selection& selection, bool descend);
  void read_found(const codec::RangeRequest& request, std::vector<Found>& found);
  [[nodiscard]] bool is_compaction_held();
  void lose_walks();
  /// Calls use(fields) with the encoded pairs of a complete selection.
  template <class Use>
  void with_fields(const codec::RangeRequest& request, const Selection& selection, Use use);

  // txn.cc
  [[nodiscard]] bool compare(const codec::CompareRequest& request);
  [[nodiscard]] bool compare_entry(const codec::CompareRequest& request, const KeyEntry* entry);
  void choose_path(const codec::TxnRequest& txn, std::vector<bool>& branches);
  [[nodiscard]] bool all_true(codec::TxnFields compares);
  [[nodiscard]] Failure check_path(const codec::TxnRequest& txn, TxnPath& path) const;
  [[nodiscard]] state::Execution run_ops(Task& task);
  [[nodiscard]] state::Execution run_op(Task& task);
  [[nodiscard]] state::Execution apply_range(const codec::RangeRequest& request, Task& task,
                                             codec::TxnReplyWriter& reply);
  /// False if the previous value is being fetched; then nothing changed. `previous` gets its record if it is needed.
  [[nodiscard]] bool apply_put(const codec::PutRequest& request, bool wants_reply, Buffer& previous);
  void fetch_ahead(codec::TxnFields ops, bool wants_reply);

  // history.cc
  void fetch_history(std::int64_t main, std::int64_t sub, std::int64_t last);
  [[nodiscard]] Event make_event(const RecordView& view, Revision at, const Buffer& value) const;

  // hash.cc
  void hash_step();
  void hash_slice();
  [[nodiscard]] bool hash_find_old();
  [[nodiscard]] bool hash_find_known();
  void hash_fold();
  void hash_read();
  void hash_prefetch();
  void on_hash_fetched(std::uint64_t);

  // compaction.cc
  bool compact_slice(std::size_t max_records);
  std::size_t compact_entry(KeyEntry& entry, std::size_t max_records);
  void erase_record(const Version& version);
  void remember_removed(const KeyEntry& entry, std::size_t count);

  // recover.cc
  void take_over_restored();
  void retire(std::unique_ptr<Image> image);

  const GroupId group_;
  RecordKeys keys_;
  env::RecordStore& records_;
  const StoreLimits limits_;
  StoreObserver& observer_;

  KeyIndex index_;
  RecentRecords recent_;
  ValueCache cache_;
  RecordReader reader_;          ///< for reads
  RecordReader command_reader_;  ///< for the command in progress, so that reads cannot evict its records
  LeaseTable leases_;
  std::set<Alarm> alarms_;
  std::map<NodeId, Buffer> members_;      ///< as each member published it
  std::map<NodeId, Buffer> member_urls_;  ///< an empty text: the member was removed
  VersionRecord version_;
  auth::AuthState auth_;
  std::int64_t revision_ = 1;
  std::int64_t compact_revision_ = -1;
  /// The compacted revision of a restored cluster whose revision was raised. No command made it, so it has no records.
  std::int64_t revision_without_records_ = -1;
  LogIndex executed_;
  std::uint64_t size_bytes_ = 0;

  // ---- the command in progress
  std::optional<Task> task_;
  bool is_in_command_ = false;  ///< true inside execute()
  state::Work* work_ = nullptr;
  /// Previous leases of the keys that it changed
  std::vector<std::pair<const KeyEntry*, std::int64_t>> leases_before_;
  std::vector<Callback<>> after_command_;  ///< reads that wait for the end of the command
  /// Number of changes so far, which is the next sub-revision
  std::int64_t changes_ = 0;
  NewRecord last_record_;  ///< of the last change
  std::vector<Event> events_;
  /// TxnPath::branches of the last transaction of reads that was too large for one step
  std::vector<bool> large_txn_;
  std::string scratch_;          ///< encoded pairs of a keys_only reply
  std::vector<ByteView> views_;  ///< the pairs of a reply

  // ---- for the engine
  Ring<JournalEntry> journal_;
  Ring<SideOp> side_ops_;
  LogIndex collected_;
  JournalEntry engine_has_{{}, 1, -1};  ///< the state at the index that was collected last

  // ---- compaction
  LogIndex compact_index_;           ///< of the last Compact command
  std::int64_t pass_revision_ = -1;  ///< the compacted revision of the current pass over the index
  bool compacting_ = false;
  std::string pass_key_;          ///< where the pass continues
  std::vector<Version> removed_;  ///< scratch
  LastCompaction last_compaction_;

  std::unique_ptr<Image> restoring_;  ///< the state that is built from an arriving snapshot
  Generation restoring_generation_;
  std::vector<std::unique_ptr<Image>> retired_;  ///< replaced or abandoned states; their memory is freed in slices

  StoreStats stats_;
  ExecutionCounts execution_counts_;

  std::vector<std::weak_ptr<RangeWalker>> walks_;
  HashJob hash_job_;
  std::vector<Callback<>> hash_waiters_;
};

}  // namespace quorate::kv
