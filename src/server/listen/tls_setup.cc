#include "server/listen/tls_setup.h"

#include <algorithm>
#include <string>
#include <utility>

#include "net/tls/certificate_maker.h"

namespace quorate::server {
namespace {

constexpr const char* kClientDirectory = "/fixtures/client";  // as in etcd
constexpr const char* kPeerDirectory = "/fixtures/peer";

/// How members connect to addresses without a scheme, such as those in zoo.cfg.
tls::PlainAddresses plain_addresses_of(const ServeOptions& options) {
  const ZookeeperSettings& zookeeper = options.zookeeper;
  return {.connects_with_tls = zookeeper.encrypts_member_links,
          .accepts_tls = zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links,
          .accepts_plaintext = !zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links};
}

Result<std::unique_ptr<tls::TlsTransport>> make_transport(tls::Settings settings, env_posix::EventLoop& loop,
                                                          env::Transport& below, tls::Reports reports) {
  Result<std::unique_ptr<tls::Credentials>> credentials = tls::Credentials::load(std::move(settings));
  if (!credentials) {
    return std::unexpected(credentials.error());
  }
  return std::make_unique<tls::TlsTransport>(loop, below, std::move(*credentials), std::move(reports));
}

Status check_member_crl(const ServeOptions& options) {
  return !options.zookeeper.needs_member_crl || !options.peer_tls.crl_file.empty()
             ? Status()
             : fail(ErrorCode::invalid, "ssl.quorum.crl=true needs a file with revoked certificates: --peer-crl-file");
}

/// Makes a certificate for the hosts of `urls`, and uses it.
Status use_self_signed(tls::Settings& settings, const std::string& directory, const std::vector<Url>& urls,
                       std::uint32_t years) {
  tls::CertificateRequest request{.valid_for = std::chrono::hours(24) * 365 * years};
  for (const Url& url : urls) {
    if (!url.is_unix()) {
      request.hosts.push_back(url.host);
    }
  }
  QUORATE_TRY(tls::keep_self_signed(directory, request));
  settings.cert_file = directory + "/cert.pem";
  settings.key_file = directory + "/key.pem";
  return {};
}

/// In etcd's words. One port may serve both http and https.
void warn_of_unused_settings(TlsSide side, const ServeOptions& options, EventLog& log) {
  const bool is_peer = side == TlsSide::peers;
  if (is_peer && plain_addresses_of(options).accepts_tls) {
    return;
  }
  const tls::Settings& settings = is_peer ? options.peer_tls : options.client_tls;
  const std::vector<Url>& urls = is_peer ? options.listen_peer_urls : options.listen_client_urls;
  for (const Url& url : urls) {
    const bool is_served_by_tls = std::ranges::any_of(
        urls, [&](const Url& other) { return other.is_secure() && other.address() == url.address(); });
    const auto warn = [&](const std::string& message) {
      log.warn(message, {{is_peer ? "peer-url" : "client-url", url.text()}});
    };
    if (!is_served_by_tls && settings.has_certificate()) {
      warn("scheme is http or unix while key and cert files are present; ignoring key and cert files");
    }
    if (!is_served_by_tls && settings.needs_client_certificate()) {
      warn(std::string("scheme is http or unix while ") + (is_peer ? "--peer-client-cert-auth" : "--client-cert-auth") +
           " is enabled; ignoring client cert auth for this URL");
    }
  }
}

tls::Reports reports_to(EventLog& log, std::string_view message, std::function<void()> rejected) {
  return {.rejected =
              [&log, message, count = std::move(rejected)](std::string_view remote, std::string_view why) {
                count();
                log.warn(message, {{"remote-addr", std::string(remote)}, {"error", std::string(why)}});
              },
          .bad_files =
              [&log](std::string_view why) {
                log.warn("changed certificate files cannot be used; the earlier ones stay",
                         {{"error", std::string(why)}});
              }};
}

}  // namespace

Result<std::unique_ptr<tls::TlsTransport>> add_tls(TlsSide side, const ServeOptions& options,
                                                   env_posix::EventLoop& loop, env::Transport& below, EventLog& log,
                                                   std::function<void()> rejected) {
  warn_of_unused_settings(side, options, log);
  const bool is_peer = side == TlsSide::peers;
  tls::Settings settings = is_peer ? options.peer_tls : options.client_tls;
  if ((is_peer ? options.peer_auto_tls : options.client_auto_tls) && !settings.has_certificate()) {
    QUORATE_TRY(use_self_signed(settings, options.data_dir + (is_peer ? kPeerDirectory : kClientDirectory),
                                is_peer ? options.listen_peer_urls : options.listen_client_urls,
                                options.self_signed_years));
    settings.verify_server = false;
  }
  const std::string_view message =
      is_peer ? "rejected connection on peer endpoint" : "rejected connection on client endpoint";
  if (is_peer) {
    QUORATE_TRY(check_member_crl(options));
  }
  Result<std::unique_ptr<tls::TlsTransport>> made =
      make_transport(std::move(settings), loop, below, reports_to(log, message, std::move(rejected)));
  if (made && is_peer) {
    (*made)->treat_plain_addresses(plain_addresses_of(options));
  }
  return made;
}

Result<std::unique_ptr<tls::TlsTransport>> add_tls_for_zookeeper(const tls::Settings& settings,
                                                                 env_posix::EventLoop& loop, env::Transport& below,
                                                                 EventLog& log, std::function<void()> rejected) {
  return make_transport(settings, loop, below,
                        reports_to(log, "rejected connection of a ZooKeeper client", std::move(rejected)));
}

Result<std::unique_ptr<tls::TlsTransport>> add_tls_to_join(const ServeOptions& options, env_posix::EventLoop& loop,
                                                           env::Transport& below) {
  QUORATE_TRY(check_member_crl(options));
  tls::Settings settings = options.peer_tls;
  settings.verify_server = !options.peer_auto_tls || settings.has_certificate();
  Result<std::unique_ptr<tls::TlsTransport>> made =
      make_transport(std::move(settings), loop, below,
                     {.rejected = [](std::string_view, std::string_view) {}, .bad_files = [](std::string_view) {}});
  if (made) {
    (*made)->treat_plain_addresses(plain_addresses_of(options));
  }
  return made;
}

}  // namespace quorate::server
