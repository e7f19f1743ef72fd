#pragma once
// Typed calls between members, on one channel. It sends requests, matches their responses, ends calls at their
// deadlines, and passes the requests of other members to their handlers. A call is declared once:
//
//   struct SizeCall {
//     static constexpr std::uint32_t kId = 99;     // see the list in docs/internals/formats/member_calls.md
//     static constexpr Version kFirstVersion = 7;  // the first cluster version that has this call
//     struct Request { GroupId group{}; };
//     struct Response { std::uint64_t bytes = 0; };
//     static constexpr auto kRequestFields = [](auto& field, auto& request) { field(1, request.group); };
//     static constexpr auto kResponseFields = [](auto& field, auto& response) { field(1, response.bytes); };
//   };
//
// A declaration without a response is a notification.
//
// Invariants:
//   1. A call ends once: with the first response of the called member to this call of this incarnation, or without one.
//   2. No handler or callback runs inside call(), notify() or respond(), even if a member calls itself.
//   3. Nothing is sent again. The network may lose or duplicate a request, so a handler must be idempotent.
// One object serves a channel at a time. Owned by the channel's owner, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/time.h"
#include "base/version.h"
#include "env/clock.h"
#include "env/timer.h"
#include "service/calls/call_message.h"

namespace quorate::service {

struct CallChannel {
  NodeId self;
  Incarnation incarnation;
  const env::Clock& clock;
  env::Loop& loop;
  std::function<Version()> cluster_version;
  /// Sends to another member. Returns false if the message was definitely not sent.
  std::function<bool(NodeId to, Buffer message)> send;
  /// Calls get numbers above this one. An object that replaces another within one incarnation must continue after
  /// MemberCalls::last_number(), or old responses would end its calls.
  std::uint64_t first_number = 0;
};

/// Owns calls, such as those of one round. When it is destroyed or replaced, their callbacks no longer run.
class CallScope {
 public:
  CallScope() = default;
  CallScope(CallScope&&) = default;
  CallScope& operator=(CallScope&&) = default;

 private:
  friend class MemberCalls;
  std::shared_ptr<char> token_ = std::make_shared<char>();
};

/// The origin of a request. A handler may keep it, and respond later or never.
template <class Call>
struct Caller {
  NodeId node{};
  CallMessage message{};
};

class MemberCalls {
 public:
  explicit MemberCalls(CallChannel channel);

  /// Returns false if the request was definitely not sent: `to` is unreachable, or the cluster version lacks the call.
  /// Otherwise `done` gets a std::optional<Call::Response>, which is empty at `deadline`, after a refusal, or for a
  /// malformed response.
  template <class Call, class Done>
  bool call(const CallScope& scope, NodeId to, const typename Call::Request& request, Instant deadline,
            const Done& done) {
    const std::uint64_t number = ++last_number_;
    if (!send_request(to, Call::kId, Call::kFirstVersion, number, encode_request_body<Call>(request))) {
      return false;
    }
    const auto decode = [done](const Buffer* body) {
      done(body == nullptr ? std::nullopt : decode_response_body<Call>(*body));
    };
    await(number, {.call = Call::kId, .to = to, .deadline = deadline, .scope = scope.token_, .done = decode});
    return true;
  }
  /// Sends a request that has no response. Returns false if it was definitely not sent.
  template <class Call>
  bool notify(NodeId to, const typename Call::Request& request) {
    return send_request(to, Call::kId, Call::kFirstVersion, /*number=*/0, encode_request_body<Call>(request));
  }

  /// Sets the call's handler, which gets a Caller<Call> and a Call::Request. A request without a handler is dropped,
  /// and so is a malformed one.
  template <class Call, class Handler>
  void serve(const Handler& handler) {
    add_handler(Call::kId, [handler](NodeId from, const CallMessage& message) {
      if (std::optional<typename Call::Request> request = decode_request_body<Call>(message.body)) {
        handler(Caller<Call>{from, message}, std::move(*request));
      }
    });
  }
  template <class Call>
  void respond(const Caller<Call>& caller, const typename Call::Response& response) {
    send(caller.node, encode_call_response(caller.message, encode_response_body<Call>(response)));
  }
  /// Ends the call without a response.
  template <class Call>
  void refuse(const Caller<Call>& caller) {
    send(caller.node, encode_call_refusal(caller.message));
  }

  /// Returns false if `bytes` are not the message of a call, and so belong to another user of the channel.
  bool on_message(NodeId from, const Buffer& bytes);

  [[nodiscard]] std::uint64_t last_number() const { return last_number_; }

 private:
  using RequestHandler = std::function<void(NodeId from, const CallMessage& message)>;
  struct Awaited {
    std::uint32_t call;
    NodeId to;
    Instant deadline;
    std::weak_ptr<char> scope;
    std::function<void(const Buffer* body)> done;  ///< gets null at the deadline, or after a refusal
  };

  bool send_request(NodeId to, std::uint32_t call_id, Version first_version, std::uint64_t number, Buffer body);
  bool send(NodeId to, Buffer bytes);
  void await(std::uint64_t number, Awaited awaited);
  void add_handler(std::uint32_t call_id, RequestHandler handler);
  void on_response(NodeId from, const CallMessage& response);
  void end(std::uint64_t number, const Buffer* body);
  void deliver_own(std::uint64_t);
  void end_overdue(std::uint64_t);

  const CallChannel channel_;
  std::map<std::uint32_t, RequestHandler> handlers_;
  std::uint64_t last_number_ = channel_.first_number;
  std::map<std::uint64_t, Awaited> awaited_;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;  ///< of `awaited_`, with the numbers
  std::vector<Buffer> own_;                                ///< the messages from this member to itself
  env::Timer own_timer_;
  env::Timer deadline_timer_;
};

}  // namespace quorate::service
