#pragma once
// Logins of ZooKeeper's clients with Kerberos: the mechanism GSSAPI of SASL. `server` implements them on a thread of
// its own, because they block.

#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"

namespace quorate::zookeeper {

/// The server's answer to a client's next token.
struct SaslStep {
  std::optional<std::string> response;  ///< none: the answer is empty, as when ZooKeeper ends a Kerberos login
  std::string user;                   ///< the user that the client has authenticated as; empty: none yet
  std::string failure;                ///< why the login has failed; empty: it has not
};

/// One client that logs in. Owned by its connection, on the loop.
class KerberosLogin {
 public:
  /// After destruction, the callback is never called.
  virtual ~KerberosLogin() = default;
  /// Works on the client's next token; one at a time. The callback comes in a later loop iteration. False if too many
  /// clients log in, and this one must try again.
  [[nodiscard]] virtual bool advance(std::string token) = 0;
};

class Kerberos {
 public:
  virtual ~Kerberos() = default;
  [[nodiscard]] virtual std::unique_ptr<KerberosLogin> begin(Callback<SaslStep> done) = 0;
};

}  // namespace quorate::zookeeper
