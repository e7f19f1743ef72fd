#pragma once
// Controls which web pages may access the client port through a browser: --host-whitelist and --cors, as in etcd.
//
// A malicious page can make its own host name resolve to this node (DNS rebinding, CVE-2018-5702). The browser then
// sends requests here with that name in the Host header. gRPC calls are not checked, because browsers cannot make them.
// Owned by a ClientPort; runs on the loop.

#include <memory>
#include <string_view>

#include "net/rpc/server.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

class BrowserAccess final : public rpc::HttpHandler {
 public:
  /// `options.host_whitelist` lists the names allowed in the Host header of non-TLS requests. `options.cors` lists the
  /// origins that may read responses. "*" allows all.
  BrowserAccess(const ClientOptions& options, rpc::HttpHandler& next, EventLog& log);

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  void refuse_host(std::string_view host, rpc::HttpResponder& responder);

  const ClientOptions& options_;
  rpc::HttpHandler& next_;
  EventLog& log_;
};

}  // namespace quorate::server
