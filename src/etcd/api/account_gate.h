#pragma once
// The service's access to one account of the node's client memory.
//
// Owned by the Api, on the loop.

#include "admission/memory_waiter.h"
#include "etcd/service/cost/memory_gate.h"
#include "net/rpc/client_memory.h"

namespace quorate::etcd {

static_assert(kSmallResponseBytes == admission::kSmallMessageBytes);

class AccountGate final : public MemoryGate {
 public:
  using Account = rpc::ClientMemory::Account;

  /// `memory` must not be null if the gate is used.
  AccountGate(rpc::ClientMemory* memory, Account account)
      : memory_(memory),
        account_(account),
        charge_(memory, account),
        waiter_(memory, account, Callback<>::to<&AccountGate::on_room>(this)) {}

  [[nodiscard]] bool is_short() const override { return memory_->is_short(account_); }
  [[nodiscard]] bool overtakes(std::uint64_t bytes) override {
    return bytes <= kSmallResponseBytes || admission::MemoryWaiter::overtakes(*memory_, account_, bytes);
  }
  [[nodiscard]] bool has_room(Callback<> on_room) override {
    on_room_ = on_room;
    return waiter_.has_room();
  }
  void set_held_bytes(std::uint64_t bytes) override { charge_.set(bytes); }
  [[nodiscard]] std::uint64_t max_item_bytes() const override { return memory_->ceiling_bytes(Account::responses); }

 private:
  void on_room(std::uint64_t) { on_room_(); }

  rpc::ClientMemory* const memory_;
  const Account account_;
  rpc::ClientMemory::Charge charge_;
  rpc::ClientMemory::Waiter waiter_;
  Callback<> on_room_;
};

}  // namespace quorate::etcd
