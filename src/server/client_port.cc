#include "server/client_port.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <sys/stat.h>

#include "env/posix/unix_socket.h"
#include "server/config/node_config.h"
#include "server/listen/tls_setup.h"

namespace quorate::server {
namespace {

/// While it exists, new files and sockets are only for their owner. A chmod() would come after the first connections.
class PrivateUmask {
 public:
  PrivateUmask() = default;
  ~PrivateUmask() { ::umask(before_); }
  PrivateUmask(const PrivateUmask&) = delete;

 private:
  const mode_t before_ = ::umask(0077);
};

}  // namespace

ClientPort::ClientPort(const ServiceContext& context, rpc::Handler& handler, rpc::HttpHandler& http)
    : options_(context.clients),
      data_dir_(context.member.data_dir),
      loop_(*context.resources.loop),
      log_(context.log),
      memory_(context.client_memory),
      admission_(context.admission),
      connections_(context.connections),
      browsers_(options_, http, log_),
      port_({client_limits_of(options_), handler, browsers_, &memory_}, admission_, loop_),
      transport_(loop_, options_.threads, &port_),
      clients_(port_, loop_, loop_, SIZE_MAX) {
  clients_.share_limit(connections_);
}

ClientPort::~ClientPort() = default;

bool ClientPort::has_clients() const {
  return clients_.connection_count() > 0 ||
         (monitoring_clients_ != nullptr && monitoring_clients_->connection_count() > 0);
}

Status ClientPort::listen_at_client_urls(rpc::HttpHandler& monitoring) {
  QUORATE_TRY(listen(options_.listen_urls));
  QUORATE_TRY(listen(options_.http_urls));
  return listen_for_monitoring(options_.metrics_urls, monitoring);
}

Status ClientPort::listen_for_monitoring(const std::vector<Url>& urls, rpc::HttpHandler& monitoring) {
  monitoring_clients_.reset();  // that of an attempt that has failed, before its handlers
  monitoring_port_ = std::make_unique<admission::PortAdmission>(
      threads::GrpcPort{client_limits_of(options_), no_grpc_, monitoring, &memory_}, admission_, loop_);
  monitoring_clients_ = std::make_unique<ClientListener>(*monitoring_port_, loop_, loop_, SIZE_MAX);
  monitoring_clients_->share_limit(connections_);
  return listen(urls, *monitoring_clients_);
}

Status ClientPort::open_tls() {
  if (transport_.has_tls()) {
    return {};
  }
  Result<tls::Settings> settings = client_tls_settings(options_, data_dir_, log_);
  QUORATE_TRY(settings);
  return transport_.load_tls(std::move(*settings), logged_tls_reports(log_, "rejected connection on client endpoint",
                                                                      [this] { clients_.count_rejected_handshake(); }));
}

Status ClientPort::listen(const std::vector<Url>& urls, ClientListener& clients) {
  QUORATE_TRY(open_tls());
  for (const Url& url : urls) {
    if (options_.skips_long_sockets && url.is_unix() && url.host.size() > posix::kMaxSocketPathBytes) {
      log_.warn("the etcd API is disabled because its socket path is too long",
                {{"path", url.host},
                 {"most bytes", std::to_string(posix::kMaxSocketPathBytes)},
                 {"next",
                  "to use `quorate member` and other commands, set a shorter path: --listen-client-urls=unix:///PATH "
                  "--advertise-client-urls=unix:///PATH"}});
      continue;
    }
    if (url.is_secure() && !options_.tls.can_listen()) {
      return fail(ErrorCode::invalid, url.text() + " needs a certificate: --cert-file and --key-file, or --auto-tls");
    }
    const bool has_twin = std::ranges::any_of(urls, [&](const Url& other) {
      return other.address() == url.address() && other.is_secure() != url.is_secure();
    });
    if (!has_twin || url.is_secure()) {
      using Security = ClientTransport::Security;
      Security security = Security::plaintext;
      if (has_twin) {
        security = Security::both;
      } else if (url.is_secure()) {
        security = Security::tls;
      }
      std::optional<PrivateUmask> mask;
      if (options_.private_socket && url.text() == options_.private_socket->text()) {
        mask.emplace();
      }
      if (&clients == &clients_) {
        QUORATE_TRY(transport_.listen(url.address(), security, clients));
      } else {
        QUORATE_TRY(transport_.listen_on_loop(url.address(), security, clients));
      }
    }
    if (url.is_secure()) {
      log_.info("serving client traffic securely", {{"traffic", "grpc+http"}, {"address", url.address()}});
    } else {
      log_.write(url.is_loopback() ? Level::info : Level::warn,
                 "serving client traffic insecurely; this is strongly discouraged!",
                 {{"traffic", "http"}, {"address", url.address()}});
    }
  }
  return {};
}

void ClientPort::hold_clients_until_serving(const service::ServingState& state) {
  serving_ = &state;
  clients_.hold_handshakes(true);
  serving_timer_.arm(loop_.now());
}

void ClientPort::check_serving(std::uint64_t) {
  constexpr Duration kInterval = std::chrono::milliseconds(10);
  constexpr Duration kIntervalWhileServing = std::chrono::seconds(1);
  const Instant now = loop_.now();
  clients_.hold_handshakes(serving_->holds_new_clients(now));
  if (serving_->is_serving()) {
    clients_.admit_reconnections();
  }
  serving_timer_.arm(now + (serving_->is_serving() ? kIntervalWhileServing : kInterval));
}

void ClientPort::begin_graceful_stop() {
  transport_.stop_accepting();
  clients_.shut_down();
  if (monitoring_clients_ != nullptr) {
    monitoring_clients_->shut_down();
  }
}

}  // namespace quorate::server
