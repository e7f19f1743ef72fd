#pragma once
// Decides which HTTP pages a visitor gets on etcd's ports, and how the cluster's page reaches the members.
//
// Owned by the hosted service of etcd, on the loop.

#include <memory>
#include <optional>

#include "env/clock.h"
#include "etcd/api/credentials.h"
#include "etcd/service/authorizer.h"
#include "net/rpc/server.h"
#include "server/hosted_service.h"
#include "server/web_ui_context.h"

namespace quorate::etcd {

/// The pages of --listen-metrics-urls. These ports are often open to everybody, so they lack /debug, which shows the
/// command line.
class MonitoringEndpoints final : public rpc::HttpHandler {
 public:
  explicit MonitoringEndpoints(rpc::HttpHandler& pages) : pages_(pages) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& pages_;
};

/// Shows ZooKeeper's tree on the cluster's page only to those who may take a backup. etcd's port may be open to more
/// people than ZooKeeper's, and etcd's permissions say nothing about znodes.
class ZnodeUiAccess final : public rpc::HttpHandler {
 public:
  /// `token_signer`: null for simple tokens.
  ZnodeUiAccess(rpc::HttpHandler& page, KvService& service, TokenSigner* token_signer,
                 const env::Clock& clock)
      : page_(page), service_(service), authorizer_(service), token_signer_(token_signer), clock_(clock) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& page_;
  KvService& service_;
  Authorizer authorizer_;
  TokenSigner* token_signer_;
  const env::Clock& clock_;
};

/// Changes `place` if the members require client certificates but the page has a server-only certificate. The page then
/// uses the peer certificate to ask other members. It asks its own member through a unix socket in the data directory.
/// Returns that socket, on which the member must listen.
[[nodiscard]] std::optional<server::Url> avoid_server_certificate(const server::ServiceContext& context, server::WebUiContext& place);
/// Lets only the owner of the process connect, because the socket asks for no certificate.
[[nodiscard]] Status keep_private(const server::Url& socket);

}  // namespace quorate::etcd
