#pragma once
// The verified certificate of a node that has connected to the peer port. net/peer/member_certificate_check.h uses it
// to verify which member the node is. Owned by its stream.

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::env {

class MemberCertificate {
 public:
  MemberCertificate() = default;
  MemberCertificate(const MemberCertificate&) = default;
  virtual ~MemberCertificate() = default;
  /// True if one of the certificate's host names or IP addresses matches the host in `address` ("host:port"). Does no
  /// DNS lookup.
  [[nodiscard]] virtual bool is_valid_for(std::string_view address) const = 0;

  std::string chain;  ///< the certificate and the intermediate ones that came with it, in DER, concatenated
  std::string common_name;
  bool has_hosts = false;  ///< the certificate contains a host name or an IP address
  /// The certificate is not valid for server use, although this node uses one certificate as both server and client.
  bool is_only_for_clients = false;
  /// The number of certificate names in the operator's allow list. If it is not 0, this certificate has one of those
  /// names.
  std::size_t allowed_names = 0;
  std::string_view exceptions;  ///< for error messages: the settings that relax the check; may be empty
};

}  // namespace quorate::env
