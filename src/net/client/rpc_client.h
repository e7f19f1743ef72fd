#pragma once
// A blocking gRPC client, for programs that send requests to nodes: one call at a time on one connection.
//
// Invariants:
//   1. A message larger than the limit fails the call before its bytes are stored.
//   2. After a connection error the client cannot be used any more.
// Owned by its caller, on one thread.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <nghttp2/nghttp2.h>

#include "base/result.h"
#include "net/client/tcp_connect.h"

namespace quorate::client {

class RpcClient {
 public:
  static constexpr std::size_t kMaxMessageBytes = 16U << 20;
  /// Receives one message of the response, which is valid only during the callback. An error ends the RPC.
  using OnMessage = std::function<Status(std::string_view)>;

  explicit RpcClient(Socket socket, const Endpoint& endpoint);
  ~RpcClient();
  RpcClient(const RpcClient&) = delete;
  RpcClient& operator=(const RpcClient&) = delete;

  /// Sends one message and returns when the node has responded. If the endpoint has a user, the call logs this user in
  /// first. `path` is for example "/etcdserverpb.KV/Put". An error comes from the node, from on_message, or from the
  /// connection.
  [[nodiscard]] Status call(std::string_view path, std::string_view message, const OnMessage& on_message);
  /// Logs the endpoint's user in as for a diagnosis, and returns the token. It is empty if authentication is disabled.
  /// Without a quorum the token is valid only on this member, and the Login does not get it.
  [[nodiscard]] Result<std::string> log_in();
  void set_timeout(int timeout_ms) const { socket_.set_timeout(timeout_ms); }
  /// Lifts kMaxMessageBytes, for a caller that reads stored values. The node's flags decide how large they are.
  void allow_large_messages() { max_message_bytes_ = INT32_MAX; }

 private:
  /// How long the server may wait for a quorum.
  enum class QuorumWait : std::uint8_t { usual, brief };

  [[nodiscard]] std::string token_for(std::string_view path) const;
  [[nodiscard]] Status log_in_for(std::string_view path);
  [[nodiscard]] Status log_in_to_cluster(QuorumWait wait);
  [[nodiscard]] Status log_in_to_member();
  [[nodiscard]] Status call_with(std::string_view token, std::string_view path, std::string_view message,
                                 const OnMessage& on_message, QuorumWait wait = QuorumWait::usual);
  [[nodiscard]] std::string advice_for(ErrorCode code, std::string_view path) const;
  [[nodiscard]] bool send_pending();
  [[nodiscard]] bool receive_some();
  [[nodiscard]] Status deliver_messages();
  static int on_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_size,
                       const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* self);
  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes, std::size_t size,
                     void* self);
  static int on_closed(nghttp2_session*, std::int32_t, std::uint32_t, void* self);
  static ssize_t read_body(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room, std::uint32_t* flags,
                           nghttp2_data_source*, void* self);

  Socket socket_;
  std::size_t max_message_bytes_ = kMaxMessageBytes;
  std::string authority_;
  std::string_view scheme_;
  std::shared_ptr<Login> login_;
  std::string operator_login_;  ///< in hexadecimal, because a password may have any bytes
  std::string local_token_;     ///< from a login without a quorum; valid only on this member
  nghttp2_session* session_ = nullptr;
  std::string body_;                       ///< the framed request
  std::size_t sent_ = 0;                   ///< the bytes of body_ that were sent
  const OnMessage* on_message_ = nullptr;  ///< the callback of the current call
  std::string received_;                   ///< response bytes that do not form a complete message yet
  Status taken_;                           ///< the result of on_message
  std::string status_;                     ///< grpc-status of the response
  std::string text_;                       ///< grpc-message of the response
  bool has_response_ = false;              ///< the stream has ended
};

/// The code for a response with this grpc-status and grpc-message. Error::is_refusal() is true for it.
[[nodiscard]] ErrorCode code_of_refusal(std::string_view status, std::string_view message);

/// True if a change whose call has failed with `error` may still take effect.
[[nodiscard]] bool may_take_effect(const Error& error);

/// Makes one call to a node, over a new connection. Returns the last message of the response. `endpoint` is host:port.
[[nodiscard]] Result<std::string> call_node(const std::string& endpoint, std::string_view path,
                                            std::string_view message, int timeout_ms, const Security& security = {});

}  // namespace quorate::client
