#pragma once
// Sends snapshots of one replica's records to followers that need entries which the log no longer has.
//
// A session is one transfer to one follower. It reads a pinned view of the group's records in the engine, off the loop,
// chunk by chunk. For a group::FileStateMachine it reads that state machine's files instead.
// Invariants:
// 1. At most a window of full chunks is in memory per session, and no chunk is sent before the receiver asks for it.
// 2. Each session that the core asked for is reported to it once, as delivered or not. The exception is a session that
//    is replaced by one with a newer view: it ends without a report.
// 3. The log keeps all entries after a snapshot that is being sent: see oldest().
// 4. A range's replica holds one of the node's limited snapshot slots (concurrency_limit.h) from before its session
//    begins until all chunks have arrived.
// 5. A chunk is sent again only if the receiver reports it as lost. Link events do not end a session: see silence.h.
// Owned by the replica's runtime, on the node's loop.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "consensus/contract/input.h"
#include "env/record_store.h"
#include "env/timer.h"
#include "group/concurrency_limit.h"
#include "group/group_events.h"
#include "group/host_context.h"
#include "group/snapshot/message.h"
#include "group/snapshot/send_window.h"
#include "group/snapshot_limits.h"
#include "group/state_machine/file_state_machine.h"
#include "group/state_machine/state_machine.h"
#include "group/transfer_pacer.h"

namespace quorate::group {

class SnapshotSender {
 public:
  using Source = std::variant<std::shared_ptr<env::RecordCursor>, std::shared_ptr<SnapshotFile>>;

  /// `ended` tells the core how a session ended. `on_event` reports its beginning, its progress and its end.
  SnapshotSender(GroupId group, Incarnation incarnation, HostContext& node, const SnapshotLimits& limits,
                 const TransferOwner& owner, Callback<const consensus::SnapshotSent&> ended,
                 Callback<const SnapshotEvent&> on_event)
      : group_(group),
        node_(node),
        limits_(limits),
        owner_(owner),
        ended_(ended),
        on_event_(on_event),
        first_session_(incarnation.value() << 24) {}
  ~SnapshotSender() { stop(); }
  SnapshotSender(const SnapshotSender&) = delete;
  SnapshotSender& operator=(const SnapshotSender&) = delete;

  /// Claims a snapshot slot for a range; call it before begin(). Ends any earlier session with node `to`. Returns false
  /// if no slot is free; `granted` is then called once one is.
  [[nodiscard]] bool claim_slot(NodeId to, Callback<> granted);
  /// Ends the wait for a slot to send to `node`, if there is one, and reports the snapshot as not delivered.
  void cancel_claim(NodeId node);
  /// Starts sending a snapshot to `to`, under a new session number. `records` reads the whole state as of `content.id`.
  void begin(NodeId to, SnapshotOffer content, Source records);
  void on_chunk_request(NodeId from, const SnapshotChunkRequest& want);
  void on_end(NodeId from, const SnapshotEnd& end);
  /// Asks `node` at once where its transfer stands. Without probes, the receiver takes the initiative.
  void on_peer_up(NodeId node);
  /// Ends all sessions. Called when this replica steps down.
  void cancel_all();
  void stop();

  /// True if `node` has refused the last snapshot for lack of space, and another would probably be prepared in vain.
  [[nodiscard]] bool waits_for_space(NodeId node) const;
  /// The lowest index of any snapshot being sent; none if there is no transfer. The log must keep all later entries,
  /// because the receiver needs them next.
  [[nodiscard]] std::optional<LogIndex> oldest() const;
  /// The last index of the snapshot that is being sent to `node`; none if there is no such transfer.
  [[nodiscard]] std::optional<LogIndex> index_for(NodeId node) const;
  /// The age of the oldest transfer that a receiver has accepted; zero if there is none.
  [[nodiscard]] Duration sending_time() const;
  /// How long the last snapshot that was delivered to `node` took; zero if there was none.
  [[nodiscard]] Duration last_delivery_time(NodeId node) const;

