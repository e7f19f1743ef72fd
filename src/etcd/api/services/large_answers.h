#pragma once
// Range responses that are made while they are sent. As in etcd's API, the answer to Range is one message, whose size
// is known before its first byte. RangeStream sends a message for each piece; merged, they are the same answer.
//
// Invariants:
//   1. Memory holds only two pieces of a walk, plus the bytes that wait for flow control. Responses that are in memory
//      as a whole, such as those of writes, hold at most kMaxHeldBytes together.
//   2. One piece is made at a time, and other work runs between two pieces.
//   3. If a client reads nothing for kStallTimeout, its call fails, because its revision prevents compaction from
//   removing
//      records.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>

#include "etcd/api/call_list.h"
#include "etcd/api/request.h"
#include "group/machine/long_reply.h"

namespace quorate::etcd {

/// The reason why RangeStream refuses a request that Range accepts, or `ok`.
[[nodiscard]] RpcStatus check_range_stream(ByteView request);

class LargeAnswers final : public rpc::CallOwner {
 public:
  static constexpr std::size_t kMaxUnsentBytes = 256U << 10;
  static constexpr std::uint64_t kMaxHeldBytes = 2ULL << 30;  ///< the largest answer fits
  static constexpr Duration kStallTimeout = std::chrono::minutes(1);

  explicit LargeAnswers(ApiContext& api) : api_(api) {}
  ~LargeAnswers() override;
  LargeAnswers(const LargeAnswers&) = delete;
  LargeAnswers& operator=(const LargeAnswers&) = delete;

  /// Replies to a call whose answer may be large. A small answer is sent at once.
  void reply(Request& request, const service::Answer& answer);
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;
  void shut_down();

 private:
  struct Answer {
    std::uint64_t number = 0;
    rpc::Call* call = nullptr;
    std::shared_ptr<state::LongReply> reply;
    Buffer header;  ///< only for RangeStream
    std::uint64_t made_bytes = 0;
    Instant progressed{};          ///< when the call took its last piece, or the answer came
    env::TimerId stall_timer = 0;  ///< armed while the client does not read
    std::size_t place = 0;
  };

  /// Fails the answers whose clients have not read for the longest time, until `bytes` more fit into kMaxHeldBytes.
  void make_room(std::uint64_t bytes);
  /// Sends a RangeStreamResponse. `header` is empty in all messages but the last.
  void send_part(rpc::Call& call, const Buffer& header, const Buffer& fields);
  void on_read(std::uint64_t number);
  void on_stalled(std::uint64_t number);
  void resume(Answer& answer);
  void send(Answer& answer, Buffer piece);
  void finish(Answer& answer, RpcStatus status);
  void erase(Answer& answer);

  ApiContext& api_;
  CallList<Answer> answers_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::etcd
