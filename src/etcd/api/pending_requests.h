#pragma once
// The request that a handler receives, and the table of requests that are waiting for admission or for the service.
//
// Invariants:
//   1. If the client disconnects, its request is abandoned at the service.
//   2. Waiting for the service does not allocate, because the slots are reused.
//   3. A request holds its grant until its response is sent.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "admission/admission.h"
#include "etcd/api/responder.h"

namespace quorate::etcd {

/// Continues a request with the service's response.
using Continuation = void (*)(Request&, const service::Response&);

struct Request {
  ApiContext& api;
  rpc::Call& call;
  Group& group;
  Client client;
  Buffer message;
  Duration took{};  ///< the service's latency for this request
  admission::Admission::Grant grant{};
  ByteView key{};  ///< RequestEstimate::key, in `message`

  /// Moves the request into a slot and calls `begin(request, callback)`, which returns the service's ticket. If the
  /// service fails the request, the call ends with that error. Otherwise `then` gets the response.
  template <class Begin>
  void call_service(Continuation then, Begin begin);

  /// Each of the following four functions ends the call.
  void reply(std::int64_t revision, Buffer body);
  void reply_without_header(const Buffer& body);
  void finish(RpcStatus status) { api.responder.finish(call, status, took); }
  void fail(const service::Response& response) { api.responder.fail(call, response, took); }
};

/// The name under which a client is queued and reported: its user, or else its certificate. Empty if it has neither.
[[nodiscard]] inline ByteView user_name_of(const Client& client, const rpc::Call& call) {
  return client.user.empty() ? call.peer_common_name() : client.user.view();
}

inline void reply_with_body(Request& request, const service::Response& response) {
  request.reply(response.revision, response.body);
}

class Requests {
 public:
  enum class Purpose : std::uint8_t {
    response,
    /// The request is waiting for a newer state in order to authenticate its client. The continuation is called on
    /// failure too. The wait does not count toward latency metrics. Slow-call reports omit the request's message, which
    /// may contain a password.
    authentication,
  };

  template <class Begin>
  void wait(Request&& request, Purpose purpose, Continuation then, Begin begin) {
    Slot& slot = occupy(std::move(request), purpose, then);
    slot.ticket = begin(*slot.request, service::ResponseCallback::to<&Slot::on_response>(&slot));
  }
  /// Returns true if the request may run now. Otherwise it waits for its turn and for memory, and `then` gets it, with
  /// an empty response. A request that would miss its deadline is refused instead.
  [[nodiscard]] bool admit(Request& request, ByteView user, Continuation then);
  [[nodiscard]] std::size_t count() const { return slots_.size() - free_.size(); }

 private:
  struct Slot final : rpc::CallOwner {
    void on_response(std::uint64_t, const service::Response& response);
    void on_admitted(std::uint64_t, admission::Admission::Grant grant);
    void on_call_gone(rpc::Call& call) override;
    [[nodiscard]] Request release();

    std::optional<Request> request;
    Purpose purpose = Purpose::response;
    Continuation then = nullptr;
    Ticket ticket = 0;
    admission::Admission::Waiter waiter;
    admission::Admission::Kind kind{};  ///< of the waiter's demand
  };

  [[nodiscard]] Slot& occupy(Request&& request, Purpose purpose, Continuation then);

  std::vector<std::unique_ptr<Slot>> slots_;
  std::vector<Slot*> free_;
};

template <class Begin>
void Request::call_service(Continuation then, Begin begin) {
  api.requests.wait(std::move(*this), Requests::Purpose::response, then, std::move(begin));
}

}  // namespace quorate::etcd
