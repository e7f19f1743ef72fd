#pragma once
// The requests of one connection, from their first byte to their response. It decides when the socket is read.
//
//   bytes --(reservation)--> frame --(admission)--> --(request throttle)--> in flight --> complete()
//
// Invariants:
//   1. At most one request waits, for one thing, and this client's later requests wait behind it.
//   2. A large request is read only after all its memory is reserved.
//   3. Memory is bounded: reading stops when requests in flight, their bytes or unsent responses exceed a limit. TCP's
//      flow control then makes the client wait.
//   4. Requests complete in the order in which they were submitted.
// Owned by a Connection, on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/callback.h"
#include "base/fifo.h"
#include "zookeeper/api/frame_reader.h"
#include "zookeeper/api/front_end.h"
#include "zookeeper/api/outbound_flow.h"
#include "zookeeper/service/connection_interface.h"

namespace quorate::zookeeper {

class InboundFlow {
 public:
  static constexpr std::size_t kHeaderBytes = 8;  ///< RequestHeader

  struct Request {
    std::int32_t xid = 0;
    std::int32_t operation = 0;
    Buffer body;
    Instant since;                          ///< when the request was read from the socket
    admission::FairQueue::Permit permit{};  ///< of its grant, which holds no memory

    [[nodiscard]] std::size_t bytes() const { return kHeaderBytes + body.size(); }
  };

  /// `on_admitted` is called when a request has been admitted, so that further frames may be read.
  InboundFlow(FrontEnd& front_end, rpc::Output& output, const OutboundFlow& outbound, Callback<> on_admitted)
      : front_end_(front_end), output_(output), outbound_(outbound), on_admitted_(on_admitted) {}
  ~InboundFlow() { close(); }
  InboundFlow(const InboundFlow&) = delete;
  InboundFlow& operator=(const InboundFlow&) = delete;

  /// From now on, requests go to `service`. It must stay valid until close().
  void open(ZnodeConnection& service) { service_ = &service; }
  /// Drops all bytes and requests. The service may call this from inside any method that submits a request.
  void close();

  // ---- reading
  void add(Buffer bytes, Instant now);
  /// True if the next frame may be read.
  [[nodiscard]] bool takes_frames() const;
  /// See FrameReader::next(). Also returns nothing if the frame must wait for memory. Requires takes_frames().
  [[nodiscard]] std::optional<Buffer> next_frame(std::size_t max_bytes);
  [[nodiscard]] const FrameReader& frames() const { return frames_; }
  /// See rpc::Connection::on_reserved().
  void on_reserved();
  /// The client will soon give up on its oldest request. Returns true if that has ended a wait for memory.
  [[nodiscard]] bool hurry();
  /// Call it after each round of reading. Also updates the frontend's count of outstanding requests.
  void set_reading(bool reads);
  [[nodiscard]] bool is_reading() const { return is_reading_; }

  // ---- requests
  /// Submits the request, or lets it wait. `share` is null if there is no admission. Requires takes_frames().
  void admit(Request&& request, const admission::Admission::Share& share);
  /// Submits the request that waits in the request throttle, if that now admits it.
  void retry_throttled();
  /// Removes the oldest request in flight, whose response has `xid`.
  [[nodiscard]] Request complete(std::int32_t xid);

  [[nodiscard]] std::size_t in_flight() const { return in_flight_.size(); }
  /// True if no request is in flight or waits for admission.
  [[nodiscard]] bool is_drained() const { return in_flight_.empty() && wait_ != Wait::admission; }
  /// When bytes were last read from the socket.
  [[nodiscard]] Instant read_at() const { return read_at_; }
  /// When the oldest unanswered request was read, at least in part. None if nothing waits for the server.
  [[nodiscard]] std::optional<Instant> oldest_since() const;
  [[nodiscard]] rpc::MemoryUse memory_use() const;

 private:
  enum class Wait : std::uint8_t { none, reservation, admission, throttle };

  void begin_wait(Wait wait);
  /// Returns `waiting_`.
  [[nodiscard]] Request end_wait(Wait wait);
  void on_grant(std::uint64_t, admission::Admission::Grant grant);
  void throttle(Request&& request);
  [[nodiscard]] bool has_waited_too_long(const Request& request) const;
  void submit(Request&& request);
  /// Its outstanding requests. A client that does not read has none, or it would throttle other clients.
  [[nodiscard]] std::size_t held_requests() const { return outbound_.accepts_responses() ? in_flight_.size() : 0; }
  /// The outstanding requests of all connections, with this connection's count up to date.
  [[nodiscard]] std::size_t outstanding_requests() const;
  void count_requests(std::size_t requests);
  /// True if the server is over a limit, so this client must get a response before its next request is read.
  [[nodiscard]] bool must_wait_for_responses() const;

  FrontEnd& front_end_;
  rpc::Output& output_;
  rpc::ClientMemory* const memory_ = output_.memory();  ///< may be null
  const OutboundFlow& outbound_;
  const Callback<> on_admitted_;
  ZnodeConnection* service_ = nullptr;

  FrameReader frames_;
  Instant read_at_;
  bool is_reading_ = true;
  std::size_t reserved_frame_bytes_ = 0;  ///< the length of the next frame, if it is large and has its reservation

  Wait wait_ = Wait::none;
  Request waiting_;  ///< set while it waits for admission or in the throttle
  admission::Admission::Waiter waiter_;
  Instant throttled_since_;
  Duration throttled_for_{};  ///< how long the requests in frames_ have waited for the request throttle

  Fifo<Request> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::size_t large_in_flight_bytes_ = 0;  ///< the part of in_flight_bytes_ that was reserved
  std::size_t counted_requests_ = 0;       ///< this connection's share of FrontEnd::outstanding_requests_
};

}  // namespace quorate::zookeeper
