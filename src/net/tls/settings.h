#pragma once
// The operator's settings for TLS on one side of a node: the client port or the links to peers. Names and meanings are
// those of etcd's flags.

#include <memory>
#include <string>
#include <vector>

namespace quorate::tls {

class ReloadableNames;

struct Settings {
  /// A PEM file with the server's certificate followed by the intermediate certificates, or a PKCS12 or JKS key store,
  /// which also contains the key.
  std::string cert_file;
  std::string key_file;
  std::string key_password;  ///< decrypts the key or its store; empty: no password
  /// The certificate that this node presents when it connects to others. Empty: cert_file.
  std::string client_cert_file;
  std::string client_key_file;
  /// The trusted CAs, as a PEM, PKCS12 or JKS file. If set, clients must present a certificate from one of these CAs.
  std::string trusted_ca_file;
  std::string trusted_ca_password;  ///< decrypts trusted_ca_file if it is a key store
  std::string crl_file;             ///< PEM or DER; certificates with these serial numbers are refused
  bool client_cert_auth = false;
  /// With client_cert_auth, also accepts clients that present no certificate. An invalid certificate is still refused.
  bool accepts_no_certificate = false;
  /// Allow lists for the names in the peer's certificate. An empty list allows any name. At most one may be set.
  std::vector<std::string> allowed_cns;
  std::vector<std::string> allowed_hostnames;
  /// If set, it replaces both lists. Read them with allowed_names_of().
  std::shared_ptr<ReloadableNames> reloadable_names;
  /// The addresses or names in a client's certificate must include the address that it connects from.
  bool check_client_address = false;
  bool allows_reverse_dns = true;  ///< for that check; whoever owns an address can choose its name
  /// If true, each accepted stream exposes the peer's certificate through Stream::member_certificate().
  bool identifies_members = false;
  std::string member_exceptions;  ///< see env::MemberCertificate::exceptions
  /// ZooKeeper's rule: a certificate without host names and addresses is for the host in its common name.
  bool common_name_is_host = false;
  /// Makes Stream::peer_common_name() return the certificate's whole subject, in RFC 2253 format: "CN=name,O=company".
  bool names_whole_subject = false;
  bool verify_server = true;               ///< verify the server's certificate when this node connects to others
  bool verify_server_name = true;          ///< false: any certificate from a trusted CA is accepted
  std::vector<std::string> cipher_suites;  ///< for TLS 1.2, with their IANA names
  std::string min_version = "TLS1.2";
  std::string max_version;  ///< empty: the newest

  [[nodiscard]] bool has_certificate() const { return !cert_file.empty() || !key_file.empty(); }
  /// True if a client without a valid certificate is refused.
  [[nodiscard]] bool needs_client_certificate() const { return client_cert_auth || !trusted_ca_file.empty(); }
};

/// How a transport treats addresses without env::kTlsPrefix.
struct PlainAddresses {
  bool connects_with_tls = false;
  bool accepts_tls = false;
  bool accepts_plaintext = true;
};

}  // namespace quorate::tls
