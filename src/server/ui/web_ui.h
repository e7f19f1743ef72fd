#pragma once
// The page of a running cluster, under /ui: its files, which are compiled in, and the data that they ask for.
//
// Invariants:
// 1. It has no rights of its own: a question is answered with the rights of the user whose token came with it. It
//    only reads, unless WebUiConfig::may_write.
// 2. A page of another site gets nothing. Data are only for requests with the header X-Quorate-Page, which a browser
//    does not send to other sites without asking first. There are no cookies.
// 3. Without TLS, the Host header must be an IP address, localhost or one of the names in WebUiConfig, against DNS
//    rebinding. With TLS the browser has compared the name with the certificate.
// 4. The loop never waits: questions are answered on threads, see api_dispatcher.h.
// Owned by a hosted service or by `quorate ui`, on the loop; outlives its connections.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "env/posix/loop.h"
#include "net/rpc/server.h"
#include "server/ui/api.h"

namespace quorate::ui {

class ApiDispatcher;  // server/ui/api_dispatcher.h

struct WebUiConfig {
  std::vector<std::string> hosts;  ///< names in the Host header, without a port
  std::string key;         ///< a secret that requests must carry, for a page with rights of its own; empty: none
  bool may_write = false;  ///< changes are passed to `handler` too, else refused
  /// Called first, on the loop. If it returns nothing, `handler` is asked. May be empty.
  std::function<std::optional<ApiResponse>(const ApiRequest&)> immediate_handler{};
  /// Blocking; called on several threads. "login" has the parameters `name` and `password`.
  std::function<ApiResponse(const ApiRequest&)> handler;
};

class WebUi final : public rpc::HttpHandler {
 public:
  /// `next` gets all requests that are not for the cluster's page, except `GET /`.
  WebUi(WebUiConfig config, posix::EventLoop& loop, rpc::HttpHandler& next);
  ~WebUi() override;
  WebUi(const WebUi&) = delete;
  WebUi& operator=(const WebUi&) = delete;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override;

 private:
  [[nodiscard]] bool is_known_host(const rpc::HttpRequest& request) const;
  /// Why the request gets no data; empty: it does.
  [[nodiscard]] std::string_view refuse_data(const rpc::HttpRequest& request) const;

  const WebUiConfig config_;
  rpc::HttpHandler& next_;
  std::unique_ptr<ApiDispatcher> dispatcher_;
};

}  // namespace quorate::ui
