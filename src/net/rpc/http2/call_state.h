#pragma once
// The states of one call on an HTTP/2 stream. InboundFlow changes its Delivery, RequestMemory its RequestCharge, and
// OutboundFlow its ResponseState.
//
//   Delivery::Stage        unstarted -> waits_for_slot -> awaits_message -> has_message      each of them -> refused
//                              '-------------------------------^
//   ResponseState::Stage   unsubmitted -> sending <-> deferred
//   ResponseState::End     open -> finished or refused
//
// Values; parts of a ServerCall.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "net/rpc/server.h"

namespace quorate::rpc {

/// A reason to keep a call's messages from its handler. Several may apply at once.
enum class Hold : std::uint8_t {
  paused = 1,            ///< by the handler
  unread_responses = 2,  ///< the client must read its responses first
  decompression = 4,     ///< see InboundFlow::may_decompress()
  next_flush = 8,        ///< another hold has ended, and the next flush delivers the held bytes
};

class Holds {
 public:
  [[nodiscard]] bool any() const { return bits_ != 0; }
  [[nodiscard]] bool has(Hold hold) const { return (bits_ & std::to_underlying(hold)) != 0; }
  void add(Hold hold) { bits_ |= std::to_underlying(hold); }
  /// Returns true if the hold was there.
  bool remove(Hold hold) {
    const bool had = has(hold);
    bits_ &= static_cast<std::uint8_t>(~std::to_underlying(hold));
    return had;
  }

 private:
  std::uint8_t bits_ = 0;
};

/// How far the request has come on its way to the handler.
struct Delivery {
  enum class Stage : std::uint8_t {
    unstarted,       ///< a request that is not a gRPC call returns here when it begins
    waits_for_slot,  ///< see InboundFlow::may_begin()
    awaits_message,  ///< the handler knows the call
    has_message,     ///< the handler has received the first complete message
    refused,         ///< the handler has never known the call, or was told that it is gone
  };

  [[nodiscard]] bool waits_for_slot() const { return stage == Stage::waits_for_slot; }
  [[nodiscard]] bool is_dispatched() const { return stage == Stage::awaits_message || stage == Stage::has_message; }
  [[nodiscard]] bool is_held() const { return holds.any() || waits_for_slot(); }

  Stage stage = Stage::unstarted;
  Holds holds;
  bool is_half_closed = false;  ///< the client sends no more
  bool has_slot = false;        ///< InboundFlow::served_calls_ includes this call
  Instant waits_since;          ///< when the call began to wait for a message, or for the rest of one
  /// The held bytes that were already returned to the connection's flow-control window, but still count against the
  /// stream's window.
  std::size_t lent_bytes = 0;
  std::size_t decompressed_bytes = 0;  ///< the request's size after decompression; set only for a short-lived call
};

/// The memory that a request counts for, besides its headers and the bytes that it buffers.
struct RequestCharge {
  /// Request bytes that the handler may keep indefinitely: the request of a long-lived call, or the large compressed
  /// messages of a stream.
  std::size_t kept_bytes = 0;
  /// The size of a unary request after it was passed to the handler; 0 if it is counted in kept_bytes instead.
  std::size_t passed_bytes = 0;
  // A large request first waits for a reservation, and then has it. So at most one of the next two is not zero.
  std::size_t wanted_bytes = 0;
  std::size_t reserved_bytes = 0;
  std::size_t withheld_bytes = 0;  ///< received while it waits, and not yet returned to the stream's window
  std::size_t buffered_bytes = 0;  ///< this call's part of RequestMemory::buffered_bytes_
};

struct ResponseState {
  enum class Stage : std::uint8_t {
    unsubmitted,  ///< nghttp2 does not have the headers yet
    sending,
    deferred,  ///< nghttp2 has found the queue empty, and waits to be resumed
  };
  enum class End : std::uint8_t {
    open,
    finished,
    refused,  ///< by Call::refuse(), which resets the stream
  };
  enum class Priority : std::uint8_t { unset, first, normal };

  Stage stage = Stage::unsubmitted;
  End end = End::open;
  Priority priority = Priority::unset;
  Code code = Code::ok;
  std::string text;               ///< the gRPC status message, percent-encoded
  std::size_t missing_bytes = 0;  ///< still to be added to the message from Call::begin_message()
  Instant progressed;             ///< when bytes of the response were last sent or queued
  /// Nonzero while the call is congested, that is, its producer saw more than kResumeBelowBytes unsent bytes. The value
  /// is a sequence number that determines the order in which congested calls resume.
  mutable std::uint64_t congestion = 0;
};

}  // namespace quorate::rpc
