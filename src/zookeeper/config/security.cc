#include "zookeeper/config/security.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "env/posix/input/text_file.h"
#include "server/config/flag_values.h"
#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {
namespace {

/// Takes the path and the password of a key store or a trust store.
Status take_store(PendingSettings& settings, const std::string& prefix, std::string& path, std::string& password) {
  path = take(settings, prefix + "location").value_or("");
  password = take(settings, prefix + "password").value_or("");
  (void)take(settings, prefix + "type");  // ignored: the file's content shows its type
  if (const std::optional<std::string> file = take(settings, prefix + "passwordPath")) {
    const Result<std::string> text = posix::read_text_file(*file);
    if (!text) {
      return bad_setting(settings, prefix + "passwordPath", *file, text.error().text);
    }
    password = text->substr(0, text->find('\n'));
  }
  return {};
}

void add_super_user(const ZookeeperOptions& options, std::string scheme, std::optional<std::string> id) {
  if (id) {
    options.zookeeper.super_users.push_back({std::move(scheme), std::move(*id)});
  }
}

/// Takes the key store, the cipher suites and the TLS versions. `prefix`: "ssl." for clients, "ssl.quorum." for
/// servers.
Status take_tls(PendingSettings& settings, const std::string& prefix, tls::Settings& tls) {
  QUORATE_TRY(take_store(settings, prefix + "keyStore.", tls.cert_file, tls.key_password));
  tls.key_file = tls.cert_file;    // a key store holds both the certificate and the private key
  tls.common_name_is_host = true;  // keytool creates certificates without SANs
  tls.cipher_suites = copies_of(split_items(take(settings, prefix + "ciphersuites").value_or("")));
  for (const std::string& key : {prefix + "context.supplier.class", prefix + "authProvider"}) {
    if (const std::optional<std::string> value = take(settings, key); value && *value != "x509") {
      return bad_setting(
          settings, key, *value,
          "Quorate cannot run Java classes; use " + prefix + "keyStore.location and " + prefix + "trustStore.location");
    }
  }
  const std::string protocol = take(settings, prefix + "protocol").value_or("TLS");
  const std::optional<std::string> enabled = take(settings, prefix + "enabledProtocols");
  if (const std::string versions = enabled.value_or(protocol); versions != "TLS") {
    if (!versions.contains("TLSv1.2") && !versions.contains("TLSv1.3")) {
      return bad_setting(settings, prefix + (enabled ? "enabledProtocols" : "protocol"), versions,
                         "must have TLSv1.2 or TLSv1.3");
    }
    tls.min_version = versions.contains("TLSv1.2") ? "TLS1.2" : "TLS1.3";
    tls.max_version = versions.contains("TLSv1.3") ? "" : "TLS1.2";
  }
  return {};
}

Status set_tls_for_clients(PendingSettings& settings, const ZookeeperOptions& options) {
  std::uint16_t port = 0;
  QUORATE_TRY(take_number(settings, "secureClientPort", port));
  const std::string host = take_host(settings, "secureClientPortAddress");
  take_property(settings, "client.portUnification", options.zookeeper.unifies_ports);
  if (port == 0 && !options.zookeeper.unifies_ports) {
    return {};
  }
  if (port != 0) {
    options.zookeeper.secure_listen = server::Url{"https", host, port};
  }
  QUORATE_TRY(refuse_property(settings, "ssl.ocsp",
                              "OCSP is not supported; use a certificate revocation list: --client-crl-file"));
  tls::Settings& tls = options.zookeeper.tls;
  QUORATE_TRY(take_tls(settings, "ssl.", tls));
  if (tls.cert_file.empty()) {
    return fail(ErrorCode::invalid, "secureClientPort and client.portUnification need ssl.keyStore.location");
  }
  const std::string clients = take(settings, "ssl.clientAuth").value_or("need");
  tls.accepts_no_certificate = equals_ignore_case(clients, "want");
  const bool requests_certificate = tls.accepts_no_certificate || equals_ignore_case(clients, "need");
  if (!requests_certificate && !equals_ignore_case(clients, "none")) {
    return bad_setting(settings, "ssl.clientAuth", clients, "must be need, want or none");
  }
  std::string authorities;
  QUORATE_TRY(take_store(settings, "ssl.trustStore.", authorities, tls.trusted_ca_password));
  if (requests_certificate) {
    if (authorities.empty()) {  // without a trust store, any certificate from a public CA would be accepted
      return fail(ErrorCode::invalid, "clients with TLS need ssl.trustStore.location, or ssl.clientAuth=none");
    }
    tls.client_cert_auth = true;
    tls.trusted_ca_file = std::move(authorities);
  }
  QUORATE_TRY(take_switch(settings, "ssl.clientHostnameVerification", tls.check_client_address));
  tls.allows_reverse_dns = false;  // CVE-2026-24281
  take_property(settings, "ssl.allowReverseDnsLookup", tls.allows_reverse_dns);
  QUORATE_TRY(take_switch(settings, "ssl.crl", options.zookeeper.needs_client_crl));
  add_super_user(options, "x509", take(settings, "X509AuthenticationProvider.superUser"));
  return {};
}

/// Peer connections always use mutual TLS, which is ZooKeeper's default.
Status set_tls_for_servers(PendingSettings& settings, const ZookeeperOptions& options) {
  ZookeeperSettings& zookeeper = options.zookeeper;
  QUORATE_TRY(take_switch(settings, "sslQuorum", zookeeper.encrypts_member_links));
  QUORATE_TRY(take_switch(settings, "portUnification", zookeeper.accepts_both_member_links));
  if (!zookeeper.encrypts_member_links && !zookeeper.accepts_both_member_links) {
    return {};
  }
  tls::Settings& tls = options.server.peers.tls.settings;
  QUORATE_TRY(take_tls(settings, "ssl.quorum.", tls));
  QUORATE_TRY(take_store(settings, "ssl.quorum.trustStore.", tls.trusted_ca_file, tls.trusted_ca_password));
  if (tls.cert_file.empty() || tls.trusted_ca_file.empty()) {
    return fail(ErrorCode::invalid,
                "sslQuorum and portUnification need ssl.quorum.keyStore.location and ssl.quorum.trustStore.location");
  }
  tls.client_cert_auth = true;
  QUORATE_TRY(take_switch(settings, "ssl.quorum.hostnameVerification", tls.verify_server_name));
  QUORATE_TRY(take_switch(settings, "ssl.quorum.clientHostnameVerification", tls.check_client_address));
  take_property(settings, "ssl.quorum.allowReverseDnsLookup", tls.allows_reverse_dns);
  tls.check_client_address &= tls.verify_server_name;
  tls.member_exceptions = "ssl.quorum.clientHostnameVerification=false";
  QUORATE_TRY(take_switch(settings, "ssl.quorum.crl", zookeeper.needs_member_crl));
  QUORATE_TRY(refuse_property(settings, "ssl.quorum.ocsp",
                              "OCSP is not supported; use a certificate revocation list: --peer-crl-file"));
  if (const auto asks = settings.find("ssl.quorum.clientAuth");
      asks != settings.end() && equals_ignore_case(asks->second, "need")) {
    settings.erase(asks);
  }
  return {};
}

}  // namespace

