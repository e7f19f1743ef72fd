#pragma once
// Sends large responses while they are being built. As in etcd's API, the response to Range is a single message, whose
// size is known before its first byte is sent. RangeStream sends one message per chunk; merging these messages gives
// the Range response.
//
// Invariants:
//   1. A chunk is built only when the client has read most of the last one, and client memory has room. The keys of a
//      scan, and a response that is entirely in memory, count as reserved client memory.
//   2. Each chunk passes a fair queue, so other work runs between chunks.
//   3. If a client reads nothing for kStallTimeout, its call fails. Otherwise the revision that it reads would keep
//      compaction from removing records indefinitely. It fails after kStallCheck if others wait for its memory.
// Owned by the Api, on the loop.

#include <cstdint>
#include <memory>
#include <string>

#include "env/timer.h"
#include "etcd/api/call_list.h"
#include "etcd/api/pending_requests.h"
#include "group/state_machine/streamed_reply.h"
#include "net/rpc/client_memory.h"

namespace quorate::etcd {

/// Rejects a request that is valid for Range but uses options that RangeStream does not support. Otherwise returns
/// `ok`.
[[nodiscard]] RpcStatus check_range_stream(ByteView request);

class LargeResponses final : public rpc::CallOwner {
 public:
  static constexpr std::size_t kMaxUnsentBytes = 256U << 10;
  static constexpr Duration kStallTimeout = std::chrono::minutes(1);
  static constexpr Duration kStallCheck = std::chrono::seconds(3);

  explicit LargeResponses(ApiContext& api) : api_(api) {}
  LargeResponses(const LargeResponses&) = delete;
  LargeResponses& operator=(const LargeResponses&) = delete;

  /// Replies to a call whose response may be large. A small response is sent immediately.
  void reply(Request& request, const service::Response& response);
  void on_call_gone(rpc::Call& call) override;
  void on_writable(rpc::Call& call) override;
  void shut_down();

 private:
  using Account = rpc::ClientMemory::Account;

  struct Response {
    Response(LargeResponses& the_owner, rpc::Call& the_call)
        : owner(the_owner),
          call(&the_call),
          stall_timer(the_owner.api_.loop, Callback<>::to<&Response::on_stalled>(this)) {}
    void on_room(std::uint64_t) { owner.resume(*this); }
    void on_admitted(std::uint64_t, admission::Admission::Grant grant);
    void on_stalled(std::uint64_t);

    LargeResponses& owner;
    std::uint64_t number = 0;
    rpc::Call* call = nullptr;
    std::shared_ptr<group::StreamedReply> reply;
    Group* group = nullptr;
    std::int64_t revision = 0;  ///< for the header of a RangeStream, which is in its last message
    std::uint64_t made_bytes = 0;
    env::Timer stall_timer;  ///< armed while the client is not reading
    Instant stalled_since;
    std::size_t unsent_bytes = 0;  ///< when stall_timer was armed
    rpc::ClientMemory::Charge held{owner.api_.config.client_memory, Account::reserved};
    rpc::ClientMemory::Charge next_chunk{owner.api_.config.client_memory, Account::responses};
    admission::MemoryWaiter room{owner.api_.config.client_memory, Account::responses,
                                 Callback<>::to<&Response::on_room>(this), call->remote()};
    admission::FairQueue::Permit request_permit;
    std::string user;  ///< see user_name_of()
    admission::Admission::Grant chunk_grant;
    admission::Admission::Waiter waiter;
    std::size_t list_index = 0;
  };

  /// Sends a RangeStreamResponse. `header` is empty in all messages but the last.
  void send_part(rpc::Call& call, const Buffer& header, const Buffer& fields);
  void on_read(std::uint64_t number);
  void resume(Response& response);
  /// Returns false if the next chunk waits for the client or for memory.
  [[nodiscard]] bool reserve_chunk(Response& response);
  /// Returns false if the next chunk waits in the fair queue.
  [[nodiscard]] bool admit_chunk(Response& response);
  void send(Response& response, Buffer chunk);
  void finish(Response& response, RpcStatus status);

  ApiContext& api_;
  CallList<Response> responses_;
  std::uint64_t last_number_ = 0;
};

}  // namespace quorate::etcd
