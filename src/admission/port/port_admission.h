#pragma once
// Passes the requests of a gRPC and HTTP port through the node's admission. A listener and its client threads reach
// their handlers only through this class, so a new method or path is admitted without knowing it.
//
// Invariants:
//   1. An HTTP request is a page, unless it is a probe or a call of the JSON gateway. A page holds its grant until its
//      handler has dropped the responder, even if its client has left. So a handler needs no limit of its own.
//   2. Any other HTTP request holds its grant only while its handler runs. That handler must forget a client that has
//      left.
//   3. The cost of a request is the time that its handler takes on the loop.
//   4. The messages of gRPC calls pass a CallAdmission.
// Owned by a port, on the loop. It outlives the port's listener and threads; the handlers outlive it.

#include <cstdint>
#include <list>
#include <memory>

#include "admission/admission.h"
#include "admission/port/call_admission.h"
#include "env/clock.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"
#include "net/threads/listener.h"

namespace quorate::admission {

class PortAdmission final : private rpc::HttpHandler {
 public:
  /// `port`: the handlers that get the admitted requests.
  PortAdmission(const threads::GrpcPort& port, Admission& admission, const env::Clock& clock)
      : port_(port), admission_(admission), clock_(clock), calls_(port.handler, admission, port.memory, clock) {}

  /// The port as its connections see it.
  [[nodiscard]] threads::GrpcPort admitted_port() { return {port_.limits, calls_, *this, port_.memory}; }

 private:
  using Grant = Admission::Grant;
  class Page;

  struct WaitingRequest final : rpc::HttpProducer {
    void on_admitted(std::uint64_t, Grant grant);
    void on_client_gone() override { owner->requests_.erase(place); }

    PortAdmission* owner = nullptr;
    std::list<WaitingRequest>::iterator place;
    rpc::HttpRequest request;
    std::shared_ptr<rpc::HttpResponder> responder;
    rpc::ClientMemory::Charge charge;
    Admission::Waiter waiter;
  };

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

  void serve(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder, Grant grant);

  const threads::GrpcPort port_;
  Admission& admission_;
  const env::Clock& clock_;
  CallAdmission calls_;
  std::list<WaitingRequest> requests_;
  /// The grants of the pages in progress. They end with this object, because a handler may outlive the admission.
  const std::shared_ptr<std::list<Grant>> page_grants_ = std::make_shared<std::list<Grant>>();
};

}  // namespace quorate::admission
