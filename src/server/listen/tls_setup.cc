#include "server/listen/tls_setup.h"

#include <algorithm>
#include <string>
#include <utility>

#include "net/tls/certificate_generator.h"

namespace quorate::server {
namespace {

Result<std::unique_ptr<tls::TlsTransport>> make_transport(tls::Settings settings, posix::EventLoop& loop,
                                                          env::Transport& below, tls::Reports reports) {
  Result<std::unique_ptr<tls::Credentials>> credentials = tls::Credentials::load(std::move(settings));
  QUORATE_TRY(credentials);
  return std::make_unique<tls::TlsTransport>(loop, below, std::move(*credentials), std::move(reports));
}

/// With auto-TLS and no configured certificate, uses a self-signed one for the hosts of `urls`, stored in `directory`.
Result<tls::Settings> with_own_certificate(const TlsOptions& options, const std::string& directory,
                                           const std::vector<Url>& urls) {
  tls::Settings settings = options.settings;
  if (!options.is_automatic || settings.has_certificate()) {
    return settings;
  }
  tls::CertificateRequest request{.valid_for = std::chrono::hours(24) * 365 * options.self_signed_years};
  for (const Url& url : urls) {
    if (!url.is_unix()) {
      request.hosts.push_back(url.host);
    }
  }
  QUORATE_TRY(tls::ensure_self_signed(directory, request));
  settings.cert_file = directory + "/cert.pem";
  settings.key_file = directory + "/key.pem";
  settings.verify_server = false;
  return settings;
}

/// Adapts `settings` for peer links. If the check of a peer's address against its certificate is disabled, so is the
/// check that the certificate belongs to the member that the peer claims to be.
tls::Settings for_peers(tls::Settings settings) {
  settings.identifies_members = settings.check_client_address;
  if (settings.member_exceptions.empty()) {
    settings.member_exceptions = "--peer-cert-allowed-cn to its name, or --peer-skip-client-san-verification";
  }
  return settings;
}

/// Warns, with etcd's messages, about URLs that ignore the TLS settings. A URL whose port also serves https gets no
/// warning. `field` is the key under which the URL is logged.
void warn_of_unused_settings(const tls::Settings& settings, const std::vector<Url>& urls, std::string_view field,
                             const std::string& auth_flag, EventLog& log) {
  for (const Url& url : urls) {
    const bool is_served_by_tls = std::ranges::any_of(
        urls, [&](const Url& other) { return other.is_secure() && other.address() == url.address(); });
    if (!is_served_by_tls && settings.has_certificate()) {
      log.warn("scheme is http or unix while key and cert files are present; ignoring key and cert files",
               {{field, url.text()}});
    }
    if (!is_served_by_tls && settings.needs_client_certificate()) {
      log.warn("scheme is http or unix while " + auth_flag + " is enabled; ignoring client cert auth for this URL",
               {{field, url.text()}});
    }
  }
}

}  // namespace

tls::Reports logged_tls_reports(EventLog& log, std::string_view rejection, std::function<void()> rejected) {
  const auto on_rejected = [&log, rejection, count = std::move(rejected)](std::string_view remote,
                                                                          std::string_view reason) {
    count();
    log.warn(rejection, {{"remote-addr", std::string(remote)}, {"error", std::string(reason)}});
  };
  const auto on_bad_files = [&log](std::string_view reason) {
    log.warn("failed to reload the changed certificate files; keeping the previous ones",
             {{"error", std::string(reason)}});
  };
  const auto on_expired = [&log](std::string_view file) {
    log.warn("this member's certificate has expired",
             {{"file", std::string(file)},
              {"means", "clients and members reject new connections that use it"},
              {"do", "renew the file and its key; no restart is needed"}});
  };
  const auto on_disallowed = [&log](std::string_view remote, std::string_view reason) {
    log.warn("closed a connection, because the allowed names have changed",
             {{"remote-addr", std::string(remote)}, {"why", std::string(reason)}});
  };
  return {.rejected = on_rejected, .bad_files = on_bad_files, .expired = on_expired, .disallowed = on_disallowed};
}

Result<tls::Settings> client_tls_settings(const ClientOptions& options, const std::string& data_dir, EventLog& log) {
  warn_of_unused_settings(options.tls.settings, options.listen_urls, "client-url", "--client-cert-auth", log);
  TlsOptions tls = options.tls;
  tls.settings.identifies_members = true;  // see peer_certificates.h
  return with_own_certificate(tls, data_dir + "/fixtures/client", options.listen_urls);
}

TlsTransportOrError add_peer_tls(const PeerOptions& options, const std::string& data_dir, posix::EventLoop& loop,
                                 env::Transport& below, EventLog& log) {
  if (!options.plain_addresses.accepts_tls) {
    warn_of_unused_settings(options.tls.settings, options.listen_urls, "peer-url", "--peer-client-cert-auth", log);
  }
  const auto settings = with_own_certificate(options.tls, data_dir + "/fixtures/peer", options.listen_urls);
  QUORATE_TRY(settings);
  TlsTransportOrError made = make_transport(for_peers(*settings), loop, below,
                                            logged_tls_reports(log, "rejected connection on peer endpoint", [] {}));
  if (made) {
    (*made)->treat_plain_addresses(options.plain_addresses);
  }
  return made;
}

TlsTransportOrError add_tls_to_join(const PeerOptions& options, posix::EventLoop& loop, env::Transport& below) {
  tls::Settings settings = for_peers(options.tls.settings);
  settings.verify_server = !options.tls.is_automatic || settings.has_certificate();
  TlsTransportOrError made =
      make_transport(std::move(settings), loop, below,
                     {.rejected = [](std::string_view, std::string_view) {}, .bad_files = [](std::string_view) {}});
  if (made) {
    (*made)->treat_plain_addresses(options.plain_addresses);
  }
  return made;
}

}  // namespace quorate::server
