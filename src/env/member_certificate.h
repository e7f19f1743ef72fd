#pragma once
// The verified certificate of a node that has connected to the peer port. net/peer/certificate_check.h decides from it
// which member that node may be. Owned by its stream.

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::env {

class MemberCertificate {
 public:
  virtual ~MemberCertificate() = default;
  /// True if one of its names or addresses matches the host of "host:port". Asks no name server.
  [[nodiscard]] virtual bool is_valid_for(std::string_view address) const = 0;

  std::string common_name;
  bool has_hosts = false;  ///< it has a host name or an IP address
  /// It cannot serve a port, although this node uses one certificate to serve and to connect.
  bool is_only_for_clients = false;
  /// The size of the operator's list of allowed names. If it is not 0, the certificate has one of them.
  std::size_t allowed_names = 0;
  std::string_view exceptions;  ///< for refusals: the settings that relax the check; may be empty
};

}  // namespace quorate::env
