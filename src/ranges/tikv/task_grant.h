#pragma once
// The grant of a call that waits for the cluster, such as a split. The admission bounds these calls, and shares them
// among the clients.
//
// Owned by the call's handler until the response, on the loop.

#include <cstdint>
#include <utility>

#include "admission/admission.h"
#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"

namespace quorate::ranges::tikv {

class TaskGrant {
 public:
  /// About 1,000 short tasks are in progress at a time, or 16 long ones.
  static constexpr Duration kShort = admission::Admission::kTaskWindow / 1000;
  static constexpr Duration kLong = admission::Admission::kTaskWindow / 16;

  /// Returns false if the call would have to wait.
  [[nodiscard]] bool try_take(const Context& context, const rpc::Call& call, Duration cost) {
    if (context.admission == nullptr) {
      return true;
    }
    grant_ = context.admission->try_admit(client_of(call), {admission::Admission::Kind::task, cost});
    return static_cast<bool>(grant_);
  }
  /// Calls `begin` now or later. That call may destroy this object.
  void take(const Context& context, const rpc::Call& call, Duration cost, Callback<> begin) {
    if (try_take(context, call, cost)) {
      begin();
      return;
    }
    begin_ = begin;
    context.admission->enqueue(client_of(call), {admission::Admission::Kind::task, cost}, waiter_,
                               Callback<admission::Admission::Grant>::to<&TaskGrant::on_admitted>(this));
  }

 private:
  [[nodiscard]] static admission::Admission::Client client_of(const rpc::Call& call) {
    return {call.peer_common_name(), call.remote()};
  }
  void on_admitted(std::uint64_t, admission::Admission::Grant grant) {
    grant_ = std::move(grant);
    std::exchange(begin_, {})();
  }

  admission::Admission::Grant grant_;
  admission::Admission::Waiter waiter_;
  Callback<> begin_;
};

}  // namespace quorate::ranges::tikv
