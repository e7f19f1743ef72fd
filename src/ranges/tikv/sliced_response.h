#pragma once
// A response to a get or a scan that is too large to hold in memory.
//
// A client takes a short response for the end of the range, so it must get a single message. gRPC needs the size of a
// message first. So the result is read twice from one point-in-time view: once to measure it, and once to send it.
//
// Invariant: it holds one slice, and reads the next only while the client has less than kMaxUnsentBytes to read.
// Each slice waits for room among the responses of all clients.
// Owned by the command, on the loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "env/address.h"
#include "env/timer.h"
#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"

namespace quorate::ranges::tikv {

class SlicedResponse {
 public:
  static constexpr std::size_t kMaxUnsentBytes = 2U << 20;
  static constexpr std::size_t kMaxBytes = 2'000'000'000;  ///< protobuf cannot decode 2 GiB

  enum class End : std::uint8_t {
    sent,       ///< all bytes of the response are added to the call
    too_large,  ///< it exceeds kMaxBytes; nothing was sent
    failed,     ///< nothing was sent
    cut_off,    ///< a part was sent, so the call must fail
  };
  struct Steps {
    /// Encodes one slice. The response is the concatenation of all of them.
    std::function<std::string(const Reply&)> encode;
    /// Begins a message for a response of this size. False if the call is still sending another one.
    std::function<bool(std::size_t)> begin;
    /// May destroy this object.
    std::function<void(End, std::string_view reason)> end;
  };

  /// `view`: from the reply to a read with ReadOptions::is_sliced. No step is called before this returns.
  SlicedResponse(Context& context, rpc::Call& call, std::uint64_t view, Steps steps);
  ~SlicedResponse();
  SlicedResponse(const SlicedResponse&) = delete;
  SlicedResponse& operator=(const SlicedResponse&) = delete;

 private:
  void proceed(std::uint64_t);
  void on_slice(std::uint64_t, const Reply& reply);
  void end(End how, std::string_view reason = {});

  Context& context_;
  rpc::Call& call_;
  Steps steps_;
  std::uint64_t measured_view_;  ///< 0 once the response is measured
  std::uint64_t sent_view_;
  std::size_t bytes_left_ = 0;  ///< measured, but not sent
  bool has_begun_ = false;
  Ticket ticket_ = 0;
  rpc::ClientMemory::Charge slice_charge_{context_.memory, rpc::ClientMemory::Account::responses};
  const std::string host_{env::host_of(call_.remote())};
  rpc::ClientMemory::Waiter room_{context_.memory, rpc::ClientMemory::Account::responses,
                                  Callback<>::to<&SlicedResponse::proceed>(this), host_};
  std::size_t slice_bytes_ = 1U << 20;  ///< the largest so far
  env::Timer timer_{context_.loop, Callback<>::to<&SlicedResponse::proceed>(this)};
};

}  // namespace quorate::ranges::tikv
