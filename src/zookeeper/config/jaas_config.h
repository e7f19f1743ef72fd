#pragma once
// Reads a JAAS file, in which Java programs have logins. ZooKeeper has the users of SASL there:
//
//   Server {
//     org.apache.zookeeper.server.auth.DigestLoginModule required
//     user_alice="her password";
//   };
//
// or the key of the service for Kerberos:
//
//   Server {
//     com.sun.security.auth.module.Krb5LoginModule required
//     useKeyTab=true keyTab="/etc/zookeeper.keytab" principal="zookeeper/host@REALM";
//   };
//
// Blocking; only at start.

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "zookeeper/config/java_properties.h"

namespace quorate::zookeeper {

struct KerberosKey {
  std::string principal;  ///< empty: any principal in the file
  std::string file;       ///< a keytab; empty: the system's default keytab
};

/// The content of a section.
struct JaasSection {
  Properties users;                     ///< passwords by name
  std::optional<KerberosKey> kerberos;  ///< ZooKeeper then ignores the users
};

/// None if there is no such section. An error: the text is malformed, or Kerberos has no file with keys.
[[nodiscard]] Result<std::optional<JaasSection>> parse_jaas_config(std::string_view text, std::string_view section);

[[nodiscard]] Result<std::optional<JaasSection>> read_jaas_config(const std::string& path, std::string_view section);

}  // namespace quorate::zookeeper
