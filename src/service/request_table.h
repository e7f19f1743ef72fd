#pragma once
// The table of pending requests. Their slots are reused and found by number without a search. Their deadlines are in a
// timer wheel.
//
// This is the request engine's private table; other components use PendingCalls (pending_calls.h). It exists because
// PendingCalls, with its allocations, tree searches and full sweeps, is too slow for every etcd and ZooKeeper request.
//
// Invariants:
//   1. A request number is used only once in an incarnation of the service. So a late response cannot match a reused
//      slot.
//   2. The number of requests and their bytes are bounded.
//   3. take_due() returns a request at most kBucket after its deadline, never before.
// Owned by the group's service, on the loop.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "service/request_budget.h"
#include "service/response.h"

namespace quorate::service {

/// The kind of a request; it decides which class handles it.
enum class RequestKind : std::uint8_t {
  write,                ///< replicated through the log
  read,                 ///< served from the state after a read round, or immediately if it is local
  barrier,              ///< waits for a ReadIndex round, but reads no data
  renew,                ///< renews a lease or session; on the leader
  time_to_live,         ///< queries the TTL of a lease or session; on the leader
  transfer_leadership,  ///< transfers leadership to the node `sent_to`
  member_change,        ///< changes the membership; executed on the leader
};

enum class Stage : std::uint8_t {
  free,
  waiting,    ///< waits for a leader, a link or capacity; nothing was appended
  proposed,   ///< given to this replica's core
  forwarded,  ///< sent to the leader, which may append it to the log
  unknown,    ///< the command may have been appended; waits until it is applied or times out
  reading,    ///< waits for a ReadIndex round
  fetching,   ///< the state machine is fetching records from the storage engine
  scanning,   ///< a large read that takes several loop iterations
  applied,    ///< an applied write or membership change, which the service completes later
  completed,  ///< the response is delivered at the end of the loop iteration
};

struct Request {
  Ticket number = 0;  ///< 0: the slot is free
  RequestKind kind = RequestKind::write;
  Stage stage = Stage::free;
  std::uint8_t operation = 0;  ///< the kind of write or read, as the service defines it
  bool local_only = false;     ///< never forward this write: it is the leader's revocation of a lease or session
  /// A write that the service itself issued. The engine does not check that the cluster's version supports it, because
  /// the service has done so.
  bool is_internal = false;
  bool was_busy = false;  ///< the last refusal was `busy`
  bool is_local = false;  ///< a read that is served without the leader, once this member has caught up after a restart
  /// For a membership change: true if the change was already in effect when this node forwarded the request.
  bool had_happened = false;
  /// The request is in a retry list, and stays there until that list is next processed.
  bool is_queued = false;
  Buffer bytes;         ///< the client's message
  ResponseCallback to;  ///< empty if another node forwarded the request
  Instant began;
  Instant deadline;
  std::int64_t revision = 0;  ///< the revision at which a multi-step request began
  RequestId request_id;       ///< identifies the current proposal
  std::uint64_t attempt = 0;  ///< number of the forwarding attempt; responses to earlier ones are ignored
  NodeId sent_to;             ///< the leader to which it was forwarded; `tried` says when
  Instant tried;
  Term term;          ///< for a `local_only` write: the only term in which it may be proposed
  Term forwarded_in;  ///< for a forwarded write: the only term in which it can be appended; none if unknown
  // Set if another node's service forwarded the request here.
  NodeId origin;
  Incarnation origin_incarnation;
  std::uint64_t origin_number = 0;
  std::uint64_t origin_attempt = 0;
  Response result;  ///< set in the stages `applied` and `completed`

  /// True if this is a write whose command may be in a log, now or later.
  [[nodiscard]] bool may_be_appended() const {
    return stage == Stage::completed ? result.may_be_appended : kind == RequestKind::write && stage != Stage::waiting;
  }

