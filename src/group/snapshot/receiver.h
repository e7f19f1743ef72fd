#pragma once
// Receives a snapshot. Its chunks become a new generation of records, and a second state in memory, while the old state
// still serves. One frame of the log then replaces the old state with the new one. A group::FileStateMachine writes the
// chunks to its own files instead. If memory is short, the second state is not built (StateMachine::defer_restore()).
//
//  nothing  --an offer that the core accepts-->  arriving   (timeout, failure or another offer: back to nothing)
//  arriving --last chunk, checksums match---->   settling   (the engine makes the records durable)
//  settling --records durable---------------->   settled    (the state machine may still need its old state)
//  settled  --offer of an earlier snapshot--->   arriving
//  settled  --the state machine agrees------->   adopted    (the core has written the frame that adopts the snapshot)
//  adopted  --frame durable------------------>   nothing    (the old generation is dropped, and the sender is notified)
//
// Invariants:
// 1. Until the frame is durable, the old state is complete in memory and on disk.
// 2. Chunks are accepted only in order, and the snapshot only if its overall checksum matches.
// 3. A snapshot is adopted only after the engine has all of it durably.
// 4. An incarnation never uses a generation twice. If a crash leaves a part of a generation, the next start drops it.
// 5. A range holds a snapshot slot while its chunks arrive. While it waits for a slot, it responds to offers with an
//    empty window.
// 6. A snapshot is dropped before it exhausts the disk, because the node's other groups need that space. Offers are
//    then ignored for a while. An offer that has its size is refused at once, with the space that is missing.
// 7. Only a probe shows that chunks are lost. Link events do not end a transfer: see silence.h.
// Owned by the replica's runtime, on the node's loop.

#include <memory>
#include <optional>

#include "consensus/contract/input.h"
#include "env/record_store.h"
#include "env/timer.h"
#include "group/concurrency_limit.h"
#include "group/host_context.h"
#include "group/snapshot/message.h"
#include "group/snapshot/receive_window.h"
#include "group/snapshot/sender.h"
#include "group/state_machine/file_state_machine.h"
#include "group/state_machine/state_machine.h"

namespace quorate::group {

/// The replica, as the receiver sees it.
class SnapshotReceiverOwner {
 public:
  virtual ~SnapshotReceiverOwner() = default;
  /// Asks the core whether it accepts an offer.
  [[nodiscard]] virtual bool wants(NodeId from, const SnapshotOffer& offer) = 0;
  /// Passes a complete and durable snapshot to the core. Returns true if the core adopted it; on_adopted_durable() then
  /// follows.
  [[nodiscard]] virtual bool adopts(const consensus::SnapshotReceived& snapshot) = 0;
  /// True while the storage engine has not durably stored the index passed to Replica::persist_commit(). Until then, no
  /// snapshot may replace the current state.
  [[nodiscard]] virtual bool awaits_persisted_commit() const = 0;
};

class SnapshotReceiver {
 public:
  /// `last_used`: the highest generation of which the engine may have records.
  SnapshotReceiver(GroupId group, Generation present, Generation last_used, HostContext& node,
                   const SnapshotLimits& limits, StateMachine& state_machine, SnapshotReceiverOwner& owner,
                   Callback<const SnapshotEvent&> on_event)
      : group_(group),
        node_(node),
        limits_(limits),
        state_machine_(state_machine),
        files_(dynamic_cast<FileStateMachine*>(&state_machine)),
        owner_(owner),
        on_event_(on_event),
        present_(present),
        last_used_(last_used) {}
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  void on_offer(NodeId from, const SnapshotOffer& offer);
  void on_chunk(NodeId from, SnapshotSession session, ReceiveWindow::Arrival chunk);
  void on_probe(NodeId from, const SnapshotProbe& probe);
  void on_end(NodeId from, const SnapshotEnd& end);
  void on_peer_up(NodeId node);
  void on_peer_down(NodeId node);
  /// Called when a file-based state machine is no longer behind in restoring the received data.
  void on_files_caught_up() { resume(); }
  /// Called when the log frame that adopts the snapshot is durable.
  void on_adopted_durable();
  /// Ends the current transfer, if there is one. Must not be called once the replica has switched to that snapshot.
  void cancel();
  void stop();
  /// Drops the records of every generation but the current one. Does nothing while a snapshot is arriving; in that case
  /// the next start drops them.
  [[nodiscard]] Status drop_others();

