#pragma once
// Limits the number of snapshots that a node transfers at a time in one direction.
//
// Invariants:
// 1. At most `count` slots are held.
// 2. Slots are given in the order of asking.
// 3. A caller that had to wait is told in a later loop iteration, never inside a call of somebody else.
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
  /// A slot, or a place in the queue for one. Destroying it gives up either.
  class Claim {
   public:
    Claim(SnapshotSlots& slots, std::uint64_t number) : slots_(slots), number_(number) {}
    ~Claim() { slots_.give_up(number_); }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    [[nodiscard]] bool is_held() const { return !slots_.waiting_.contains(number_); }

   private:
    SnapshotSlots& slots_;
    const std::uint64_t number_;
  };

  SnapshotSlots(std::uint32_t count, env::Clock& clock, env::Loop& loop)
      : clock_(clock), free_(count), timer_(loop, Callback<>::to<&SnapshotSlots::grant>(this)) {}

  /// `granted` is called only if the claim is not held at once.
  [[nodiscard]] std::unique_ptr<Claim> claim(Callback<> granted);

 private:
  void give_up(std::uint64_t number);
  void grant(std::uint64_t);

  env::Clock& clock_;
  std::uint32_t free_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Callback<>> waiting_;
  env::Timer timer_;
};

}  // namespace quorate::group
