#pragma once
// A call as its handler gets it, and the calls that wait for an answer of the service.
//
// Invariants:
//   1. If the client goes away, its request is abandoned at the service.
//   2. Waiting allocates nothing, because the slots are reused.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "etcd/api/responder.h"

namespace quorate::etcd {

/// Continues a request with the answer of the service.
using Then = void (*)(Request&, const service::Answer&);

struct Request {
  ApiContext& api;
  rpc::Call& call;
  Group& group;
  service::Client client;
  Buffer message;
  Duration took{};  ///< how long the service needed for its answer

  /// Moves the request into a slot, and calls `begin(request, answer_to)`, which returns the ticket of the service. If
  /// the service refuses, the call ends with that error. Otherwise `then` gets the answer.
  template <class Begin>
  void ask(Then then, Begin begin);

  /// These end the call.
  void reply(std::int64_t revision, Term term, Buffer body);
  void reply_without_header(const Buffer& body);
  void finish(RpcStatus status) { api.responder.finish(call, status, took); }
  void fail(const service::Answer& answer) { finish(api.responder.status_for(call, answer)); }
};

inline void reply_with_body(Request& request, const service::Answer& answer) {
  request.reply(answer.revision, answer.term, answer.body);
}

class Requests {
 public:
  enum class Purpose : std::uint8_t {
    answer,
    /// The request waits for a newer state. `then` gets failures too. The wait is not timed. Reports omit the message,
    /// which may contain a password.
    admission,
  };

  template <class Begin>
  void wait(Request&& request, Purpose purpose, Then then, Begin begin) {
    Slot& slot = occupy(std::move(request), purpose, then);
    slot.ticket = begin(*slot.request, service::AnswerTo::to<&Slot::on_answer>(&slot));
  }
  [[nodiscard]] std::size_t count() const { return slots_.size() - free_.size(); }

 private:
  struct Slot final : rpc::CallOwner {
    void on_answer(std::uint64_t, const service::Answer& answer);
    void on_call_gone(rpc::Call& call) override;
    [[nodiscard]] Request release();

    std::optional<Request> request;
    Purpose purpose = Purpose::answer;
    Then then = nullptr;
    service::Ticket ticket = 0;
  };

  [[nodiscard]] Slot& occupy(Request&& request, Purpose purpose, Then then);

  std::vector<std::unique_ptr<Slot>> slots_;
  std::vector<Slot*> free_;
};

template <class Begin>
void Request::ask(Then then, Begin begin) {
  api.requests.wait(std::move(*this), Requests::Purpose::answer, then, std::move(begin));
}

}  // namespace quorate::etcd
