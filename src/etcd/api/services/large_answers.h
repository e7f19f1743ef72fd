#pragma once
// Range responses that are made while they are sent. As in etcd's API, the answer to Range is one message, whose size
// is known before its first byte. RangeStream sends a message for each piece; merged, they are the same answer.
//
// Invariants:
//   1. Two pieces of a response are in memory, and the bytes that wait for flow control.
//   2. One piece is made at a time, and other work runs between two pieces.
//   3. If a client reads nothing for kPatience, its call fails, because its revision prevents compaction from removing
//      records.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>
#include <vector>

#include "etcd/api/api.h"
#include "group/machine/long_reply.h"

namespace quorate::etcd {

class LargeAnswers {
 public:
  static constexpr std::size_t kMaxUnsentBytes = 256U << 10;
  static constexpr Duration kPatience = std::chrono::minutes(1);

  explicit LargeAnswers(Api& api) : api_(api) {}
  ~LargeAnswers();
  LargeAnswers(const LargeAnswers&) = delete;
  LargeAnswers& operator=(const LargeAnswers&) = delete;

  void begin(rpc::Call& call, const Buffer& header, std::shared_ptr<state::LongReply> reply);
  /// Sends a RangeStreamResponse: the response's header, or nothing in all messages but the last, and other fields.
  void send_part(rpc::Call& call, const Buffer& header, const Buffer& fields);
  /// The client went away.
  void forget(const rpc::Call& call);
  void on_writable(const rpc::Call& call);
  void shut_down();

 private:
  struct Answer {
    std::uint64_t number = 0;
    rpc::Call* call = nullptr;
    std::shared_ptr<state::LongReply> reply;
    Buffer header;  ///< only for RangeStream
    std::uint64_t made_bytes = 0;
    env::TimerId stall_timer = 0;  ///< armed while the client does not read
  };

  [[nodiscard]] Answer* find(std::uint64_t number);
  [[nodiscard]] Answer* find(const rpc::Call& call);
  void on_read(std::uint64_t number);
  void on_stalled(std::uint64_t number);
  void go_on(Answer& answer);
  void send(Answer& answer, Buffer piece);
  void finish(Answer& answer, RpcStatus status);
  void erase(Answer& answer);

  Api& api_;
  std::vector<std::unique_ptr<Answer>> answers_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::etcd
