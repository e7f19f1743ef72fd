#pragma once
// Passes the requests of a gRPC and HTTP port through the node's admission. A listener and its client threads reach
// their handlers only through this class, so a new method or path is admitted without knowing it.
//
// Invariants:
//   1. An HTTP request is a page, unless it is a probe or a call of the JSON gateway. A page holds its grant until its
//      handler has dropped the responder, even if its client has left. So a handler needs no limit of its own.
//   2. Any other request holds its grant only while its handler runs. That handler must forget a client that has left.
//   3. Streams, and methods with rpc::Method::admits_itself, pass at once.
//   4. The cost of a request is the time that its handler takes on the loop.
// Owned by a port, on the loop. It outlives the port's listener and threads; the handlers outlive it.

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string_view>

#include "env/clock.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"
#include "net/threads/listener.h"
#include "service/clients/admission.h"

namespace quorate::server {

class PortAdmission final : private rpc::Handler, private rpc::HttpHandler {
 public:
  /// `port`: the handlers that get the admitted requests.
  PortAdmission(const threads::GrpcPort& port, service::Admission& admission, const env::Clock& clock)
      : port_(port), admission_(admission), clock_(clock) {}

  /// The port as its connections see it.
  [[nodiscard]] threads::GrpcPort admitted_port() { return {port_.limits, *this, *this, port_.memory}; }

 private:
  using Grant = service::Admission::Grant;
  class Page;

  struct WaitingCall {
    void on_admitted(std::uint64_t, Grant grant);

    PortAdmission* owner = nullptr;
    rpc::Call* call = nullptr;
    Buffer message;
    service::Admission::Waiter waiter;
  };
  struct WaitingRequest final : rpc::HttpProducer {
    void on_admitted(std::uint64_t, Grant grant);
    void on_client_gone() override { owner->requests_.erase(place); }

    PortAdmission* owner = nullptr;
    std::list<WaitingRequest>::iterator place;
    rpc::HttpRequest request;
    std::shared_ptr<rpc::HttpResponder> responder;
    rpc::ClientMemory::Charge charge;
    service::Admission::Waiter waiter;
  };

  // ---- rpc::Handler
  [[nodiscard]] const rpc::Method* find(std::string_view path) const override { return port_.handler.find(path); }
  [[nodiscard]] bool serves(std::string_view service) const override { return port_.handler.serves(service); }
  void on_call(rpc::Call& call) override { port_.handler.on_call(call); }
  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override { port_.handler.on_half_close(call); }
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override { port_.handler.on_writable(call); }
  // ---- rpc::HttpHandler
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

  void serve(rpc::Call& call, Buffer message, Grant grant);
  void serve(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder, Grant grant);

  const threads::GrpcPort port_;
  service::Admission& admission_;
  const env::Clock& clock_;
  std::map<const rpc::Call*, WaitingCall> calls_;
  std::list<WaitingRequest> requests_;
  /// The grants of the pages in progress. They end with this object, because a handler may outlive the admission.
  const std::shared_ptr<std::list<Grant>> page_grants_ = std::make_shared<std::list<Grant>>();
};

}  // namespace quorate::server
