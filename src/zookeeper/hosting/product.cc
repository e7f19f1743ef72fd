#include "zookeeper/hosting/product.h"

#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "zookeeper/config/config.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/config/other_data.h"
#include "zookeeper/config/zookeeper_fence.h"
#include "zookeeper/hosting/operators.h"
#include "zookeeper/hosting/security_files.h"
#include "zookeeper/hosting/service.h"

namespace quorate::zookeeper {
namespace {

server::Flag::Getter get_address(const std::optional<server::Url>& address) {
  return [&address] { return address ? address->address() : ""; };
}

server::Flag::Setter set_address(std::string scheme, std::optional<server::Url>& address) {
  return [scheme = std::move(scheme), &address](std::string_view flag, std::string_view value) -> Status {
    const Result<server::Url> url = server::parse_url(flag, scheme + "://" + std::string(value));
    if (!url) {
      return server::bad_value(flag, value, "must be HOST:PORT, as in 127.0.0.1:2181");
    }
    address = *url;
    return {};
  };
}

class ZookeeperProduct final : public server::Product {
 public:
  [[nodiscard]] server::Flags flags(server::ServerOptions& server) override;
  [[nodiscard]] Status complete(server::ServerOptions& server, server::EventLog& log) override;
  [[nodiscard]] std::vector<cluster::OtherData> other_data(const server::ServerOptions& server) const override {
    return is_wanted() ? find_other_data(settings_, server.member.data_dir) : std::vector<cluster::OtherData>();
  }
  [[nodiscard]] std::vector<server::Setting> own_settings() const override { return settings_.given; }
  [[nodiscard]] std::vector<server::TlsPort> tls_ports(const server::ServerOptions& server) const override;
  [[nodiscard]] Status check_files(const server::ServerOptions& server) const override;
  [[nodiscard]] Status prepare(const server::ServerOptions& server, std::span<server::Product* const> all,
                               server::EventLog& log) override;
  [[nodiscard]] Result<std::unique_ptr<server::HostedService>> make_service(
      const server::ServiceContext& context) override;
  [[nodiscard]] bool is_wanted() const override { return settings_.listen || settings_.secure_listen; }
  [[nodiscard]] std::optional<health::ServiceReport> describe(GroupId group) const override {
    return is_zookeeper_group(group) ? std::optional(zookeeper_health(group)) : std::nullopt;
  }