Status apply_zookeeper_authentication(PendingSettings& settings, const ZookeeperOptions& options) {
  ZookeeperSettings& zookeeper = options.zookeeper;
  constexpr std::string_view kSuperDigest = "DigestAuthenticationProvider.superDigest";
  if (const auto digest = settings.find(kSuperDigest); digest != settings.end() && digest->second.contains(':')) {
    add_super_user(options, "digest", take(settings, kSuperDigest));  // a valid value has the form "user:hash"
  }
  std::vector<std::string> super_users;  // `superUser`, `superUser.1` and so on
  for (const auto& [key, value] : settings) {
    if (key == "superUser" || key.starts_with("superUser.")) {
      super_users.push_back(key);
    }
  }
  for (const std::string& key : super_users) {
    add_super_user(options, "sasl", take(settings, key));
  }
  const auto take_provider = [&settings](std::string_view java_class) {
    return 0 < std::erase_if(settings, [java_class](const auto& setting) {
             return setting.first.starts_with("authProvider.") && setting.second.ends_with(java_class);
           });
  };
  take_provider(".SASLAuthenticationProvider");
  zookeeper.has_key_provider = take_provider(".zookeeper.server.auth.KeyAuthenticationProvider");
  zookeeper.has_ensemble_provider = take_provider(".zookeeper.server.auth.EnsembleAuthenticationProvider");
  if (zookeeper.has_ensemble_provider) {
    zookeeper.ensemble_names = copies_of(split_items(take(settings, "ensembleAuthName").value_or("")));
  }
  if (const std::optional<std::string> file = take(settings, kJaasFile)) {
    // For Java, a leading `=` excludes other files, and the path may be a URL.
    const std::string_view path = std::string_view(*file).substr(file->starts_with('=') ? 1 : 0);
    zookeeper.jaas_file = path.substr(path.starts_with("file:") ? std::string_view("file:").size() : 0);
  }
  zookeeper.kerberos_config = take(settings, kKerberosFile).value_or("");
  take_property(settings, "kerberos.removeHostFromPrincipal", zookeeper.removes_kerberos_host);
  take_property(settings, "kerberos.removeRealmFromPrincipal", zookeeper.removes_kerberos_realm);
  zookeeper.kerberos_rules = take(settings, "security.auth_to_local").value_or("DEFAULT");
  zookeeper.jaas_section = take(settings, "sasl.serverconfig").value_or("Server");
  zookeeper.super_password = take(settings, "SASLAuthenticationProvider.superPassword").value_or("");
  take_property(settings, "allowSaslFailedClients", zookeeper.keeps_failed_sasl_clients);
  bool needs_sasl = false;
  bool needs_scheme = false;
  QUORATE_TRY(take_switch(settings, "sessionRequireClientSASLAuth", needs_sasl));
  QUORATE_TRY(take_switch(settings, "enforce.auth.enabled", needs_scheme));
  const std::vector<std::string> schemes = copies_of(split_items(take(settings, "enforce.auth.schemes").value_or("")));
  if (needs_scheme && !needs_sasl && schemes.empty()) {
    return fail(ErrorCode::invalid, "enforce.auth.enabled=true needs enforce.auth.schemes");
  }
  if (needs_sasl) {
    zookeeper.required_schemes = std::vector<std::string>{"sasl"};
  } else if (needs_scheme) {
    zookeeper.required_schemes = schemes;
  } else {
    zookeeper.required_schemes = std::vector<std::string>();
  }
  zookeeper.keeps_failed_sasl_clients &= std::ranges::count(zookeeper.required_schemes, "sasl") == 0;
  return {};
}

Status apply_zookeeper_security(PendingSettings& settings, const ZookeeperOptions& options) {
  QUORATE_TRY(set_tls_for_clients(settings, options));
  QUORATE_TRY(set_tls_for_servers(settings, options));
  return apply_zookeeper_authentication(settings, options);
}

}  // namespace quorate::zookeeper
