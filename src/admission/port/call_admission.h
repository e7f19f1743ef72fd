#pragma once
// Passes each message of each gRPC call through the node's admission, before its handler gets it. No method is exempt.
//
// Invariants:
//   1. A message holds its grant only while its handler runs. Its cost is the time that this takes.
//   2. That step is free if the handler asks the admission itself, because it knows the user and the real cost.
//   3. The messages of streams have a queue of their own. So renewals and timestamps never wait behind unary calls.
//   4. A stream has at most one waiting message. It is paused meanwhile, and the message counts as client memory.
// The handler must not keep a unary call before its message. Owned by a port, on the loop. It outlives its calls.

#include <cstdint>
#include <list>
#include <map>
#include <string_view>

#include "admission/admission.h"
#include "env/clock.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"

namespace quorate::admission {

class CallAdmission final : public rpc::Handler {
 public:
  /// `memory` is null only in programs that are not a node.
  CallAdmission(rpc::Handler& handler, Admission& admission, rpc::ClientMemory* memory, const env::Clock& clock);
  ~CallAdmission() override;
  CallAdmission(const CallAdmission&) = delete;
  CallAdmission& operator=(const CallAdmission&) = delete;

  [[nodiscard]] const rpc::Method* find(std::string_view path) const override { return handler_.find(path); }
  [[nodiscard]] bool serves(std::string_view service) const override { return handler_.serves(service); }
  void on_call(rpc::Call& call) override;
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;

 private:
  using Grant = Admission::Grant;
  class Stream;

  struct Waiting {
    Waiting(CallAdmission& the_owner, rpc::Call& the_call, Buffer the_message);
    void queue_up();
    void on_admitted(std::uint64_t, Grant grant);

    CallAdmission& owner;
    rpc::Call& call;
    Buffer message;
    rpc::ClientMemory::HandlerCharge charge;
    Admission::Waiter waiter;  ///< does not wait while the handler has paused the stream
  };

  /// Null for a call with a single request.
  [[nodiscard]] static Stream* stream_of(rpc::Call& call);
  [[nodiscard]] static rpc::Call& as_handler_sees(rpc::Call& call);
  void serve(rpc::Call& call, Buffer message, Grant grant);

  rpc::Handler& handler_;
  Admission& admission_;
  rpc::ClientMemory* const memory_;
  const env::Clock& clock_;
  std::map<const rpc::Call*, Waiting> waiting_;
  std::list<Stream> streams_;
  std::list<Stream> ended_;  ///< destroyed when the next call begins, because a stream ends inside its own methods
};

}  // namespace quorate::admission