 private:
  ZookeeperSettings settings_;
  std::vector<std::string> idle_settings_;  ///< names in zoo.cfg that have no effect
  bool has_completed_ = false;
};

server::Flags ZookeeperProduct::flags(server::ServerOptions& server) {
  const auto set_reads = [this](std::string_view /*flag*/, std::string_view value) {
    settings_.linearizable_reads = value == "linearizable";
    return Status();
  };
  const auto set_backup_users = [this](std::string_view flag, std::string_view value) -> Status {
    std::optional<BackupUsers> users = BackupUsers::parse(value);
    if (!users) {
      return server::bad_value(flag, value, "each item must be file:PATH, etcd:NAME or everyone");
    }
    settings_.backup_users = std::move(*users);
    return {};
  };
  const auto read_file = [this, &server](std::string_view /*flag*/, std::string_view value) -> Status {
    Result<std::vector<std::string>> idle = apply_zookeeper_config(std::string(value), {server, settings_});
    QUORATE_TRY(idle);
    idle_settings_ = std::move(*idle);
    return {};
  };
  return {
      server::Flag{
          "zookeeper-listen", "",
          "address (HOST:PORT) to listen on for ZooKeeper clients; must be set on all members or none; Quorate only",
          set_address("http", settings_.listen)}
          .shown_by(get_address(settings_.listen)),
      server::Flag{"zookeeper-secure-listen", "",
                   "additional address (HOST:PORT) to listen on for ZooKeeper clients that use TLS; requires "
                   "--cert-file; Quorate only",
                   set_address("https", settings_.secure_listen)}
          .shown_by(get_address(settings_.secure_listen)),
      server::Flag{"zookeeper-admin-listen", "",
                   "address (HOST:PORT) of the ZooKeeper admin server; most admin commands do not require "
                   "authentication; Quorate only",
                   set_address("http", settings_.admin_listen)}
          .shown_by(get_address(settings_.admin_listen)),
      server::flag("zookeeper-consensus", "zab",
                   "consensus protocol for the ZooKeeper tree; cannot be changed later; Quorate only",
                   settings_.consensus),
      server::flag(
          "zookeeper-4lw-whitelist", "srvr",
          "comma-separated ZooKeeper four-letter-word commands to allow; `*` allows all commands; Quorate only",
          settings_.allowed_words),
      server::Flag{"zookeeper-reads", "local",
                   "read consistency: `local` reads are served from this server's replica and may be stale; "
                   "`linearizable` reads reflect all previously acknowledged writes; Quorate only",
                   set_reads}
          .one_of({"local", "linearizable"}, "must be local or linearizable")
          .shown_by([this] { return settings_.linearizable_reads ? "linearizable" : "local"; }),
      server::flag(
          "zookeeper-jaas-file", "",
          "path to a JAAS file that specifies the ZooKeeper users or the server's Kerberos key for SASL; Quorate only",
          settings_.jaas_file)
          .critical(),
      server::Flag{
          "zookeeper-backup-users", "",
          "comma-separated users who may back up the whole ZooKeeper tree and change the members of its cluster, "
          "besides its superuser: `file:PATH` for a file with lines of NAME:PASSWORD, `etcd:NAME` for a user of the "
          "etcd API, or `everyone`; Quorate only",
          set_backup_users},
      server::flag("zookeeper-max-client-cnxns", "60",
                   "maximum number of ZooKeeper client connections per IP address; 0 means no limit; Quorate only",
                   settings_.connections_per_address),
      server::Flag{
          "zookeeper-config", "",
          "path to a ZooKeeper configuration file (zoo.cfg) to load; other flags take precedence; Quorate only",
          read_file, server::FlagType::text, server::FlagEffect::supported, /*is_common=*/false,
          /*is_preset=*/true}
          .critical(),
  };
}

Status ZookeeperProduct::complete(server::ServerOptions& server, server::EventLog& log) {
  if (!std::exchange(has_completed_, true)) {
    if (is_wanted() && settings_.config_file.empty()) {
      Result<std::vector<std::string>> idle = apply_java_options({server, settings_});
      QUORATE_TRY(idle);
      idle_settings_ = std::move(*idle);
    }
    if (!idle_settings_.empty()) {
      log.warn("ignoring ZooKeeper settings that have no effect", {{"settings", join(idle_settings_, ", ")}});
    }
  }
  if (settings_.needs_member_crl && server.peers.tls.settings.crl_file.empty()) {
    return fail(ErrorCode::invalid, "ssl.quorum.crl=true requires a certificate revocation list: --peer-crl-file");
  }
  QUORATE_TRY(choose_zookeeper_protocol(settings_.consensus, {}));
  server.member.operator_login = own_operator_login(settings_);
  server::ClientOptions& clients = server.clients;
  clients.skips_long_sockets = !settings_.data_dir.empty();
  // Serve the etcd API on a Unix socket by default; see zookeeper/config/config.h.
  if (clients.listen_urls.empty() && !settings_.data_dir.empty()) {
    // Nobody has asked for this endpoint, and it can change the membership.
    clients.private_socket = server::Url{"unix", settings_.data_dir + "/etcd.sock"};
    clients.advertise_urls = clients.listen_urls = {*clients.private_socket};
  }
  if (server.is_dry_run && server.source != nullptr) {
    return {};  // the settings are read again, beside the running member
  }
  // setenv() is safe here, because no other thread reads the environment yet.
  if (!settings_.kerberos_config.empty()) {
    ::setenv("KRB5_CONFIG", settings_.kerberos_config.c_str(), 1);
  }
  // Keep the Kerberos replay cache in the data directory: it must survive a restart, and other directories may be
  // read-only.
  ::setenv("KRB5RCACHEDIR", server.member.data_dir.c_str(), 0);
  return {};
}

std::vector<server::TlsPort> ZookeeperProduct::tls_ports(const server::ServerOptions& server) const {
  Result<tls::Settings> of_port = tls_of_clients(settings_, server.clients.tls.settings);
  if (of_port && (settings_.secure_listen || settings_.unifies_ports)) {
    return {{.name = "zookeeper", .settings = std::move(*of_port)}};
  }
  return {};
}

Status ZookeeperProduct::check_files(const server::ServerOptions& server) const {
  if (settings_.secure_listen || settings_.unifies_ports) {
    QUORATE_TRY(tls_of_clients(settings_, server.clients.tls.settings));
  }
  if (is_wanted()) {
    QUORATE_TRY(read_sasl_files(settings_));
  }
  return {};
}

Status ZookeeperProduct::prepare(const server::ServerOptions& /*server*/, std::span<server::Product* const> /*all*/,
                                 server::EventLog& /*log*/) {
  return make_zookeeper_directories(settings_);
}

Result<std::unique_ptr<server::HostedService>> ZookeeperProduct::make_service(const server::ServiceContext& context) {
  if (is_wanted() && !context.protocol.keeps_log()) {
    return fail(ErrorCode::invalid, "--zookeeper-listen needs a protocol with a log; " +
                                        std::string(context.protocol.name()) + " has none");
  }
  // Only now does the data directory exist. `version-2` may belong to another user, which must not stop the member.
  if (const Result<std::string> notice = fence_zookeeper(settings_, context.member.data_dir); !notice) {
    context.log.warn("ZooKeeper could still start in this dataDir, without Quorate's writes",
                     {{"error", notice.error().text}, {"next", "make that folder writable, and restart"}});
  } else if (!notice->empty()) {
    context.log.info("ZooKeeper now refuses to start in this dataDir", {{"why", *notice}});
  }
  *context.operator_rights = operator_rights_of(settings_, context, is_wanted());
  return is_wanted() ? std::make_unique<ZookeeperService>(context, settings_) : nullptr;
}

}  // namespace

std::unique_ptr<server::Product> make_zookeeper_product() { return std::make_unique<ZookeeperProduct>(); }

}  // namespace quorate::zookeeper
