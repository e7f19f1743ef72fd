#pragma once
// A blocking connection, over TCP or a unix socket, with or without TLS, for programs that send requests to nodes. All
// calls have a timeout.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "env/address.h"
#include "net/client/security.h"

namespace quorate::client {

struct Endpoint {
  std::string host = "localhost";  ///< host name or IP address; "localhost" for a unix socket
  std::uint16_t port = 0;
  std::string socket_path;                   ///< the path of a unix socket; empty: TCP
  std::shared_ptr<const Security> security;  ///< null: plaintext
  std::shared_ptr<Login> login;              ///< null: do not log in
  std::string operator_login{};              ///< see Security

  /// Parses `host:port` (optionally prefixed with `http://` or `https://`), `unix:PATH` or `unix://PATH`. As with
  /// etcdctl, a `unixs:` socket uses TLS.
  [[nodiscard]] static Result<Endpoint> parse(std::string_view text, const Security& security = {});
  /// The endpoint as text for messages.
  [[nodiscard]] std::string text() const {
    return socket_path.empty() ? env::Address{host, port}.text() : "unix:" + socket_path;
  }
  /// The value for the :authority or Host header.
  [[nodiscard]] std::string authority() const { return socket_path.empty() ? text() : host; }
};

/// Owns a descriptor and closes it.
class Socket {
 public:
  explicit Socket(int descriptor) : descriptor_(descriptor) {}
  /// Routes all further reads and writes through the given TLS session.
  void use_tls(std::shared_ptr<SSL> tls) { tls_ = std::move(tls); }
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  Socket(Socket&& other) noexcept : tls_(std::move(other.tls_)), descriptor_(other.descriptor_) {
    other.descriptor_ = -1;
  }

  [[nodiscard]] int get() const { return descriptor_; }
  /// How long the node's certificate is still valid; nullopt for plaintext.
  [[nodiscard]] std::optional<std::chrono::seconds> certificate_validity() const;
  /// Sets the timeout of each call on this socket.
  void set_timeout(int timeout_ms) const;
  /// Sends all of `bytes`. False if the peer closed the connection, or did not read within the timeout.
  [[nodiscard]] bool send_all(std::string_view bytes) const;
  /// Returns the number of bytes received, or 0 if the connection was closed or timed out.
  [[nodiscard]] std::size_t receive(std::span<char> to) const;

 private:
  std::shared_ptr<SSL> tls_;  ///< null: plaintext
  int descriptor_;
};

/// Connects to `endpoint`. Fails with ErrorCode::connection_refused only if every address of its host has refused.
[[nodiscard]] Result<Socket> connect_to(const Endpoint& endpoint, int timeout_ms);

}  // namespace quorate::client
