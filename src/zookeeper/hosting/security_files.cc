#include "zookeeper/hosting/security_files.h"

#include <utility>

#include "zookeeper/config/jaas_config.h"

namespace quorate::zookeeper {

Result<SaslFiles> read_sasl_files(const ZookeeperSettings& settings) {
  SaslFiles files;
  if (settings.jaas_file.empty()) {
    return files;
  }
  Result<std::optional<JaasSection>> jaas =
      read_jaas_config(settings.jaas_file, settings.jaas_section, settings.system_properties);
  QUORATE_TRY(jaas);
  if (!*jaas) {
    return files;
  }
  files.users = std::move((*jaas)->users);
  if (files.users->contains("super") && !settings.super_password.empty()) {
    (*files.users)["super"] = settings.super_password;
  }
  if (const std::optional<KerberosKey>& key = (*jaas)->kerberos) {
    Result<std::shared_ptr<const kerberos::ServiceKey>> opened = kerberos::ServiceKey::open(key->principal, key->file);
    if (!opened) {
      return std::unexpected(opened.error().with_context("'" + settings.jaas_file + "'"));
    }
    Result<std::vector<KerberosRule>> rules = parse_kerberos_rules(settings.kerberos_rules);
    if (!rules) {
      return std::unexpected(rules.error().with_context("security.auth_to_local"));
    }
    files.kerberos_key = std::move(*opened);
    files.kerberos_names = {.removes_host = settings.removes_kerberos_host,
                            .removes_realm = settings.removes_kerberos_realm,
                            .rules = std::move(*rules)};
  }
  return files;
}

Result<tls::Settings> tls_of_clients(const ZookeeperSettings& settings, const tls::Settings& of_client_urls) {
  tls::Settings chosen = settings.tls.has_certificate() ? settings.tls : of_client_urls;
  chosen.names_whole_subject = true;
  if (chosen.crl_file.empty()) {
    chosen.crl_file = of_client_urls.crl_file;
  }
  if (settings.needs_client_crl && chosen.crl_file.empty()) {
    return fail(ErrorCode::invalid, "ssl.crl=true requires a certificate revocation list: --client-crl-file");
  }
  if (!chosen.has_certificate()) {
    return fail(ErrorCode::invalid, "--zookeeper-secure-listen needs a certificate: --cert-file and --key-file");
  }
  if (settings.system_properties.contains("zookeeper.ssl.trustStore.location") && !settings.tls.has_certificate() &&
      !chosen.needs_client_certificate()) {
    return fail(ErrorCode::invalid, "ssl.trustStore.location does not apply to --zookeeper-secure-listen",
                "use --trusted-ca-file, or secureClientPort in a zoo.cfg");
  }
  return chosen;
}

}  // namespace quorate::zookeeper
