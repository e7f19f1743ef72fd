#pragma once
// A learner of etcd's Raft group. It receives the leader's messages, and writes the committed entries to the spool.
//
// Invariants:
//   1. It never votes.
//   2. It acknowledges only entries that are committed and durable in the spool, because a leader never sends an
//      acknowledged entry again. The exception is in flush().
//   3. Uncommitted entries are kept only for the current term. They then all come from one leader's log, so their
//      indexes identify them.
// Messages may be lost, repeated or reordered. Pure. Owned by the follower.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "etcd/follow/interfaces.h"
#include "etcd/follow/spool.h"

namespace quorate::etcd::follow {

class Learner final : public EtcdLog {
 public:
  /// `id` is the learner's member id in etcd.
  Learner(std::uint64_t id, Spool spool)
      : id_(id), spool_(std::move(spool)), committed_(spool_.last_index()), received_(committed_) {}

  void handle(RaftMessage message);
  /// Writes the newly committed entries, and returns the messages to send. Call it after each batch of messages.
  [[nodiscard]] std::vector<RaftMessage> flush();
  /// Stops following; see LogStatus::stop_reason.
  void leave(std::string reason) { stop({ErrorCode::foreign, std::move(reason)}); }
  /// The leader has begun to send a snapshot. The learner stops responding, or the leader would send it repeatedly.
  void on_snapshot();

  [[nodiscard]] std::uint64_t last_index() const { return spool_.last_index(); }
  [[nodiscard]] LogStatus status() override;
  [[nodiscard]] Result<std::vector<EtcdEntry>> read(std::uint64_t after) override { return spool_.read(after); }
  [[nodiscard]] Status release(std::uint64_t index) override { return spool_.release(index); }

 private:
  void handle_heartbeat(RaftMessage& heartbeat);
  void handle_append(RaftMessage& append);
  void check_member_change(const EtcdEntry& entry);
  void stop(Error reason);
  [[nodiscard]] RaftMessage response(RaftMessage::Type type, std::uint64_t index) const {
    return {.type = type, .to = leader_, .from = id_, .term = term_, .index = index};
  }

  const std::uint64_t id_;
  Spool spool_;
  std::uint64_t committed_;           ///< the last index in the spool or in `unwritten_`
  std::vector<EtcdEntry> unwritten_;  ///< committed entries for the next flush()
  std::uint64_t etcd_commit_ = 0;
  std::uint64_t messages_ = 0;
  std::optional<Error> stop_reason_;
  bool is_silent_ = false;
  std::vector<RaftMessage> responses_;

  // ---- the state of the current term
  std::uint64_t term_ = 0;
  std::uint64_t leader_ = 0;
  std::map<std::uint64_t, EtcdEntry> uncommitted_;  ///< it has gaps if appends have overtaken each other
  std::uint64_t received_;                          ///< the last index before the first gap
  std::size_t early_bytes_ = 0;                     ///< bytes that have arrived after the gap
  std::uint64_t leader_last_ = 0;                   ///< the highest index that the leader is known to have
  std::uint64_t leader_commit_ = 0;
  std::uint64_t acknowledged_ = 0;  ///< reset by heartbeats, because the acknowledgement may be lost
  bool has_append_ = false;         ///< an append awaits its response
  bool rejects_gaps_ = true;        ///< false while a gap is so new that the missing append may still arrive
};

}  // namespace quorate::etcd::follow