 private:
  struct Session {
    Session(SnapshotSender& sender, SnapshotSession session)
        : number(session),
          window(session, Callback<>::to<&SnapshotSender::on_chunk_ready>(&sender, session)),
          timer(sender.node_.loop, Callback<>::to<&SnapshotSender::on_timer>(&sender, session)) {}
    const SnapshotSession number;
    NodeId to;
    EntryId id;
    consensus::Membership membership;
    bool replaces_payloads = false;  ///< the snapshot is sent in response to a PayloadRequest
    Lineage lineage;
    std::uint64_t size_bytes = 0;
    std::uint64_t missing_bytes = 0;  ///< see SnapshotEnd
    Source records;
    SendWindow window;
    std::uint64_t next = 0;      ///< the next chunk to send
    std::uint64_t sent_end = 0;  ///< each chunk below it was sent at least once
    std::uint64_t wanted_end = 0;
    std::uint64_t round = 1;              ///< see SnapshotProbe
    std::uint32_t fruitless_rounds = 0;   ///< rounds since the last acknowledged chunk
    std::deque<Instant> acknowledged_at;  ///< for each of the latest chunks; at most a window of them
    Duration round_trip{};                ///< of the offer
    std::unique_ptr<SnapshotSlots::Claim> slot;
    bool has_response = false;
    bool is_far = false;  ///< one window of slices per round trip would be less than the paced rate
    bool is_reading = false;
    bool is_read = false;  ///< all records were read
    std::uint32_t sum = 0;
    std::uint64_t sent_records = 0;
    std::uint64_t sent_bytes = 0;
    std::uint64_t wire_bytes = 0;
    Instant began;
    Instant heard;  ///< when the last chunk request arrived
    Instant offered;
    Instant resume_at;    ///< the end of the pause after the last paced chunk
    Instant reported_at;  ///< when the last progress report was made
    env::Timer timer;
  };

  /// A receiver's refusal for lack of space. It ends when the receiver's gossip shows the space, or after a pause.
  struct Refusal {
    std::uint64_t needed_free_bytes = 0;
    Duration pause{};  ///< doubles with each refusal
    Instant expires{};
  };

  [[nodiscard]] std::uint64_t free_bytes_of(NodeId node) const;
  [[nodiscard]] Session* find(SnapshotSession number);
  void replace_session(NodeId to);
  void offer(Session& session);
  void ask(Session& session);
  void acknowledge(Session& session, std::uint64_t next);
  [[nodiscard]] std::size_t window_chunks(const Session& session) const;
  [[nodiscard]] bool has_timed_out(const Session& session) const;
  void give_up(Session& session);
  [[nodiscard]] bool is_paced(const Session& session) const;
  void on_first_response(Session& session, const SnapshotChunkRequest& want);
  void on_chunk_ready(std::uint64_t number) { pump(*find(number)); }
  [[nodiscard]] std::size_t next_chunk_bytes(const Session& session) const;
  void pump(Session& session);
  void read_ahead(Session& session);
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void add_page(Session& session, const env::RecordPage& page);
  void add_chunk(Session& session, env::RecordPage page);
  void on_timer(std::uint64_t number);
  void send(NodeId to, const SnapshotMessage& message);
  void notify(Session& session, SnapshotEvent::What what);
  void end(Session& session, bool delivered);
  void erase(Session& session);

  GroupId group_;
  HostContext& node_;
  const SnapshotLimits& limits_;
  const TransferOwner& owner_;
  Callback<const consensus::SnapshotSent&> ended_;
  Callback<const SnapshotEvent&> on_event_;
  const SnapshotSession first_session_;
  std::uint64_t sessions_begun_ = 0;
  std::map<NodeId, std::unique_ptr<SnapshotSlots::Claim>> claims_;  ///< by follower, until its session begins
  std::vector<std::unique_ptr<Session>> sessions_;                  ///< at most one per follower
  std::map<NodeId, Duration> delivery_times_;
  std::map<NodeId, Refusal> refusals_;
};

}  // namespace quorate::group
