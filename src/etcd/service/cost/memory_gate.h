#pragma once
// How a part of the service waits while the memory of the node's clients is short. The frontend implements it over
// rpc::ClientMemory. This base class has no limit.
//
// Owned by the frontend, on the loop.

#include <cstdint>

#include "base/callback.h"

namespace quorate::etcd {

/// A response of at most this size does not wait for memory.
inline constexpr std::uint64_t kSmallResponseBytes = 4U << 10;

class MemoryGate {
 public:
  [[nodiscard]] static MemoryGate& unlimited() {
    static MemoryGate gate;
    return gate;
  }

  virtual ~MemoryGate() = default;
  [[nodiscard]] virtual bool is_short() const { return false; }
  /// True if an item of this size may be built now, although the memory is short or others wait.
  [[nodiscard]] virtual bool overtakes(std::uint64_t /*bytes*/) { return true; }
  /// True if one more item of any size may be built now. Otherwise `on_room` is called later, and should ask again.
  [[nodiscard]] virtual bool has_room(Callback<> /*on_room*/) { return true; }
  /// Sets the memory that the gate's user holds or expects, and that the frontend does not know of yet.
  virtual void set_held_bytes(std::uint64_t /*bytes*/) {}
  /// A larger item would not fit after any wait.
  [[nodiscard]] virtual std::uint64_t max_item_bytes() const { return UINT64_MAX; }
};

struct MemoryGates {
  MemoryGate* reads = &MemoryGate::unlimited();
  MemoryGate* scans = &MemoryGate::unlimited();  ///< for the working memory of large reads
  MemoryGate* watchers = &MemoryGate::unlimited();
};

}  // namespace quorate::etcd
