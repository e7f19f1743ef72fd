#pragma once
// Maps a Kerberos principal to the user name in ACLs: "alice/host@REALM" becomes "alice/host@REALM",
// "alice@REALM" or "alice", depending on ZooKeeper's settings.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace quorate::zookeeper {

/// A compiled regular expression. It is opaque, because <regex> is slow to compile.
struct KerberosPattern;

/// One rule of `security.auth_to_local`, as in Hadoop. It turns a principal into a short name such as "alice".
struct KerberosRule {
  /// True for the rule DEFAULT. Otherwise the other fields hold the parts of
  /// RULE:[COMPONENTS:FORM](CONDITION)s/REPLACED/REPLACEMENT/g
  bool is_default = true;  ///< DEFAULT: maps a principal of the server's realm to its first component
  std::size_t components = 0;
  std::string form;  ///< template for the name: $0 is the principal's realm, $1 its first component
  std::shared_ptr<const KerberosPattern> condition;  ///< may be null
  std::shared_ptr<const KerberosPattern> replaced;   ///< may be null
  std::string replacement;
  bool replaces_all = false;
};

/// Parses a rule list such as "DEFAULT" or "RULE:[1:$1](a.*)s/a/b/ RULE:[2:$1]".
[[nodiscard]] Result<std::vector<KerberosRule>> parse_kerberos_rules(const std::string& text);

struct KerberosNames {
  bool removes_host = false;                        ///< `kerberos.removeHostFromPrincipal`
  bool removes_realm = false;                       ///< `kerberos.removeRealmFromPrincipal`
  std::vector<KerberosRule> rules{KerberosRule()};  ///< the first matching rule applies

  /// Returns the ACL user name for the principal `client`. If no rule matches, the client keeps its full name, so a
  /// user of another realm is never mistaken for a local user.
  [[nodiscard]] std::string user_of(const std::string& client, std::string_view own_realm) const;
};

}  // namespace quorate::zookeeper
