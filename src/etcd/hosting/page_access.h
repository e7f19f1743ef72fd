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
#include "server/operator_page.h"

namespace quorate::server {

/// The pages of --listen-metrics-urls. These ports are often open to everybody, so they lack /debug, which shows the
/// command line.
class MonitoringPages final : public rpc::HttpHandler {
 public:
  explicit MonitoringPages(rpc::HttpHandler& pages) : pages_(pages) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& pages_;
};

/// Shows ZooKeeper's tree on the cluster's page only to those who may take a backup. etcd's port may be open to more
/// people than ZooKeeper's, and etcd's permissions say nothing about znodes.
class TreePageAccess final : public rpc::HttpHandler {
 public:
  /// `signed_tokens`: null for simple tokens.
  TreePageAccess(rpc::HttpHandler& page, service::KvService& service, etcd::SignedTokens* signed_tokens,
                 const env::Clock& clock)
      : page_(page), service_(service), authorizer_(service), signed_tokens_(signed_tokens), clock_(clock) {}
  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  rpc::HttpHandler& page_;
  service::KvService& service_;
  service::Authorizer authorizer_;
  etcd::SignedTokens* signed_tokens_;
  const env::Clock& clock_;
};

/// Changes `place` if the members require client certificates but the page has a server-only certificate. The page then
/// uses the peer certificate to ask other members. It asks its own member through a unix socket in the data directory.
/// Returns that socket, on which the member must listen.
[[nodiscard]] std::optional<Url> avoid_server_certificate(const ServiceContext& context, PageContext& place);
/// Lets only the owner of the process connect, because the socket asks for no certificate.
[[nodiscard]] Status keep_private(const Url& socket);

}  // namespace quorate::server
