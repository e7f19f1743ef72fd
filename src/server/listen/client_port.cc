#include "server/listen/client_port.h"

#include <algorithm>
#include <utility>

#include "env/posix/unix_socket.h"
#include "server/config/node_config.h"
#include "server/listen/connection_limits.h"
#include "server/listen/tls_setup.h"

namespace quorate::server {

ClientPort::ClientPort(const ServiceContext& context, rpc::Handler& handler, rpc::HttpHandler& http,
                       ConnectionMaker own_protocol)
    : options_(context.clients),
      data_dir_(context.member.data_dir),
      loop_(*context.resources.loop),
      log_(context.log),
      memory_(context.client_memory),
      browsers_(options_, http, log_),
      clients_(
          [this, &handler, limits = client_limits_of(options_), own = std::move(own_protocol)](rpc::Output& output) {
            std::unique_ptr<rpc::Connection> connection = own ? own(output) : nullptr;
            return connection ? std::move(connection) : rpc::Connection::make(limits, handler, browsers_, output);
          },
          loop_, loop_, kMaxClientConnections, &memory_),
      transport_(std::make_unique<posix::TcpTransport>(loop_)) {}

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
  monitoring_clients_ = std::make_unique<ClientListener>(client_limits_of(options_), no_grpc_, monitoring, loop_, loop_,
                                                         kMaxMonitoringConnections, &memory_);
  return listen(urls, *monitoring_clients_);
}

Status ClientPort::open_tls() {
  if (tls_ == nullptr) {
    Result<std::unique_ptr<tls::TlsTransport>> tls =
        add_client_tls(options_, data_dir_, loop_, *transport_, log_, [this] { clients_.count_rejected_handshake(); });
    QUORATE_TRY(tls);
    tls_ = std::move(*tls);
  }
  return {};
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
    if (!has_twin) {
      QUORATE_TRY(tls_->listen(url.transport_address(), clients));
    } else if (url.is_secure()) {
      QUORATE_TRY(tls_->listen_for_both(url.address(), clients));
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

void ClientPort::begin_graceful_stop() {
  transport_.reset();
  if (tls_ != nullptr) {
    tls_->stop_accepting();
  }
  clients_.shut_down();
  if (monitoring_clients_ != nullptr) {
    monitoring_clients_->shut_down();
  }
}

}  // namespace quorate::server
