#pragma once
// The web UI under /ui: its embedded static files, and the API that they call.
//
// Invariants:
//   1. It has no privileges: a request runs with the permissions of the user whose session (sessions.h) or token it
//      carries. It is read-only unless WebUiConfig::may_write is set.
//   2. Cross-site requests get no data. API requests need the header X-Quorate-Page, which a browser does not send
//      cross-site without a CORS preflight. There are no cookies.
//   3. Without TLS, the Host header must be an IP address, localhost or a name in WebUiConfig, to prevent DNS
//      rebinding. With TLS, the browser has verified the name against the certificate.
//   4. The loop never blocks: requests run on worker threads (api_dispatcher.h).
// Owned by a hosted service or by `quorate ui serve`; runs on the loop. Outlives its connections.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/posix/loop.h"
#include "net/rpc/server.h"
#include "server/ui/api.h"
#include "server/ui/sessions.h"

namespace quorate::ui {

class ApiDispatcher;  // server/ui/api_dispatcher.h

struct WebUiConfig {
  std::vector<std::string> hosts;  ///< names allowed in the Host header, without a port
  std::string key;         ///< a secret that requests must carry, for a UI with its own credentials; empty: none
  bool may_write = false;  ///< if false, writes are rejected and never reach `handler`
  std::shared_ptr<Sessions> sessions = std::make_shared<Sessions>();
  /// Optional. Called first, on the loop. If it returns nullopt, `handler` is called.
  std::function<std::optional<ApiResponse>(const ApiRequest&)> immediate_handler{};
  /// Serves an API request. It may block, and is called on several threads. A "login" request has the parameters `name`
  /// and `password`.
  std::function<ApiResponse(const ApiRequest&)> handler;
};

class WebUi final : public rpc::HttpHandler {
 public:
  /// `next` handles all requests outside the web UI, except `GET /`.
  WebUi(WebUiConfig config, posix::EventLoop& loop, rpc::HttpHandler& next);
  ~WebUi() override;
  WebUi(const WebUi&) = delete;
  WebUi& operator=(const WebUi&) = delete;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  [[nodiscard]] bool is_known_host(const rpc::HttpRequest& request) const;
  /// Returns why the API request is rejected, or empty if it is allowed.
  [[nodiscard]] std::string_view refuse_data(const rpc::HttpRequest& request) const;

  const WebUiConfig config_;
  rpc::HttpHandler& next_;
  std::unique_ptr<ApiDispatcher> dispatcher_;
};

}  // namespace quorate::ui
