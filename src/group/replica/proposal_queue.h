#pragma once
// The proposals of one replica. All proposals of a loop iteration reach the core as one batch. Each is counted until it
// is applied or dropped.
//
// Invariants:
// 1. bytes() is the size of all proposals that are neither applied nor dropped; above a limit new ones are refused.
// 2. A proposal that this replica will not apply is reported once. The outcome is `never` if another entry was applied
//    at its index. If terms never decrease along the log, an applied entry with a lower index and a later term also
//    means `never`. The outcome is `unknown` if a snapshot skipped its index.
// Owned by the replica's runtime, on the node's loop. The memory of a batch is reused.

#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "consensus/contract/effect.h"
#include "consensus/contract/input.h"

namespace quorate::group {

class ProposalQueue {
 public:
  /// `terms_rise`: true if terms never decrease along the log. `node_bytes`: the sum of bytes() over all replicas of
  /// the node; this object keeps its own part of it up to date.
  ProposalQueue(bool terms_rise, std::size_t& node_bytes) : terms_rise_(terms_rise), node_bytes_(node_bytes) {}
  ~ProposalQueue() { node_bytes_ -= bytes_; }
  ProposalQueue(const ProposalQueue&) = delete;
  ProposalQueue& operator=(const ProposalQueue&) = delete;

  void add(RequestId request_id, Buffer command, NodeId origin);
  /// Tracks a membership change like a proposal. The caller passes it to the core directly, after all proposals added
  /// so far.
  void expect(RequestId request_id);

  [[nodiscard]] bool has_batch() const { return !batch_.batch.empty(); }
  /// Moves this loop iteration's batch into `input`: at most `max_bytes` of it, but at least one proposal. Give `input`
  /// back with reuse() after the step, and check has_batch() again.
  void take_batch(std::size_t max_bytes, consensus::Input& input);
  void reuse(consensus::Input& input);
  /// Drops the batch that the core has not seen yet, and appends its request ids to `dropped`.
  void drop_batch(std::vector<RequestId>& dropped);

  /// Stops tracking all remaining proposals, and appends their request ids to `ended`.
  void take_all(std::vector<RequestId>& ended);

  void on_appended(RequestId request_id, EntryId id);
  /// Returns false if the proposal is unknown or already settled.
  bool on_dropped(RequestId request_id);
  /// Called when entry `id` has been applied. Appends to `dropped` the proposals that this replica will never apply.
  void on_applied(EntryId id, std::vector<consensus::Dropped>& dropped);
  /// Called when this replica steps down: the proposals that it appended no longer count against the limit for new
  /// ones.
  void release_bytes();
  /// Frees the memory that no proposal uses.
  void release_buffers();

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t outstanding() const { return live_; }

 private:
  struct Outstanding {
    RequestId request_id;  ///< none: the proposal is settled (applied or dropped)
    std::size_t size = 0;
    EntryId id;  ///< the proposal's log entry; none until it is appended
  };

  void settle(Outstanding& proposal);
  void release(Outstanding& proposal);
  void trim();

  const bool terms_rise_;
  std::size_t& node_bytes_;
  consensus::Propose batch_;
  std::size_t batch_bytes_ = 0;
  std::vector<Outstanding> list_;  ///< in the order of proposing; the elements before `head_` are settled
  std::size_t head_ = 0;
  std::size_t unappended_ = 0;  ///< all elements of `list_` before this position are appended or settled
  std::size_t bytes_ = 0;
  std::size_t live_ = 0;
};

}  // namespace quorate::group
