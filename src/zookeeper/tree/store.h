#pragma once
// The replicated state behind ZooKeeper's API: the tree of znodes, and the clients' sessions.
//
// Invariants:
//   1. Zxids always increase, by one within a term. The first zxid of a term has the term in its upper half,
//      as in ZooKeeper. If the lower half overflows, it carries into the upper half; no election is needed.
//   2. A client's write is applied only if it comes from the session's latest connection, and directly follows the
//      client's previous write. Otherwise it changes nothing and consumes no zxid. This preserves the order of a
//      client's writes even if they were forwarded to different leaders.
//   3. Ephemeral nodes are deleted by the entry that ends their session. If there are many, several calls of apply()
//      delete them. In between, is_readable() is false.
//   4. Each write of a batch is a separate transaction, with its own zxid and reply. apply() may pause between two
//      of them, and the tree may be read then. The storage engine receives only whole entries, except for the
//      end of a large session (unsaved_records.h).
// Owned by the service, on the loop.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "env/record_store.h"
#include "group/state_machine/command.h"
#include "group/state_machine/record_space.h"
#include "group/state_machine/state_machine.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/record.h"
#include "zookeeper/tree/reply_writer.h"
#include "zookeeper/tree/tree.h"
#include "zookeeper/tree/unsaved_records.h"

namespace quorate::zookeeper::tree {

struct Reply {
  ErrorCode error = ErrorCode::ok;
  std::int64_t zxid = 0;         ///< the zxid of the tree's latest change
  bool is_out_of_order = false;  ///< rejected because the client's previous write is missing
  Buffer body{};                 ///< as on the wire, after the header
  std::int64_t session = 0;      ///< the session id; set by a successful connect command
  bool is_last = true;           ///< false: the command is a batch, and further replies follow
  std::uint64_t work = 0;        ///< as Cost::work
};

/// Receives the effects of an applied command on every replica, in the order in which the methods are declared. Called
/// inside apply(), after a whole transaction has been applied to the tree.
class StoreObserver {
 public:
  virtual ~StoreObserver() = default;
  /// True if on_reply() needs the body of the reply to this request.
  [[nodiscard]] virtual bool wants_reply(const group::RequestOrigin& origin) const = 0;

  /// Called when a write has succeeded or failed; Tree::changes() has its effects. For a `close_session`, it is called
  /// before the session's ephemeral nodes are deleted. A ToolCommand has the session 0.
  virtual void on_write(const group::RequestOrigin& /*origin*/, const WriteCommand& /*write*/, const Reply& /*reply*/) {
  }
  /// Called with the changes of one zxid. Their ACL ids are valid only during the call.
  virtual void on_changes(std::int64_t zxid, std::span<const Change> changes) = 0;
  /// True if apply() should pause, so that the events of the changes can be sent.
  [[nodiscard]] virtual bool must_send_events() { return false; }
  /// Called when a change has made a subtree exceed its soft quota.
  virtual void on_quota_exceeded(const ExceededQuota& /*quota*/) {}
  /// Called when a session is opened, or resumed on another connection.
  virtual void on_session_connected(std::int64_t id, const Session& session) = 0;
  virtual void on_session_ended(std::int64_t id) = 0;
  virtual void on_reply(const group::RequestOrigin& origin, Reply reply) = 0;
  /// Called after a snapshot has replaced the whole state.
  virtual void on_replaced() = 0;
  /// Called when the state up to this zxid has become durable in the storage engine. Not called inside apply().
  virtual void on_saved(std::int64_t /*zxid*/) {}
};

class Store final : public group::StateMachine {
 public:
  /// `runs_as`: the version whose behaviour this node follows. `max_deferred_saves`: see ZnodeConfig.
  Store(GroupId group, env::RecordStore& records, StoreObserver& observer, Version runs_as = kNewestVersion,
        HashKey hash_key = {}, std::uint32_t max_deferred_saves = 0);

  [[nodiscard]] const Tree& tree() const { return live_->tree; }
  [[nodiscard]] std::int64_t zxid() const { return live_->zxid; }
  [[nodiscard]] group::RecordSpace record_space() const { return {group_, live_->generation}; }
  [[nodiscard]] std::int64_t next_zxid(Term term) const;
  [[nodiscard]] std::uint64_t memory_bytes() const override {
    constexpr std::uint64_t kSessionBytes = 96;
    return live_->tree.nodes().memory_bytes() + live_->tree.acls().memory_bytes() + sessions().size() * kSessionBytes;
  }
  [[nodiscard]] const std::map<std::int64_t, Session>& sessions() const { return live_->sessions; }
  [[nodiscard]] const Session* find_session(std::int64_t id) const;
  /// The session that the current entry is closing, or 0.
  [[nodiscard]] std::int64_t closing_session() const { return closing_ ? closing_->session : 0; }

  /// False while a transaction is only partly applied.
  [[nodiscard]] bool is_readable() const { return !closing_.has_value(); }

