#pragma once
// Parses a JAAS file, Java's login configuration. ZooKeeper keeps its SASL users there:
//
//   Server {
//     org.apache.zookeeper.server.auth.DigestLoginModule required
//     user_alice="her password";
//   };
//
// or its Kerberos service key:
//
//   Server {
//     com.sun.security.auth.module.Krb5LoginModule required
//     useKeyTab=true keyTab="/etc/zookeeper.keytab" principal="zookeeper/host@REALM";
//   };
//
// The syntax is that of the JDK's sun.security.provider.ConfigFile. Blocking; used only at startup.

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

/// One section of a JAAS file, such as `Server { ... };`.
struct JaasSection {
  Properties users;                     ///< passwords by name
  std::optional<KerberosKey> kerberos;  ///< if set, ZooKeeper ignores `users`
};

/// Parses one section of a JAAS file; nullopt if there is no such section. In its values, ${name} stands for one of
/// `properties`. Fails if the text is malformed, if a property is missing, or if the section configures Kerberos
/// without a keytab. An error names the line, and shows no value.
[[nodiscard]] Result<std::optional<JaasSection>> parse_jaas_config(std::string_view text, std::string_view section,
                                                                   const Properties& properties = {});

/// Also knows the JVM's own properties user.dir, user.home and file.separator.
[[nodiscard]] Result<std::optional<JaasSection>> read_jaas_config(const std::string& path, std::string_view section,
                                                                  Properties properties);

}  // namespace quorate::zookeeper
