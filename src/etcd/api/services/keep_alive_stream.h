#pragma once
// One LeaseKeepAlive call. Each request is forwarded to the leader.
//
// Invariants:
//   1. Responses are sent in request order, even if the service completes them out of order.
//   2. At most ApiConfig::max_waiting_keep_alives requests are pending. Further requests are delayed by flow control
//      rather than rejected, because clients renew all their leases at once.
//   3. A failed renewal ends the stream, as in etcd.
// Owned by the Api, on the loop.

#include <cstdint>
#include <deque>
#include <optional>

#include "etcd/api/bidi_stream.h"

namespace quorate::etcd {

class KeepAliveStream final : public BidiStream {
 public:
  using BidiStream::BidiStream;
  ~KeepAliveStream() override;
  static void open(BidiStreams& streams, Request& request) {
    streams.add(std::make_unique<KeepAliveStream>(streams, request));
  }

  void on_message(rpc::Call& call, Buffer message) override;
  void on_half_close(rpc::Call& call) override;
  [[nodiscard]] bool is_idle() const override { return waiting_.empty() && !waiter_.is_waiting(); }

 private:
  struct Waiting {
    Ticket ticket = 0;
    std::optional<service::Response> response;
    admission::Admission::Grant grant;
  };

  void renew(Buffer message, admission::Admission::Grant grant);
  void on_admitted(std::uint64_t, admission::Admission::Grant grant);
  void on_response(std::uint64_t number, const service::Response& response);

  std::deque<Waiting> waiting_;
  std::uint64_t first_number_ = 0;  ///< the sequence number of the request at waiting_.front()
  Buffer queued_;                   ///< the request that waits in the fair queue; messages are paused meanwhile
  admission::Admission::Waiter waiter_;
  bool is_half_closed_ = false;
};

}  // namespace quorate::etcd
