#pragma once
// Resolves the files with which a server protects its ZooKeeper ports, for the service and for --check. Blocking.

#include <memory>
#include <optional>

#include "base/result.h"
#include "net/kerberos/login.h"
#include "zookeeper/api/auth/kerberos_names.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

struct SaslFiles {
  std::optional<Properties> users;                           ///< passwords by name; none: SASL is off
  std::shared_ptr<const kerberos::ServiceKey> kerberos_key;  ///< null without Kerberos
  KerberosNames kerberos_names;
};

/// Reads the JAAS file, and the keytab that it names. An error names the file.
[[nodiscard]] Result<SaslFiles> read_sasl_files(const ZookeeperSettings& settings);

/// The TLS settings of the secure client port: its own, or else `of_client_urls`. Fails if they lack a needed file.
[[nodiscard]] Result<tls::Settings> tls_of_clients(const ZookeeperSettings& settings,
                                                   const tls::Settings& of_client_urls);

}  // namespace quorate::zookeeper
