#pragma once
// The server side of the SASL GSSAPI mechanism (RFC 4752), for Kerberos and without a security layer.
//
// The exchange:
// 1. The client sends its ticket.
// 2. If the client requested mutual authentication, the server proves its identity, and the client sends an empty
//    token.
// 3. The server offers "no security layer", and the client accepts.
//
// Blocking: MIT's library reads the keytab, and records each ticket in its replay cache. A ServiceKey may be used on
// any thread, and a Login by one thread at a time.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

// Forward declarations, so that MIT's headers are included only in this folder.
struct gss_cred_id_struct;
struct gss_ctx_id_struct;

namespace quorate::kerberos {

struct Gssapi;

/// The credential with which the service authenticates itself to clients.
class ServiceKey {
 public:
  /// Opens the service's key. `principal` is a name such as "zookeeper/host@REALM"; if empty, any principal in the
  /// keytab is accepted. `file` is the keytab; if empty, the system keytab is used. The file is read again for each
  /// login, so keys can be rotated. An error says what is missing.
  [[nodiscard]] static Result<std::shared_ptr<const ServiceKey>> open(const std::string& principal,
                                                                      const std::string& file);
  explicit ServiceKey(std::unique_ptr<const Gssapi> api);
  ~ServiceKey();
  ServiceKey(const ServiceKey&) = delete;
  ServiceKey& operator=(const ServiceKey&) = delete;

 private:
  friend class Login;
  const std::unique_ptr<const Gssapi> api_;
  std::string default_realm_;  ///< the default realm in krb5.conf; empty: there is none
  gss_cred_id_struct* credential_ = nullptr;
};

/// The login exchange with one client.
class Login {
 public:
  static constexpr std::size_t kMaxTokenBytes = 64U << 10;  ///< Windows tickets can have 48,000 bytes

  explicit Login(std::shared_ptr<const ServiceKey> key) : key_(std::move(key)) {}
  ~Login();
  Login(const Login&) = delete;
  Login& operator=(const Login&) = delete;

  /// Returns the response to the client's next token, or nullopt if the client is now authenticated and needs no
  /// response. An error ends the login.
  [[nodiscard]] Result<std::optional<std::string>> respond(ByteView token);

  /// The authenticated principal, such as "alice@REALM". Empty until respond() has returned nullopt.
  [[nodiscard]] const std::string& client() const { return client_; }
  /// The realm that ZooKeeper's rule DEFAULT refers to: the default realm of krb5.conf, else the service's realm. Empty
  /// while client() is empty.
  [[nodiscard]] const std::string& own_realm() const { return own_realm_; }

 private:
  enum class Stage : std::uint8_t { ticket, offer, choice, done };

  [[nodiscard]] Result<std::optional<std::string>> handle_ticket(ByteView token);
  [[nodiscard]] Result<std::optional<std::string>> offer_layers();
  [[nodiscard]] Status handle_choice(ByteView token);
  [[nodiscard]] Status read_names();

  const std::shared_ptr<const ServiceKey> key_;
  Stage stage_ = Stage::ticket;  ///< the next step of the login
  gss_ctx_id_struct* context_ = nullptr;
  std::string client_;
  std::string own_realm_;
};

}  // namespace quorate::kerberos
