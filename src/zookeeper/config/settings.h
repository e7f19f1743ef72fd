#pragma once
// The settings of a member's ZooKeeper service. Names, meanings and defaults are those of ZooKeeper's settings.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/config/options.h"
#include "server/config/setting.h"
#include "zookeeper/api/auth/backup_rights.h"
#include "zookeeper/api/connection_throttle.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/api/request_throttle.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/service/session_timeout.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

struct ZookeeperSettings {
  std::optional<server::Url> listen;         ///< host and port of the plaintext client port; unset: disabled
  std::optional<server::Url> secure_listen;  ///< like `listen`, for the client port with TLS
  /// The TLS settings of secure_listen. If they name no certificate, those of the server's main client port are used.
  tls::Settings tls;
  std::optional<server::Url> admin_listen;  ///< where ZooKeeper's admin server listens
  /// The tree's consensus protocol. If empty, it is that of the existing tree, or else the default.
  std::string consensus;
  std::vector<std::string> allowed_words = default_allowed_words();
  std::uint32_t connections_per_address = 60;  ///< 0: no limit
  bool linearizable_reads = false;
  std::string jaas_file;  ///< a JAAS file with users; empty: no SASL

  std::chrono::milliseconds tick_time = std::chrono::seconds(2);
  std::chrono::milliseconds min_session_timeout = kMinSessionTimeoutTicks * tick_time;
  std::chrono::milliseconds max_session_timeout = kMaxSessionTimeoutTicks * tick_time;
  std::chrono::milliseconds time_to_connect = std::chrono::seconds(10);  ///< `nio.sessionlessCnxnTimeout`
  std::uint32_t max_connections = UINT32_MAX;                            ///< `maxCnxns`, across all clients
  std::uint32_t max_request_bytes = 0xfffff;                             ///< `jute.maxbuffer`
  /// This server's share of `globalOutstandingLimit`; 0: no limit. The total size of requests is limited separately.
  std::size_t max_outstanding_requests = 0;
  ConnectionThrottleConfig connection_throttle;
  RequestThrottleConfig request_throttle;
  /// Identities that bypass all ACLs: ("digest", "user:hash"), ("x509", subject of a certificate) or ("sasl", user).
  std::vector<tree::Identity> super_users;
  BackupUsers backup_users;
  std::string jaas_section = "Server";  ///< `sasl.serverconfig`, in the JAAS file
  std::string super_password;  ///< `SASLAuthenticationProvider.superPassword`; overrides that of the JAAS user `super`
  bool keeps_failed_sasl_clients = false;     ///< `allowSaslFailedClients`
  bool removes_kerberos_host = false;         ///< `kerberos.removeHostFromPrincipal`
  bool removes_kerberos_realm = false;        ///< `kerberos.removeRealmFromPrincipal`
  std::string kerberos_rules = "DEFAULT";     ///< `security.auth_to_local`
  std::vector<std::string> required_schemes;  ///< `enforce.auth.schemes`: clients must authenticate with one of these
  /// Whether an `authProvider.N` setting enables the auth schemes `ensemble` and `key`, respectively.
  bool has_ensemble_provider = false;
  bool has_key_provider = false;
  std::vector<std::string> ensemble_names;  ///< `ensembleAuthName`
  bool allows_ttl = true;                   ///< `extendedTypesEnabled`
  bool enforces_quota = false;
  bool skips_acl = false;

  bool writes_audit_log = false;  ///< `audit.enable`
  // Settings for deleting empty container znodes, from the JVM flags `znode.container.*`.
  std::chrono::milliseconds container_interval = std::chrono::minutes(1);
  std::uint32_t containers_per_minute = 10'000;
  std::chrono::milliseconds unused_container_time{};  ///< 0: containers that never had a child are kept

  std::string admin_url = "/commands";  ///< `admin.commandURL`
  bool sends_snapshots = true;          ///< `admin.snapshot.enabled`

  // The following fields are set only if there is a zoo.cfg.
  std::string config_file;
  bool serves_read_only = false;           ///< `readonlymode.enabled`
  bool allows_reconfig = false;            ///< `reconfigEnabled`
  bool allows_standalone = true;           ///< `standaloneEnabled`
  bool encrypts_member_links = false;      ///< `sslQuorum`
  bool accepts_both_member_links = false;  ///< `portUnification`: with and without TLS
  bool needs_member_crl = false;           ///< `ssl.quorum.crl`
  bool needs_client_crl = false;           ///< `ssl.crl`
  bool unifies_ports = false;              ///< `client.portUnification`: the plaintext port also accepts TLS
  bool makes_directories = true;           ///< `datadir.autocreate`
  std::string data_dir;                    ///< ZooKeeper's dataDir; Quorate uses a subdirectory
  std::string log_dir;                     ///< ZooKeeper's dataLogDir; empty: use `data_dir`
  std::uint64_t own_id = 0;                ///< `myid`
  std::string dynamic_file;                ///< `dynamicConfigFile`; empty: there is none
  std::string init_limit;                  ///< this field and the next two only appear in the output of `conf`
  std::string sync_limit;
  std::uint16_t election_port = 0;
  std::string kerberos_config;            ///< `java.security.krb5.conf`; empty: the system default
  std::vector<std::string> server_lines;  ///< "server.1=host:2888:3888", sorted by id
  /// "name=value": the equivalent Java system properties, without passwords.
  std::vector<std::string> java_properties;
  Properties system_properties;        ///< all of them, for the ${name} of a JAAS file
  std::vector<server::Setting> given;  ///< the settings in force from zoo.cfg and Java's options
};

/// The options that a zoo.cfg sets.
struct ZookeeperOptions {
  server::ServerOptions& server;
  ZookeeperSettings& zookeeper;
};

}  // namespace quorate::zookeeper
