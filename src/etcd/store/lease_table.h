#pragma once
// The granted leases and the keys attached to them. Expiry times are tracked by the leader's service, not here.
//
// Invariants:
//   1. An entry's lease() is L if and only if lease L's keys contain the entry.
//   2. Only live keys are attached.
//   3. Leases are ordered by id, keys by their bytes, so every replica returns them in the same order.
// Owned by the store.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "etcd/store/index/key_entry.h"
#include "etcd/store/store.h"
#include "group/state_machine/lease_checkpoint.h"

namespace quorate::etcd::store {

/// A position in the set of keys that a lease had when the cursor was opened. See LeaseTable::next_keys().
struct LeaseCursor {
  std::int64_t lease = 0;
  std::string next_key{};  ///< all smaller keys have been visited
  /// Keys >= next_key that were attached or detached since the cursor was opened. The value is true if the lease had
  /// the key at that time.
  std::map<std::string, bool, std::less<>> changed{};
};

class LeaseTable {
 public:
  /// Adds a lease. Returns false if the id is already in use.
  bool grant(std::int64_t id, std::int64_t ttl, std::uint64_t idle_ms = 0) {
    return leases_.try_emplace(id, Lease{.ttl = ttl, .idle_ms = idle_ms}).second;
  }
  void apply_checkpoint(ByteView request, const auto& save) { group::apply_checkpoint(request, leases_, save); }
  [[nodiscard]] bool contains(std::int64_t id) const { return leases_.contains(id); }
  /// Removes the lease; its keys must have been detached.
  void revoke(std::int64_t id) { leases_.erase(id); }

  /// Moves the key to lease `id`; 0 detaches it.
  void attach(KeyEntry& entry, std::int64_t id);
  /// The keys of a lease in ascending order; empty if it is unknown.
  [[nodiscard]] std::vector<KeyEntry*> keys(std::int64_t id) const;
  /// The lease's smallest key, or null if it has none.
  [[nodiscard]] KeyEntry* first_key(std::int64_t id) const;
  [[nodiscard]] KeyEntry* last_key(std::int64_t id) const;
  /// True if the lease has more than `keys` keys, or if their total size exceeds `bytes`.
  [[nodiscard]] bool exceeds(std::int64_t id, std::size_t keys, std::size_t bytes) const;

  /// Opens a cursor that lists the lease's current keys, unaffected by later changes. It is valid only for this table.
  [[nodiscard]] std::shared_ptr<LeaseCursor> open_cursor(std::int64_t id);
  /// Appends the cursor's next keys to `out`, each as the protobuf field `field`. Returns true after the last key.
  [[nodiscard]] bool next_keys(LeaseCursor& cursor, std::uint32_t field, group::Work& work, std::string& out) const;

  [[nodiscard]] std::vector<LeaseInfo> all() const;
  [[nodiscard]] std::size_t size() const { return leases_.size(); }
  /// Includes the expiry times, which the leader's service keeps.
  [[nodiscard]] std::uint64_t memory_bytes() const { return 200 * leases_.size() + 48 * attached_; }
  void clear() {
    leases_.clear();
    attached_ = 0;
  }

  Term fence;  ///< see group::is_from_deposed_leader()

 private:
  struct ByKey {
    using is_transparent = void;
    bool operator()(const KeyEntry* a, ByteView b) const { return a->key() < b; }
    bool operator()(ByteView a, const KeyEntry* b) const { return a < b->key(); }
    bool operator()(const KeyEntry* a, const KeyEntry* b) const { return a->key() < b->key(); }
  };
  struct Lease {
    std::int64_t ttl = 0;
    std::uint64_t idle_ms = 0;
    std::set<KeyEntry*, ByKey> keys{};
    std::size_t key_bytes = 0;
  };
  std::map<std::int64_t, Lease> leases_;
  std::uint64_t attached_ = 0;  ///< the number of keys of all leases
  std::vector<std::weak_ptr<LeaseCursor>> cursors_;
};

}  // namespace quorate::etcd::store