  /// The generation (a key prefix that changes with each installed snapshot) of the records in use.
  [[nodiscard]] Generation present() const { return present_; }
  /// The highest generation for which the storage engine may hold records.
  [[nodiscard]] Generation last_used() const { return last_used_; }
  /// When the current transfer began; none: no snapshot is arriving.
  [[nodiscard]] std::optional<Instant> receives_since() const {
    return incoming_ ? std::optional(incoming_->began) : std::nullopt;
  }
  /// A sender that has been silent for `stall_timeout` does not count.
  [[nodiscard]] bool receives_from_other_than(NodeId node) const;

 private:
  enum class Stage : std::uint8_t { arriving, settling, settled, adopted };
  struct Incoming {
    Incoming(SnapshotReceiver& receiver, Generation number);
    NodeId from;
    SnapshotOffer offer;
    Generation generation;
    Stage stage = Stage::arriving;
    ReceiveWindow window;
    std::uint32_t sum = 0;
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
    Instant began;
    Instant heard;  ///< the last sign that the transfer continues
    std::optional<Instant> engine_stalled_since;
    Instant reported_at;
    env::Timer timer;
    env::Timer engine_poll;  ///< armed while the transfer is paused for the storage engine
  };

  struct Waiting {
    NodeId from;
    SnapshotOffer offer;
    Instant heard;
  };

  /// True if the offer may replace the current transfer.
  [[nodiscard]] bool yields_to(NodeId from, const SnapshotOffer& offer) const;
  /// Claims a snapshot slot for the offer. Returns false if the offer must wait for one.
  [[nodiscard]] bool has_slot_for(NodeId from, const SnapshotOffer& offer);
  void on_slot(std::uint64_t);
  void stop_waiting();
  void begin(NodeId from, const SnapshotOffer& offer);
  [[nodiscard]] bool are_files_behind() const { return files_ != nullptr && files_->is_restore_behind(); }
  [[nodiscard]] bool is_arriving() const { return incoming_ && incoming_->stage == Stage::arriving; }
  [[nodiscard]] bool is_current(NodeId from, SnapshotSession session) const {
    return incoming_ && incoming_->from == from && incoming_->offer.session == session;
  }
  [[nodiscard]] std::optional<std::string_view> reason_to_give_up() const;
  void want(SnapshotChunkRequest request = {});
  [[nodiscard]] bool is_engine_stalled();
  void poll_engine(std::uint64_t);
  void resume();
  void store_ready_chunks(std::uint64_t);
  [[nodiscard]] Status store_chunk(const SnapshotChunk& chunk);
  void settle(const SnapshotChunk& last);
  void on_files_settled(std::uint64_t generation, Status settled);
  void on_durable(std::uint64_t generation, Status flushed);
  void adopt_if_allowed();
  void on_timer(std::uint64_t generation);
  [[nodiscard]] std::uint64_t stored_bytes() const { return incoming_ ? incoming_->bytes : 0; }
  /// The free space that the disk lacks for `more_bytes` beside stored_bytes().
  [[nodiscard]] std::uint64_t missing_bytes(const SnapshotOffer& offer, std::uint64_t more_bytes) const;
  [[nodiscard]] bool lacks_space() const { return missing_bytes(incoming_->offer, 0) != 0; }
  void refuse_for_space();
  void refuse(std::string_view reason);
  /// Drops the partially received snapshot, and notifies the sender.
  void give_up(SnapshotEnd::Outcome outcome);
  void end(SnapshotEnd::Outcome outcome);
  void drop(Generation generation);
  void notify(SnapshotEvent::What what, std::string_view reason = {});
  void send(NodeId to, const SnapshotMessage& message);

  GroupId group_;
  HostContext& node_;
  const SnapshotLimits& limits_;
  StateMachine& state_machine_;
  FileStateMachine* const files_;  ///< the same state machine, if it is file-based
  SnapshotReceiverOwner& owner_;
  Callback<const SnapshotEvent&> on_event_;
  Generation present_;
  Generation last_used_;
  std::unique_ptr<Incoming> incoming_;
  std::unique_ptr<Waiting> waiting_;  ///< the latest offer, while it waits for `slot_` to be granted
  std::unique_ptr<SnapshotSlots::Claim> slot_;
  Instant ignores_offers_until_{};
  bool stopped_ = false;
};

/// The highest generation of the group that has records in the engine; at least `min`.
[[nodiscard]] Generation highest_generation(env::RecordStore& records, GroupId group, Generation min);
/// Deletes the group's records of all generations except `present` from the engine. Called at startup.
[[nodiscard]] Status drop_other_generations(env::RecordStore& records, GroupId group, Generation present);

}  // namespace quorate::group
