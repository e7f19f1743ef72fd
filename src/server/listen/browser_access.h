#pragma once
// Which web pages may use the client port through a visitor's browser: --host-whitelist and --cors, as in etcd.
//
// A page can let the name of its own host resolve to this node ("DNS rebinding", CVE-2018-5702). The browser then sends
// requests here that have that name in the Host header. gRPC calls are not checked, because browsers cannot make them.
// Owned by a ClientPort, on the loop.

#include <memory>
#include <string_view>

#include "net/rpc/server.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

class BrowserAccess final : public rpc::HttpHandler {
 public:
  /// `host_whitelist` of the options: allowed in the Host header of requests without TLS. `cors`: the origins whose
  /// pages may read answers. "*" allows all.
  BrowserAccess(const ClientOptions& options, rpc::HttpHandler& next, EventLog& log);

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  void refuse_host(std::string_view host, rpc::HttpResponder& responder);

  const ClientOptions& options_;
  rpc::HttpHandler& next_;
  EventLog& log_;
};

}  // namespace quorate::server
