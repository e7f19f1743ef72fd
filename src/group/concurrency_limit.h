#pragma once
// Limits the number of snapshots that a node transfers at a time in one direction.
//
// Invariants:
// 1. At most `count` slots are held.
// 2. Slots are granted in FIFO order.
// 3. A caller that had to wait is notified in a later loop iteration, never from within another caller's call.
// Owned by the host, which destroys its replicas first; on the node's loop.

#include <cstdint>
#include <map>
#include <memory>

#include "base/callback.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"

namespace quorate::group {

class SnapshotSlots {
 public:
  /// A slot, or a position in the queue for one. The destructor releases it.
  class Claim {
   public:
    Claim(SnapshotSlots& slots, std::uint64_t number) : slots_(slots), number_(number) {}
    ~Claim() { slots_.give_up(number_); }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    [[nodiscard]] bool is_held() const { return !slots_.waiting_.contains(number_); }
    [[nodiscard]] bool blocks_others() const { return is_held() && !slots_.waiting_.empty(); }

   private:
    SnapshotSlots& slots_;
    const std::uint64_t number_;
  };

  SnapshotSlots(std::uint32_t count, env::Clock& clock, env::Loop& loop)
      : clock_(clock), count_(count), free_(count), timer_(loop, Callback<>::to<&SnapshotSlots::grant>(this)) {}

  /// Requests a slot. If none is free, the claim is queued, and `granted` is called when it gets one.
  [[nodiscard]] std::unique_ptr<Claim> claim(Callback<> granted);

 private:
  void give_up(std::uint64_t number);
  void grant(std::uint64_t);

  env::Clock& clock_;
  const std::uint32_t count_;
  std::uint32_t free_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Callback<>> waiting_;
  env::Timer timer_;
};

}  // namespace quorate::group
