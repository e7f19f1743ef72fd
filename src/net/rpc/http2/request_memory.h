#pragma once
// The memory of an HTTP/2 connection's requests. Small ones are counted as they arrive, and large ones are reserved
// before they are read.
//
// Invariants:
//   1. A message that is larger than the stream window is read only after its memory is reserved. The socket is never
//      paused, so pings and small messages pass meanwhile.
//   2. The totals are the sums over all calls.
// Owned by its InboundFlow.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>

#include "net/rpc/client_memory.h"
#include "net/rpc/http2/framing.h"
#include "net/rpc/http2/server_call.h"

namespace quorate::rpc {

class RequestMemory {
 public:
  RequestMemory(Framing& framing, const ServerLimits& limits, Output& output)
      : framing_(framing), limits_(limits), output_(output), memory_(output.memory()) {}
  ~RequestMemory() {
    set_transient_bytes(0);
    set_waiting_calls(0);
  }
  RequestMemory(const RequestMemory&) = delete;
  RequestMemory& operator=(const RequestMemory&) = delete;

  /// Call it after the call's headers or request have changed.
  void recount(ServerCall& call);
  /// The error text if the connection must not buffer more; otherwise empty. `lasts`: for a new long-lived call.
  [[nodiscard]] std::string memory_refusal(bool lasts) const;
  /// Reserves the memory of the call's incomplete message if that needs more than the stream window, or waits for it.
  void reserve_if_large(ServerCall& call);
  /// See Connection::on_reserved().
  void on_reserved();
  void end_reservation(ServerCall& call);
  /// The call must have no reservation any more.
  void forget(const ServerCall& call);

  /// Reports this connection's part of ClientMemory::Backlog::waiting_calls.
  void set_waiting_calls(std::size_t count);
  void count_late_call();
  /// Finds the calls that wait for the client, and checks the totals.
  void survey(std::span<const std::unique_ptr<ServerCall>> calls);
  /// Sets only the fields for requests.
  [[nodiscard]] MemoryUse memory_use() const;

 private:
  void set_transient_bytes(std::size_t bytes);
  void count_transient();
  void request_reservations();
  void grant_first_reservation();

  Framing& framing_;
  const ServerLimits& limits_;
  Output& output_;
  ClientMemory* const memory_;        ///< may be null
  std::size_t buffered_bytes_ = 0;    ///< the memory of the calls, their headers, and requests without a reservation
  std::size_t reserved_bytes_ = 0;    ///< sum of ServerCall::reserved_bytes_ over all calls
  std::size_t incomplete_bytes_ = 0;  ///< MemoryUse::incomplete, at the last survey()
  std::size_t transient_bytes_ = 0;   ///< its part of ClientMemory::transient_bytes()
  std::size_t lasting_bytes_ = 0;     ///< the part of buffered_bytes_ that long-lived calls keep, at the last survey()
  std::size_t waiting_calls_ = 0;
  std::set<std::int32_t> unreserved_;  ///< streams that wait for a reservation
  bool awaits_reservation_ = false;    ///< Output::reserve() has returned false, and on_reserved() is due
};

}  // namespace quorate::rpc
