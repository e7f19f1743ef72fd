#pragma once
// Access control for the HTTP endpoints on etcd's ports, and the credentials that the web UI uses to reach the members.
//
// Owned by the EtcdService, on the loop.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "env/clock.h"
#include "etcd/api/api_context.h"
#include "etcd/api/auth_interfaces.h"
#include "etcd/service/authorizer.h"
#include "net/rpc/server.h"
#include "net/tls/settings.h"
#include "server/logging/event_log.h"
#include "server/ui/sessions.h"
#include "server/web_ui_context.h"

namespace quorate::etcd {

/// The endpoints of --listen-metrics-urls. These ports are often publicly reachable, so they omit /debug, which reveals
/// the command line.
class MonitoringEndpoints final : public rpc::HttpHandler {
 public:
  explicit MonitoringEndpoints(rpc::HttpHandler& pages) : pages_(pages) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& pages_;
};

/// Restricts the web UI's znode browser to users who may take a backup. etcd's port may be more widely reachable than
/// ZooKeeper's, and etcd's permissions do not cover znodes.
class ZnodeUiAccess final : public rpc::HttpHandler {
 public:
  using CheckOperator = std::function<Status(const service::OperatorCaller&)>;

  /// `token_signer`: null for simple tokens. `check_operator`: as in ApiConfig.
  ZnodeUiAccess(rpc::HttpHandler& page, std::shared_ptr<ui::Sessions> sessions, KvService& service,
                TokenSigner* token_signer, const env::Clock& clock, CheckOperator check_operator)
      : page_(page),
        sessions_(std::move(sessions)),
        service_(service),
        authorizer_(service),
        token_signer_(token_signer),
        clock_(clock),
        check_operator_(std::move(check_operator)) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& page_;
  const std::shared_ptr<ui::Sessions> sessions_;
  KvService& service_;
  Authorizer authorizer_;
  TokenSigner* token_signer_;
  const env::Clock& clock_;
  const CheckOperator check_operator_;
};

/// Handles the case that the members require client certificates, but the web UI's certificate is valid only for
/// servers. It then changes `place` so that the web UI uses the peer certificate for other members, and a unix socket
/// in the data directory for the local member. Returns that socket, on which the member must listen.
[[nodiscard]] std::optional<server::Url> avoid_server_certificate(const tls::Settings& clients,
                                                                  const tls::Settings& peer,
                                                                  const std::string& data_dir, server::EventLog& log,
                                                                  server::WebUiContext& place);
/// Makes the socket accessible only to the process's owner, because connections to it need no certificate.
[[nodiscard]] Status keep_private(const server::Url& socket);

}  // namespace quorate::etcd
