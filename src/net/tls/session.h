#pragma once
// One TLS connection without a socket: bytes in, bytes out.
//
// Invariants:
//   1. After handshake() returned Progress::done, the peer has passed all checks of the settings.
//   2. The bytes of one encrypt() are sent in as few records as possible, each of up to 16 KiB.
//   3. Renegotiation is refused. The caller decides how to treat input that ends without a close_notify.
// The handshake may run on a different thread than the other calls, but never concurrently with them.

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "env/member_certificate.h"
#include "net/tls/credentials.h"
#include "net/tls/openssl.h"

namespace quorate::tls {

class Session {
 public:
  static constexpr std::size_t kRecordBytes = 16384;  ///< maximum plaintext bytes per record

  /// Creates the server side of a connection. `remote_host`: the client's address.
  [[nodiscard]] static std::unique_ptr<Session> for_server(std::shared_ptr<const LoadedFiles> files,
                                                           std::string remote_host);
  /// Creates the client side of a connection. `server_name`: the name or address that the server's certificate must
  /// have.
  [[nodiscard]] static std::unique_ptr<Session> for_client(std::shared_ptr<const LoadedFiles> files,
                                                           std::string server_name);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // ---- the handshake
  enum class Progress : std::uint8_t { needs_bytes, done, failed };
  /// Processes bytes from the peer; a client starts with none. Afterwards, send take_output(), even after a failure.
  [[nodiscard]] Progress handshake(ByteView bytes);
  /// Why the handshake failed, or why the connection broke later.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// The common name in the peer's verified certificate; empty if there is none.
  [[nodiscard]] std::string_view peer_common_name() const { return peer_common_name_; }
  /// The peer's certificate, if this port checks which member it is for; else null.
  [[nodiscard]] const env::MemberCertificate* member_certificate() const { return member_certificate_.get(); }
  [[nodiscard]] bool is_resumed() const { return SSL_session_reused(ssl_.get()) == 1; }
  /// Fails if the allowed names have changed so that the handshake's verdict no longer holds.
  [[nodiscard]] Status check_names() const;

  // ---- application data
  // Returns any pending output, followed by the records for `chunks`. Empty if the connection is broken.
  [[nodiscard]] Buffer encrypt(std::span<const Buffer> chunks);
  /// Sets the input for the next calls of read(). The bytes must stay valid until read() returns 0.
  void add_input(ByteView bytes) { input_ = bytes; }
  /// Decrypts into `to`, and returns the number of bytes. 0: the input is used up, or the connection has ended.
  [[nodiscard]] std::size_t read(std::span<char> to);
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  /// Returns the bytes to send to the peer. Even read() can produce such bytes.
  [[nodiscard]] std::string take_output() { return std::exchange(output_, {}); }
  /// Queues a close_notify alert.
  void close();

  // ---- for Credentials: functions that OpenSSL calls during a handshake
  static void prepare_server(SSL_CTX& context, const Settings& settings);
  static void prepare_client(SSL_CTX& context, const Settings& settings);

 private:
  struct Calls;  ///< OpenSSL's callbacks

  Session(std::shared_ptr<const LoadedFiles> files, SSL_CTX& context, std::string peer_host, bool is_server);
  [[nodiscard]] Status verify_peer(X509_STORE_CTX& chain) const;
  [[nodiscard]] Status check_resumed() const;
  void write(ByteView content);
  void fail_with(std::string reason);

  const std::shared_ptr<const LoadedFiles> files_;
  const std::string peer_host_;
  const bool is_server_;
  Ssl ssl_;
  ByteView input_;
  std::string rest_;  ///< application data that arrived with the end of the handshake
  std::string output_;
  std::string failure_;
  std::string peer_common_name_;
  std::unique_ptr<env::MemberCertificate> member_certificate_;
  bool has_ended_ = false;
};

}  // namespace quorate::tls
