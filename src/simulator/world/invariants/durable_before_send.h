#pragma once
// I-02 Durable before send: a message is sent only when everything that it reveals is durable at its sender. A Send
// must therefore wait for the hard state (term and vote, or promised ballot) in which it was created. (R-02, R-03;
// Ongaro and Ousterhout 2014, figure 2 "before responding"; Lamport 2001, 2.5.) Applies to every protocol.
// A follower's message to its leader is exempt if it implies no promise: a quorum has made that term durable.

#include "simulator/world/invariants/invariant.h"
#include "simulator/world/log_tracker.h"

namespace quorate::sim {

class DurableBeforeSend : public Invariant {
 public:
  using PromiseIn = std::optional<consensus::ImpliedPromise> (*)(ByteView message);

  /// Without `promise_in`, no message is exempt.
  explicit DurableBeforeSend(const LogTracker& logs, PromiseIn promise_in = nullptr)
      : logs_(logs), promise_in_(promise_in) {}
  [[nodiscard]] std::string_view id() const override { return "I-02"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* send = std::get_if<consensus::Send>(&effect);
    if (send == nullptr) {
      return {};
    }
    const WriteSeq state = logs_.unsynced_state(replica);
    if (state <= send->after) {
      return {};
    }
    if (promise_in_ != nullptr && send->to == core.status().leader && !promise_in_(send->message.view())) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
           " sends to node " + std::to_string(send->to.value()) + " before the state of write " +
           std::to_string(state.value()) + " is durable";
  }

 private:
  const LogTracker& logs_;
  PromiseIn promise_in_;
};

}  // namespace quorate::sim
