#pragma once
// Kerberos authentication of ZooKeeper clients (the SASL mechanism GSSAPI). Its calls block, so
// hosting/kerberos_thread.h implements it on a dedicated thread.

#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"

namespace quorate::zookeeper {

/// The server's response to a client's next token.
struct SaslStep {
  /// The token to send. If unset, the response is empty, as when ZooKeeper ends a Kerberos login.
  std::optional<std::string> response;
  std::string user;     ///< the user that the client has authenticated as; empty: none yet
  std::string failure;  ///< the reason why the login failed; empty if it has not failed
};

/// One client's login in progress. Owned by its connection, on the loop.
class KerberosLogin {
 public:
  /// Destroying the login cancels its callback.
  virtual ~KerberosLogin() = default;
  /// Processes the client's next token. Only one token may be in progress at a time. The callback runs in a later loop
  /// iteration.
  virtual void advance(std::string token) = 0;
};

class Kerberos {
 public:
  virtual ~Kerberos() = default;
  [[nodiscard]] virtual std::unique_ptr<KerberosLogin> begin(Callback<SaslStep> done) = 0;
};

}  // namespace quorate::zookeeper