  // group::StateMachine
  [[nodiscard]] Result<LogIndex> recover(Generation generation) override;
  [[nodiscard]] group::WorkStatus apply(const EntryId& id, const Buffer& command, group::Work& work,
                                        Callback<> ready) override;
  [[nodiscard]] bool is_applying() const override { return closing_.has_value() || batch_.has_value(); }
  [[nodiscard]] std::uint64_t additional_writes() const override { return additional_writes_; }
  void skip(LogIndex index) override { live_->index = index; }
  [[nodiscard]] LogIndex applied() const override { return live_->index; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override;
  [[nodiscard]] bool has_partial_records() const override { return has_partial_records_; }
  void on_saved(LogIndex index) override;
  void begin_restore(Generation generation) override;
  [[nodiscard]] Status restore(ByteView key, ByteView value) override;
  [[nodiscard]] Result<LogIndex> finish_restore() override;
  [[nodiscard]] std::uint64_t restored_memory_bytes() const override;
  void defer_restore() override;
  void adopt_restored() override;
  void abandon_restore() override { restored_.reset(); }
  void hash_into(Hasher& hasher) const override;
  [[nodiscard]] bool is_comparable() const override { return live_->index >= comparable_from_; }
  void open_view(const std::shared_ptr<group::StateView>& view) override;

 private:
  struct State {
    explicit State(HashKey hash_key) : tree(hash_key) {}
    Tree tree;
    std::map<std::int64_t, Session> sessions;
    /// Caches the entry of `sessions` for the most recent writer, to avoid repeated lookups in a batch.
    std::pair<const std::int64_t, Session>* last_writer = nullptr;
    std::int64_t zxid = 0;
    LogIndex index;
    Generation generation;
    Term fence;                        ///< see group::is_from_deposed_leader()
    bool has_record = false;           ///< used only during a restore: the state record was found
    bool is_deferred = false;          ///< used only during a restore: all other records are skipped
    std::optional<SessionEnd> ending;  ///< used only during a restore: StateRecord::ending
  };
  /// The session that the current entry is closing, while its ephemeral nodes are being deleted.
  struct ClosingSession {
    std::int64_t session = 0;
    Stamp stamp;
    group::RequestOrigin origin;
    bool is_large = false;
  };
  /// The remaining writes of the current entry.
  struct Batch {
    Buffer bytes;  ///< owns the memory that `rest` points into
    group::CommandHeader header;
    WriteBatchCommand rest;
  };

  /// Applies the next transaction of the entry. If that transaction closes a session, this only sets closing_.
  void begin_transaction(const Buffer& bytes, const EntryId& id, group::Work& work);
  void begin(const Buffer& bytes, const EntryId& id);
  void connect(const group::Command& command, const EntryId& id);
  void write_one(const group::Command& command, const EntryId& id);
  void begin_batch(const Buffer& bytes, const group::Command& command, const EntryId& id);
  void continue_batch(const EntryId& id);
  void write(const WriteCommand& request, const group::CommandHeader& header, const EntryId& id);
  void expire(const group::Command& command, const EntryId& id);
  void checkpoint(const group::Command& command, const EntryId& id);
  void apply_tool_command(const group::Command& command, const EntryId& id);
  /// Changes the tree, and returns the reply.
  [[nodiscard]] Reply change(Operation operation, ByteView body, const Caller& caller, std::int64_t session,
                             const group::CommandHeader& header, const EntryId& id);
  void begin_closing_session(std::int64_t session, const group::CommandHeader& header, const EntryId& id);
  /// Completes the end of a session that the restored records have only in part.
  void resume_closing_session();
  /// Deletes ephemeral nodes of the closing session until `work` is used up. Returns false if some remain.
  [[nodiscard]] bool erase_ephemerals(group::Work& work);
  void finish_closing_session();
  [[nodiscard]] std::int64_t new_session(const EntryId& id, NodeId origin) const;
  /// Allocates the next zxid.
  [[nodiscard]] std::int64_t take_zxid(Term term);

  /// Builds `restored_` from the engine. Blocking.
  [[nodiscard]] Status load(Generation generation);

  void report_reply(const group::RequestOrigin& origin, Reply reply);
  /// Reports the changes to the observer and to unsaved_.
  void report_changes(std::int64_t zxid);
  void end_step();
  /// A step is a run of log entries whose records are saved together (unsaved_records.h). Ends the open step if it is
  /// full, so that encoding its records does not block the loop for long. Called after each entry.
  void end_full_step();
  /// True if saving the latest changes should wait, because the next entries will probably change the same records.
  [[nodiscard]] bool defer_step();

  const GroupId group_;
  env::RecordStore& records_;
  StoreObserver& observer_;
  const Version runs_as_;
  const HashKey hash_key_;
  const std::uint32_t max_deferred_saves_;
  std::unique_ptr<State> live_;
  std::unique_ptr<State> restored_;
  std::optional<ClosingSession> closing_;
  std::optional<Batch> batch_;
  std::uint64_t additional_writes_ = 0;
  ReplyWriter replies_;
  UnsavedRecords unsaved_;
  LogIndex step_end_;                 ///< end of the last run of entries whose records were encoded (unsaved_records.h)
  std::uint32_t deferred_saves_ = 0;  ///< how often collect() has postponed saving the latest changes
  LogIndex deferred_at_;              ///< the applied index at the last call of defer_step()
  LogIndex collected_;                ///< log index of the last step passed to the storage engine
  bool has_partial_records_ = false;
  LogIndex comparable_from_;  ///< before this index, the state has effects of a later entry
  /// The StateRecord of each batch of entries that the storage engine has received, but may not have made durable yet.
  std::deque<StateRecord> unconfirmed_;
};

}  // namespace quorate::zookeeper::tree
