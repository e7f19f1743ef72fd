#pragma once
// One random transaction of a client, up to its commit: reads, then pessimistic locks if it is pessimistic.
//
// It writes unique values. They need not depend on its reads, because the checker verifies reads by their timestamps.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "ranges/sim/transactions/committer.h"
#include "ranges/sim/transactions/snapshot_reader.h"

namespace quorate::ranges::simulated {

/// The workload mix from which simulated clients draw new transactions.
struct TransactionMix {
  std::span<const std::string> keys{};  ///< a subset of transaction_keys()
  std::uint64_t percent_erasing = 0;
  std::uint64_t percent_pessimistic = 0;
  std::uint64_t percent_async = 0;
  std::uint64_t percent_follower_reads = 0;  ///< replica reads and stale reads
};

class ClientTransaction final : public Session {
 public:
  /// Starts on construction.
  ClientTransaction(ClientContext& side, Instant end, const TransactionMix& mix);

 private:
  using Home = std::pair<RangeId, NodeId>;  ///< a key's range and its leader; none if unknown
  struct HeldLock {
    Timestamp for_update_ts = 0;
    bool is_absent = false;  ///< the lock was taken for an insert
  };

  [[nodiscard]] Keys draw_keys(std::uint64_t max) const;
  [[nodiscard]] Timestamp draw_read_ts() const;
  [[nodiscard]] std::uint64_t lock_ttl_ms() const;
  void read();
  /// Chooses the replicas that serve the next read at `ts`. Returns the timestamp to use instead, for a stale read.
  [[nodiscard]] Timestamp choose_replica(Timestamp ts);
  void be_overtaken(const std::string& key);
  [[nodiscard]] Home home_of(const std::string& key) const;
  void commit_after_change(const std::string& key, Home home, int polls_left);
  void lock_more();
  void lock(const Keys& keys, Timestamp for_update_ts);
  void on_locked(const mvcc::PessimisticLock& request, const Keys& batch, const mvcc::Reply& reply);
  void on_lock_failed(const Keys& keys, bool tries_again);
  void beat();
  void prepare();
  [[nodiscard]] Prepared prepare_keys(const Keys& keys);
  void add_write(Prepared& prepared, const std::string& key) const;

  const TransactionMix mix_;
  const Duration ttl_;
  Timestamp start_ts_ = 0;
  Timestamp for_update_ts_ = 0;  ///< 0 if the transaction is optimistic
  std::uint64_t reads_left_;
  std::uint64_t statements_left_ = 0;  ///< remaining statements; each one takes pessimistic locks
  std::uint64_t failed_statements_ = 0;
  std::deque<SnapshotReader> readers_;
  std::string primary_;
  std::map<std::string, HeldLock> locks_;
  std::set<std::string> wanted_;  ///< keys whose pessimistic locks were requested, successfully or not
  std::optional<Committer> committer_;
};

}  // namespace quorate::ranges::simulated
