#pragma once
// One gRPC call on an HTTP/2 stream: the received part of the request, and the queued response.
//
// Invariants:
//   1. After finish() the handler does not see the call again. The object exists until its stream is closed.
//   2. The response of a stream begins with its first message. That of a unary call begins when the call ends, so
//      headers, message and trailers are sent together.
// Handlers see only Call. The public parts are for the session and its flows.
// Owned by its Http2Session; taken from a thread-local pool and returned to it.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "net/rpc/grpc_message.h"
#include "net/rpc/http2/call_state.h"
#include "net/rpc/http2/exchange.h"
#include "net/rpc/http2/request_headers.h"
#include "net/rpc/http2/response_queue.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class InboundFlow;
class OutboundFlow;

class ServerCall final : public Call {
 public:
  [[nodiscard]] static std::unique_ptr<ServerCall> take(InboundFlow& inbound, OutboundFlow& outbound, Output& output,
                                                        std::int32_t stream, Instant now);
  static void give_back(std::unique_ptr<ServerCall> call);

  // ---- Call
  [[nodiscard]] const Method& method() const override { return *headers.method(); }
  [[nodiscard]] Instant began() const override { return began_; }
  [[nodiscard]] std::string_view remote() const override;
  [[nodiscard]] std::string_view metadata(std::string_view key) const override { return headers.metadata(key); }
  [[nodiscard]] Instant deadline() const override { return headers.deadline().value_or(Instant::max()); }
  [[nodiscard]] std::string_view peer_common_name() const override;
  [[nodiscard]] ByteView peer_certificates() const override;
  [[nodiscard]] std::string_view certificate_name() const override;
  void send(std::span<const Buffer> parts) override;
  void begin_message(std::size_t size) override;
  void add_part(Buffer bytes) override;
  [[nodiscard]] std::size_t unsent_bytes() const override;
  void pause_messages() override { delivery.holds.add(Hold::paused); }
  void resume_messages() override;
  void finish(Code code, std::string_view text) override;
  void refuse(std::string_view text) override;
  void send_client_away() override;

  [[nodiscard]] std::int32_t stream() const { return stream_; }
  [[nodiscard]] InboundFlow& inbound() const { return *inbound_; }
  [[nodiscard]] OutboundFlow& outbound() const { return *outbound_; }
  [[nodiscard]] bool is_finished() const { return response.end != ResponseState::End::open; }
  /// False for a long-lived call, which may last as long as its client wants, such as a client stream.
  [[nodiscard]] bool is_short_lived() const {
    return http != nullptr || !(method().client_streams || method().is_long_lived);
  }
  /// The memory of the request's bytes, wherever they are.
  [[nodiscard]] std::size_t request_bytes() const;
  /// The memory of the incomplete message, or HTTP body, that has arrived so far.
  [[nodiscard]] std::size_t partial_bytes() const;
  /// True if the request is incomplete, and only the client holds it up.
  [[nodiscard]] bool waits_for_client() const;

  std::size_t index = 0;  ///< in the session's list of calls
  RequestHeaders headers;
  std::shared_ptr<Http2Exchange> http;  ///< set if the request is not a gRPC call
  MessageReader reader;
  std::string held;  ///< bytes held for later delivery; they count against the flow-control windows
  Delivery delivery;
  RequestCharge charge;
  ResponseQueue queue;
  ResponseState response;

 private:
  void end(ResponseState::End how, Code code, std::string_view text);
  void clear();

  InboundFlow* inbound_ = nullptr;
  OutboundFlow* outbound_ = nullptr;
  Output* output_ = nullptr;
  std::int32_t stream_ = 0;
  Instant began_;
};

}  // namespace quorate::rpc