 private:
  friend class RequestTable;
  std::uint32_t next_ = 0;  ///< next slot in its bucket, or in the list of free slots; 0: none
  std::uint32_t previous_ = 0;
  std::uint32_t bucket_ = 0;  ///< index of the request's deadline bucket, plus one; 0: none
};

class RequestTable {
 public:
  static constexpr Duration kBucket = std::chrono::milliseconds(16);
  static constexpr std::uint32_t kBuckets = 512;
  /// A request number holds the slot index in these low bits, and a counter above them.
  static constexpr std::uint32_t kSlotBits = 20;

  /// `budget` is the memory budget that this table shares with the node's other groups; null if there are none.
  RequestTable(std::size_t max_requests, std::size_t max_bytes, RequestBudget* budget = nullptr,
               std::uint64_t first_sequence = 0);
  ~RequestTable();
  RequestTable(const RequestTable&) = delete;
  RequestTable& operator=(const RequestTable&) = delete;

  /// Allocates a slot; null if a limit is reached. Internal requests of the service are exempt from the limits.
  /// A request with the deadline Instant::max() never times out. The pointer stays valid until release().
  [[nodiscard]] Request* add(RequestKind kind, Buffer bytes, Instant began, Instant deadline, bool is_internal);
  [[nodiscard]] Request* find(Ticket number);
  [[nodiscard]] const Request* find(Ticket number) const;
  /// Like find(), but null if the request is already completed.
  [[nodiscard]] Request* find_waiting(Ticket number);
  /// The request whose current proposal has this id.
  [[nodiscard]] Request* find_proposal(RequestId request_id);
  /// Removes the deadline: the request waits for as long as its client does.
  void forget_deadline(const Request& request) { unlink(slot_of(request.number)); }
  /// Marks the request `completed`, removes its deadline and frees its bytes. Its slot stays taken until release().
  void settle(Request& request);
  void release(Request& request);

  /// Returns a new id for a proposal of `request`. The second overload is for a proposal that no request waits for.
  [[nodiscard]] RequestId new_request_id(const Request& request);
  [[nodiscard]] RequestId new_request_id();
  [[nodiscard]] std::uint64_t new_attempt() { return ++last_attempt_; }
  /// See ServiceConfig::first_sequence.
  [[nodiscard]] std::uint64_t last_sequence() const { return std::max(sequence_, last_attempt_); }

  /// Appends to `due` the tickets of the requests whose deadline has passed, in the order of their deadline buckets.
  void take_due(Instant now, std::vector<Ticket>& due);
  /// The earliest time at which take_due() may find a request; none if no request has a deadline.
  [[nodiscard]] std::optional<Instant> next_due() const {
    return timed_ == 0 ? std::nullopt : std::optional<Instant>(earliest_);
  }
  /// The tickets of all requests, in order of their creation.
  [[nodiscard]] std::vector<Ticket> all() const;

  [[nodiscard]] std::size_t size() const { return live_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  [[nodiscard]] std::uint32_t slot_of(std::uint64_t number) const { return number & ((1U << kSlotBits) - 1); }
  [[nodiscard]] static std::int64_t tick_of(Instant time) { return time.time_since_epoch() / kBucket; }
  [[nodiscard]] Instant first_bucket_end() const;
  /// The memory that this table charges to the request budget, in bytes.
  [[nodiscard]] std::size_t memory() const { return bytes_ + live_ * sizeof(Request); }
  void release_bytes(std::size_t bytes);
  void link(std::uint32_t slot);
  void unlink(std::uint32_t slot);

  const std::size_t max_requests_;
  const std::size_t max_bytes_;
  RequestBudget* const budget_;
  std::deque<Request> slots_{1};  ///< slot 0 is never used
  std::uint32_t free_ = 0;
  std::size_t live_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t sequence_ = 0;
  std::uint64_t last_attempt_ = 0;
  std::vector<std::uint32_t> buckets_;  ///< the first slot of each bucket; allocated with the first request
  std::size_t timed_ = 0;               ///< number of requests in the timer wheel
  std::int64_t checked_until_ = 0;      ///< take_due() has processed all earlier ticks
  Instant earliest_ = Instant::max();   ///< no bucket is due earlier
};

}  // namespace quorate::service
