#pragma once
// A call that arrived as an HTTP request with a JSON body. To the handler it looks like any gRPC call.
//
// Invariants:
//   1. The handler sees the call only if its first message could be translated.
//   2. Messages are translated when the handler accepts them, a few at a time. That takes about 15 ms for a megabyte,
//      so it always has a grant: first that of the HTTP request, and later one of its own.
//   3. A unary response is sent whole at the end of the call. A large one is translated and sent in chunks.
//   4. Messages of a stream are sent one per line, each as {"result": ...}; an error is a line {"error": ...}.
//   5. Each WebSocket message is treated like a request body, and must hold whole JSON values. A stream over a
//      WebSocket is never half-closed.
// Owned by the Gateway until the call ends; on the loop.

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "admission/admission.h"
#include "env/timer.h"
#include "etcd/gateway/long_message.h"
#include "etcd/gateway/routes.h"
#include "net/rpc/server.h"
#include "net/rpc/websocket/websocket.h"

namespace quorate::etcd::gateway {

class Gateway;

class GatewayCall final : public rpc::Call, public rpc::HttpProducer, public std::enable_shared_from_this<GatewayCall> {
 public:
  GatewayCall(Gateway& gateway, const Route& route, const rpc::Method& method, rpc::HttpRequest request,
              std::shared_ptr<rpc::HttpResponder> responder, Instant deadline);
  ~GatewayCall() override;
  GatewayCall(const GatewayCall&) = delete;
  GatewayCall& operator=(const GatewayCall&) = delete;

  /// Reads the request messages from `socket`, which must also be this call's responder.
  void read_from(rpc::WebSocket& socket);
  /// Translates the next request messages from JSON, and passes them to the gRPC handler. The caller holds a grant.
  void feed();

  // ---- rpc::Call
  [[nodiscard]] const rpc::Method& method() const override { return method_; }
  /// Looks up metadata NAME in the HTTP header `Grpc-Metadata-NAME`. The `Authorization` header is passed on under its
  /// own name.
  [[nodiscard]] std::string_view metadata(std::string_view key) const override;
  [[nodiscard]] std::string_view remote() const override { return request_.remote; }
  [[nodiscard]] std::string_view certificate_name() const override { return request_.certificate_name; }
  [[nodiscard]] Instant deadline() const override { return deadline_; }
  void send(std::span<const Buffer> parts) override;
  void begin_message(std::size_t size) override;
  void add_part(Buffer bytes) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return responder_->unsent_bytes(); }
  void pause_messages() override { is_paused_ = true; }
  void resume_messages() override;
  void finish(rpc::Code code, std::string_view text) override;

  // ---- rpc::HttpProducer
  void on_client_gone() override;
  void on_writable() override;

 private:
  /// Makes the WebSocket's next message the request body. Returns false if no message is queued.
  [[nodiscard]] bool take_body_from_socket();
  void end_request();
  /// Returns the next message, or nullopt if there is none or it is invalid. In the latter case `error` is set.
  [[nodiscard]] std::optional<Buffer> next_message(std::string& error);
  /// Notifies the handler of the call. Returns false if the handler ended it immediately.
  [[nodiscard]] bool begin_call();
  void feed_later();
  void on_admitted(std::uint64_t, admission::Admission::Grant grant);
  void on_deadline(std::uint64_t);
  /// Fails the call because of an error in the gateway itself, and tells the handler that the call is gone.
  void cancel(rpc::Code code, std::string_view text);
  void send_text(std::string text);
  void send_end(rpc::Code code, std::string_view text);
  void leave();

  Gateway& gateway_;
  const Route& route_;
  const rpc::Method& method_;
  rpc::HttpRequest request_;
  std::string_view rest_;  ///< the remaining part of the request's body
  const std::shared_ptr<rpc::HttpResponder> responder_;
  rpc::WebSocket* socket_ = nullptr;  ///< responder_, if that is a WebSocket
  const Instant deadline_;
  env::Timer deadline_timer_;
  admission::Admission::Waiter next_feed_;  ///< waits while further messages are to be translated

  bool has_begun_ = false;       ///< the handler was notified of the call
  bool is_over_ = false;         ///< the handler gets no more events
  bool is_half_closed_ = false;  ///< the handler has received all messages
  bool is_paused_ = false;
  bool has_head_ = false;   ///< part of the response was sent
  bool is_broken_ = false;  ///< the response could not be translated
  std::string response_;    ///< the response of a unary call
  std::optional<LongMessage> long_response_;
  std::size_t missing_bytes_ = 0;  ///< of long_response_
};

}  // namespace quorate::etcd::gateway
