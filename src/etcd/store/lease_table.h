#pragma once
// The granted leases and the keys attached to them. Expiry times are not here: the leader's service keeps them.
//
// Invariants:
//   1. An entry's lease() is L if and only if lease L's keys contain the entry.
//   2. Only live keys are attached.
//   3. Leases are ordered by id, keys by their bytes, so every replica returns them in the same order.
// Owned by the store.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "etcd/store/index/key_entry.h"
#include "etcd/store/store.h"

namespace quorate::kv {

class LeaseTable {
 public:
  /// False if the id is in use.
  bool grant(std::int64_t id, std::int64_t ttl) { return leases_.try_emplace(id, Lease{ttl, {}}).second; }
  [[nodiscard]] bool contains(std::int64_t id) const { return leases_.contains(id); }
  /// Removes the lease; its keys must have been detached.
  void revoke(std::int64_t id) { leases_.erase(id); }

  /// Moves the key to lease `id`; 0 detaches it.
  void attach(KeyEntry& entry, std::int64_t id);
  /// The keys of a lease in ascending order; empty if it is unknown.
  [[nodiscard]] std::vector<KeyEntry*> keys(std::int64_t id) const;
  /// The first of these keys; null if there is none.
  [[nodiscard]] KeyEntry* first_key(std::int64_t id) const;

  [[nodiscard]] bool find(std::int64_t id, LeaseInfo& out) const;
  [[nodiscard]] std::vector<LeaseInfo> all() const;
  void clear() { leases_.clear(); }

 private:
  struct ByKey {
    bool operator()(const KeyEntry* a, const KeyEntry* b) const { return a->key() < b->key(); }
  };
  struct Lease {
    std::int64_t ttl = 0;
    std::set<KeyEntry*, ByKey> keys;
  };
  std::map<std::int64_t, Lease> leases_;
};

}  // namespace quorate::kv
