#pragma once
// The Tso RPC of PD (TiKV's placement driver): streams on which a client asks for batches of timestamps.
//
// Invariants:
//   1. A stream responds in request order, with increasing timestamps. It therefore has one call to the key space at a
//      time; requests that arrive meanwhile are batched into the next call.
//   2. A stream reads no message while kMaxWaiting requests wait.
//   3. Each failure ends the stream, as with PD. Clients open another one, perhaps at another node.
// Owned by the Api, on the loop.

#include <cstddef>
#include <cstdint>
#include <list>
#include <string_view>
#include <vector>

#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"

namespace quorate::ranges::tikv {

class TimestampStreams {
 public:
  static constexpr std::size_t kMaxWaiting = 256;
  static constexpr std::size_t kMaxUnreadBytes = 64U << 10;

  explicit TimestampStreams(Context& context) : context_(context) {}
  ~TimestampStreams();
  TimestampStreams(const TimestampStreams&) = delete;
  TimestampStreams& operator=(const TimestampStreams&) = delete;

  void open(rpc::Call& call);
  /// Ends all streams, for a graceful stop.
  void end_all();

 private:
  struct Stream final : rpc::CallOwner {
    void on_message(rpc::Call& call, Buffer message) override;
    void on_half_close(rpc::Call& call) override;
    void on_call_gone(rpc::Call& call) override;
    void on_timestamps(std::uint64_t requests, const Result<mvcc::Timestamp>& last);
    void request_timestamps();
    // finish() and forget() destroy this object.
    void finish(rpc::Code code, std::string_view text);
    void forget();

    TimestampStreams* streams = nullptr;
    std::list<Stream>::iterator self;
    rpc::Call* call = nullptr;
    std::vector<std::uint32_t> counts;  ///< timestamp counts of the waiting requests
    std::uint32_t requested = 0;        ///< number of timestamps that the outstanding call (`ticket`) asked for
    Ticket ticket = 0;                  ///< the outstanding call to the key space; 0 if none
    bool is_paused = false;
    bool is_closing = false;
  };

  Context& context_;
  std::list<Stream> streams_;
};

}  // namespace quorate::ranges::tikv
