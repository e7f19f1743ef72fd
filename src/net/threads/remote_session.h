#pragma once
// The loop's proxy for an HTTP/2 connection that a client thread runs. It passes the calls to the port's handlers, and
// keeps the promises of rpc::Call for the bytes that are between the threads.
//
// Invariants:
//   1. A handler gets no message while it has paused the call, or while the call has rpc::kMaxUnreadBytes unsent.
//   2. The limit on a connection's unsent responses counts those on the thread and those on their way to it.
//   3. A handler is never called from inside one of its own calls.
// Owned by the port's record of the connection, on the node's loop.

#include <cstddef>
#include <deque>
#include <span>
#include <utility>
#include <vector>

#include "net/threads/loop_side.h"

namespace quorate::threads {

class RemoteSession final : public rpc::Connection {
 public:
  explicit RemoteSession(RemoteStream& stream) : stream_(stream), side_(stream.side_), grpc_(*side_.grpc_) {}
  ~RemoteSession() override;
  RemoteSession(const RemoteSession&) = delete;
  RemoteSession& operator=(const RemoteSession&) = delete;

  // ---- rpc::Connection. The thread has the bytes and the timeouts.
  [[nodiscard]] bool receive(Buffer /*bytes*/, Instant /*now*/) override { return false; }
  [[nodiscard]] bool flush() override;
  bool on_drained() override { return false; }
  [[nodiscard]] bool check_timeouts(Instant /*now*/) override { return true; }
  void hold_handshake(bool holds) override { emit(command::HoldHandshake{stream_.id(), holds}); }
  void shut_down() override { emit(command::ShutDown{stream_.id()}); }
  [[nodiscard]] bool wants_flush() const override;
  [[nodiscard]] rpc::MemoryUse memory_use() const override;
  void on_reserved() override;

  // ---- the thread's events
  void begin(RemoteCall& call, const event::CallBegan& began, const Events& batch);
  void begin(RemoteCall& call, event::HttpRequested& requested, const Events& batch);
  void handle(event::Message& message, RemoteCall& call);
  void handle(const event::HalfClosed& half_closed, RemoteCall& call);
  void handle(const event::Acknowledged& acknowledged, RemoteCall& call);
  void handle(const event::CallGone& gone, RemoteCall& call);
  void handle(const event::Report& report);
  void handle(const event::Reserve& reserve);

  // ---- for its calls
  [[nodiscard]] Client& client() const { return *stream_.client_; }
  template <class Command>
  void emit(Command&& one) {
    side_.emit(std::forward<Command>(one));
  }
  void send(RemoteCall& call, std::span<const Buffer> parts, bool is_part);
  /// See rpc::Call::unsent_bytes(). If the result is large, the call gets on_writable() when it has fallen.
  [[nodiscard]] std::size_t unsent_bytes_of(const RemoteCall& call);
  /// Makes the next flush resume the call's producer and its messages, as far as they may continue.
  void continue_later(RemoteCall& call);
  void remove(RemoteCall& call);

 private:
  void add(RemoteCall& call, Id id);
  [[nodiscard]] std::size_t unsent_bytes() const { return stream_.unsent_bytes() + thread_memory_.responses; }
  [[nodiscard]] bool has_room() const { return unsent_bytes() <= grpc_.limits.max_unsent_bytes; }
  [[nodiscard]] bool may_deliver(const RemoteCall& call);
  void continue_call(RemoteCall& call);
  void request_flush();

  RemoteStream& stream_;
  LoopSide& side_;
  const GrpcPort& grpc_;
  std::vector<RemoteCall*> calls_;
  std::deque<Id> to_continue_;
  std::deque<Id> await_room_;      ///< congested calls that wait for has_room(), the oldest first
  std::size_t message_bytes_ = 0;  ///< the memory of the held messages of all calls
  rpc::MemoryUse thread_memory_;   ///< from the last report
  std::size_t wanted_bytes_ = 0;   ///< the reservation for which the thread waits
  std::size_t granted_bytes_ = 0;  ///< reservations on their way to the thread
  std::size_t shared_bytes_ = 0;   ///< shared parts of responses on their way to the thread
  bool is_calling_ = false;        ///< true inside flush() and the destructor
};

}  // namespace quorate::threads
