#pragma once
// The listeners of one frontend, and their connections.
//
// Owned by a hosted service; runs on the loop. The handlers and the context's objects must outlive it.

#include <memory>
#include <vector>

#include "admission/port/port_admission.h"
#include "env/posix/loop.h"
#include "env/timer.h"
#include "server/hosted_service.h"
#include "server/listen/browser_access.h"
#include "server/listen/client_listener.h"
#include "server/listen/client_transport.h"
#include "server/listen/unimplemented_handler.h"
#include "server/logging/event_log.h"
#include "service/serving/serving_state.h"

namespace quorate::server {

class ClientPort {
 public:
  ClientPort(const ServiceContext& context, rpc::Handler& handler, rpc::HttpHandler& http);
  ~ClientPort();
  ClientPort(const ClientPort&) = delete;
  ClientPort& operator=(const ClientPort&) = delete;

  /// Loads the configured certificates. Logs a warning for each non-TLS URL that is not on loopback. An address may be
  /// in `urls` both with and without TLS; the client's first byte selects the protocol.
  [[nodiscard]] Status listen(const std::vector<Url>& urls) { return listen(urls, clients_); }
  /// Listens on --listen-client-urls and --listen-client-http-urls, and serves `monitoring` on --listen-metrics-urls.
  [[nodiscard]] Status listen_at_client_urls(rpc::HttpHandler& monitoring);
  /// Serves only `monitoring` on `urls`, without authentication. These URLs often lack TLS even if the others use it.
  [[nodiscard]] Status listen_for_monitoring(const std::vector<Url>& urls, rpc::HttpHandler& monitoring);
  /// Keeps gRPC clients on other members while this one starts; see ServingState::holds_new_clients(). `state` must
  /// outlive this object.
  void hold_clients_until_serving(const service::ServingState& state);
  /// Stops accepting connections, and sends GOAWAY on the open ones.
  void begin_graceful_stop();

  /// The listener of the ports that listen() has opened.
  [[nodiscard]] const ClientListener& clients() const { return clients_; }
  [[nodiscard]] bool has_clients() const;

 private:
  [[nodiscard]] Status listen(const std::vector<Url>& urls, ClientListener& clients);
  [[nodiscard]] Status open_tls();
  void check_serving(std::uint64_t);

  const ClientOptions& options_;
  const std::string& data_dir_;
  posix::EventLoop& loop_;
  EventLog& log_;
  rpc::ClientMemory& memory_;
  admission::Admission& admission_;
  admission::ConnectionLimit& connections_;
  UnimplementedHandler no_grpc_;
  BrowserAccess browsers_;
  admission::PortAdmission port_;
  std::unique_ptr<admission::PortAdmission> monitoring_port_;  ///< the handlers of listen_for_monitoring()
  ClientTransport transport_;
  ClientListener clients_;
  std::unique_ptr<ClientListener> monitoring_clients_;  ///< the listener of listen_for_monitoring()

  const service::ServingState* serving_ = nullptr;
  env::Timer serving_timer_{loop_, Callback<>::to<&ClientPort::check_serving>(this)};
};

}  // namespace quorate::server
