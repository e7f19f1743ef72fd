#include "etcd/store/lease_table.h"

#include <algorithm>

#include "codec/varint.h"

namespace quorate::etcd::store {

void LeaseTable::attach(KeyEntry& entry, std::int64_t id) {
  const std::int64_t old = entry.lease();
  if (old == id) {
    return;
  }
  for (const std::weak_ptr<LeaseCursor>& each : cursors_) {
    const std::shared_ptr<LeaseCursor> cursor = each.lock();
    const bool is_affected = cursor != nullptr && (cursor->lease == old || cursor->lease == id);
    if (is_affected && entry.key() >= cursor->next_key) {
      cursor->changed.try_emplace(std::string(entry.key()), cursor->lease == old);
    }
  }
  if (old != 0) {
    if (const auto lease = leases_.find(old); lease != leases_.end()) {
      const std::size_t erased = lease->second.keys.erase(&entry);
      lease->second.key_bytes -= erased * entry.key().size();
      attached_ -= erased;
    }
  }
  if (const auto lease = leases_.find(id); lease != leases_.end()) {
    // The end() hint makes loading a saved index fast, because its keys arrive in order.
    lease->second.keys.insert(lease->second.keys.end(), &entry);
    lease->second.key_bytes += entry.key().size();
    ++attached_;
  }
  entry.set_lease(id);
}

std::vector<KeyEntry*> LeaseTable::keys(std::int64_t id) const {
  const auto lease = leases_.find(id);
  return lease == leases_.end() ? std::vector<KeyEntry*>()
                                : std::vector<KeyEntry*>(lease->second.keys.begin(), lease->second.keys.end());
}

KeyEntry* LeaseTable::first_key(std::int64_t id) const {
  const auto lease = leases_.find(id);
  return lease == leases_.end() || lease->second.keys.empty() ? nullptr : *lease->second.keys.begin();
}

KeyEntry* LeaseTable::last_key(std::int64_t id) const {
  const auto lease = leases_.find(id);
  return lease == leases_.end() || lease->second.keys.empty() ? nullptr : *lease->second.keys.rbegin();
}

bool LeaseTable::exceeds(std::int64_t id, std::size_t keys, std::size_t bytes) const {
  const auto lease = leases_.find(id);
  return lease != leases_.end() && (lease->second.keys.size() > keys || lease->second.key_bytes > bytes);
}

std::shared_ptr<LeaseCursor> LeaseTable::open_cursor(std::int64_t id) {
  std::erase_if(cursors_, [](const auto& cursor) { return cursor.expired(); });
  auto cursor = std::make_shared<LeaseCursor>(LeaseCursor{.lease = id});
  cursors_.push_back(cursor);
  return cursor;
}

/// Reconstructs the keys that the lease had when the cursor was opened, by merging its current keys with
/// `cursor.changed`.
bool LeaseTable::next_keys(LeaseCursor& cursor, std::uint32_t field, group::Work& work, std::string& out) const {
  constexpr std::size_t kKeyBytesPerUnit = 128;
  const Lease revoked;
  const auto lease = leases_.find(cursor.lease);
  const auto& keys = (lease == leases_.end() ? revoked : lease->second).keys;
  auto& changed = cursor.changed;
  for (auto at = keys.lower_bound(ByteView(cursor.next_key)); at != keys.end() || !changed.empty();) {
    const bool has_changed = !changed.empty() && (at == keys.end() || changed.begin()->first <= (*at)->key());
    const ByteView key = has_changed ? ByteView(changed.begin()->first) : (*at)->key();
    if (work.is_used_up()) {
      cursor.next_key.assign(key);
      return false;
    }
    work.spend(1 + key.size() / kKeyBytesPerUnit);
    if (!has_changed || changed.begin()->second) {
      codec::append_varint(out, field << 3 | 2U);
      codec::append_varint(out, key.size());
      out.append(key);
    }
    if (at != keys.end() && (*at)->key() == key) {
      ++at;
    }
    if (has_changed) {
      changed.erase(changed.begin());
    }
  }
  return true;
}

std::vector<LeaseInfo> LeaseTable::all() const {
  std::vector<LeaseInfo> result;
  result.reserve(leases_.size());
  for (const auto& [id, lease] : leases_) {
    result.push_back({id, lease.ttl, lease.idle_ms});
  }
  return result;
}

}  // namespace quorate::etcd::store
