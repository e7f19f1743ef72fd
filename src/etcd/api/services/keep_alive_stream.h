#pragma once
// One LeaseKeepAlive call. Each request is forwarded to the leader.
//
// Invariants:
//   1. Answers are sent in the order of the requests, whatever the order in which the service answers.
//   2. At most ApiConfig::max_waiting_keep_alives requests wait. The client's next ones are then delayed by flow
//      control, because clients renew all their leases at once.
//   3. A failed renewal ends the stream, as in etcd.
// Owned by the Api, on the loop.

#include <cstdint>
#include <deque>
#include <optional>

#include "etcd/api/api.h"

namespace quorate::etcd {

class KeepAliveStream {
 public:
  KeepAliveStream(Api& api, rpc::Call& call, Group& group);
  ~KeepAliveStream();
  KeepAliveStream(const KeepAliveStream&) = delete;
  KeepAliveStream& operator=(const KeepAliveStream&) = delete;

  /// The stream may end in this call.
  void on_message(Buffer message);
  /// Returns true if all requests are answered, so that the stream may end now.
  [[nodiscard]] bool on_half_close();

  /// True if no request waits for an answer.
  [[nodiscard]] bool is_idle() const { return waiting_.empty(); }

  [[nodiscard]] rpc::Call& call() { return call_; }
  [[nodiscard]] Group& group() { return group_; }
  [[nodiscard]] bool needs_leader() const { return needs_leader_; }

  std::size_t place = 0;  ///< its index in the Api's list, which sets it

 private:
  struct Waiting {
    service::Ticket ticket = 0;
    std::optional<service::Answer> answer;
  };

  void on_answer(std::uint64_t number, const service::Answer& answer);

  Api& api_;
  rpc::Call& call_;
  Group& group_;
  bool needs_leader_;
  std::deque<Waiting> waiting_;
  std::uint64_t first_number_ = 0;  ///< of waiting_.front()
  bool is_half_closed_ = false;
  StreamAdmission admission_;
};

}  // namespace quorate::etcd
