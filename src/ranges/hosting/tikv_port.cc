#include "ranges/hosting/tikv_port.h"

#include <string>

#include "server/config/node_config.h"
#include "server/listen/tls_setup.h"

namespace quorate::ranges {

TikvPort::TikvPort(const server::ServiceContext& context, const RangesSettings& settings, KeySpace& key_space,
                   Transactions* transactions)
    : settings_(settings),
      key_space_(key_space),
      transactions_(transactions),
      loop_(*context.resources.loop),
      log_(context.log),
      api_(
          {.ranges = *this,
           .loop = loop_,
           .clock = loop_,
           .cluster = context.node.identity().cluster,
           .self = context.node.identity().self,
           .kind = settings.key_space.kind,
           .admission = &context.admission,
           .memory = &context.client_memory},
          {.name = context.member.name, .address = settings.key_space.address, .has_tls = settings.listen->is_secure()},
          settings.serves_etcd_api ? context.client_api() : nullptr,
          server::client_limits_of(context.clients).max_message_bytes),
      port_({tikv::port_limits(server::client_limits_of(context.clients)), api_, api_.http(), &context.client_memory},
            context.admission, loop_),
      transport_(loop_, context.clients.threads, &port_),
      clients_(port_, loop_, loop_, SIZE_MAX) {
  clients_.share_limit(context.connections);
}

Status TikvPort::listen() {
  const server::Url& url = *settings_.listen;
  if (url.is_secure()) {
    QUORATE_TRY(transport_.load_tls(settings_.tls,
                                    server::logged_tls_reports(log_, "rejected connection of a TiKV client",
                                                               [this] { clients_.count_rejected_handshake(); })));
  }
  const auto security = url.is_secure() ? threads::Security::tls : threads::Security::plaintext;
  QUORATE_TRY(transport_.listen(url.address(), security, clients_));
  const std::string service(service_name(settings_.key_space.kind));
  log_.info("listening", {{"service", service}, {url.is_secure() ? "clients with TLS" : "clients", url.address()}});
  if (!url.is_loopback() && !settings_.tls.needs_client_certificate()) {
    log_.warn("anyone who can reach the port for TiKV's clients can read and change all its keys",
              {{"address", url.address()},
               {"next", "require client certificates: --tikv-cert-file, --tikv-key-file and --tikv-trusted-ca-file"}});
  }
  return {};
}

void TikvPort::begin_graceful_stop() {
  transport_.stop_accepting();
  clients_.shut_down();
  api_.begin_graceful_stop();
}

void TikvPort::add_metrics(server::Metrics& metrics) const {
  const tikv::CommandCounts& counts = api_.commands().counts();
  const KeySpaceKind kind = settings_.key_space.kind;
  const server::Metrics::Labels::value_type space("key_space", kind == KeySpaceKind::raw ? "raw" : "txn");
  metrics.gauge("quorate_service_connections", "Open connections to a hosted service.",
                static_cast<double>(clients_.connection_count()), {{"service", std::string(service_name(kind))}});
  for (const auto& [reason, count] : clients_.ended_connections()) {
    metrics.counter("quorate_tikv_connections_ended_total", "TiKV client connections closed by this server, by reason.",
                    static_cast<double>(count), {space, {"reason", std::string(reason)}});
  }
  for (const tikv::Command& command : tikv::kCommands) {
    if (command.key_space() == kind) {
      metrics.counter("quorate_tikv_commands_total", "Commands received from TiKV clients.",
                      static_cast<double>(counts.commands[tikv::index_of(command)]),
                      {space, {"command", std::string(command.name)}});
    }
  }
  for (const auto& [error, count] : counts.region_errors) {
    metrics.counter("quorate_tikv_region_errors_total", "Commands that the client had to retry, by error.",
                    static_cast<double>(count), {space, {"error", std::string(error)}});
  }
  metrics.counter("quorate_tikv_failed_commands_total", "Commands that the server failed to process.",
                  static_cast<double>(counts.failures), {space});
  metrics.histogram("quorate_tikv_command_seconds",
                    "Latency of TiKV client commands. Under load, only a sample is measured.", counts.times,
                    server::kNsPerSecond, {space});
  metrics.gauge("quorate_tikv_pending_commands", "Commands waiting for a response.",
                static_cast<double>(api_.commands().pending()), {space});
}

}  // namespace quorate::ranges
