#include "server/listen/browser_access.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "env/address.h"
#include "net/rpc/http_target.h"
#include "net/rpc/websocket/websocket.h"

namespace quorate::server {
namespace {

using Headers = std::vector<std::pair<std::string, std::string>>;

bool allows(const std::vector<std::string>& list, std::string_view item) {
  return std::ranges::any_of(list, [item](const std::string& each) { return each == "*" || each == item; });
}

/// True if the request has no Origin header, or if that header names this server itself. WebSocket client libraries
/// send the latter.
bool is_from_own_origin(const rpc::HttpRequest& request) {
  const std::string_view origin = request.header("origin");
  return origin.empty() ||
         (!env::scheme_of(origin).empty() && equals_ignore_case(env::without_scheme(origin), request.header("host")));
}

std::string in_quotes(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    result += c == '"' || c == '\\' ? "\\" : "";
    result += c;
  }
  return result + "\"";
}

/// Adds headers to a response.
class WithHeaders final : public rpc::HttpResponder {
 public:
  WithHeaders(std::shared_ptr<rpc::HttpResponder> next, Headers headers)
      : next_(std::move(next)), headers_(std::move(headers)) {}

  void respond(rpc::HttpResponse response) override { next_->respond(extended(std::move(response))); }
  void set_producer(rpc::HttpProducer* producer) override { next_->set_producer(producer); }
  void begin(rpc::HttpResponse head) override { next_->begin(extended(std::move(head))); }
  void add(std::string piece) override { next_->add(std::move(piece)); }
  void end() override { next_->end(); }
  void abort() override { next_->abort(); }
  void set_long_lived() override { next_->set_long_lived(); }
  [[nodiscard]] std::size_t unsent_bytes() const override { return next_->unsent_bytes(); }

 private:
  [[nodiscard]] rpc::HttpResponse extended(rpc::HttpResponse response) {
    std::ranges::move(headers_, std::back_inserter(response.headers));
    return response;
  }

  const std::shared_ptr<rpc::HttpResponder> next_;
  Headers headers_;
};

}  // namespace

BrowserAccess::BrowserAccess(const ClientOptions& options, rpc::HttpHandler& next, EventLog& log)
    : options_(options), next_(next), log_(log) {}

void BrowserAccess::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  if (http::is_for_web_ui(request.target)) {  // the web UI has its own, stricter rules
    next_.on_request(std::move(request), std::move(responder));
    return;
  }
  // With TLS, the browser has already verified the host name against the certificate.
  if (const std::string_view host = env::host_of(request.header("host"));
      !request.is_encrypted && !allows(options_.host_whitelist, host)) {
    refuse_host(host, *responder);
    return;
  }
  const std::string_view origin = request.header("origin");
  if (rpc::is_websocket_upgrade(request)) {
    // Browsers do not apply CORS to WebSockets, so the server must reject the request itself.
    if (!is_from_own_origin(request) && !allows(options_.cors, origin)) {
      responder->respond(
          {.status = 403,
           .body = "quorate: origin " + in_quotes(origin) + " may not open a WebSocket; allow it with --cors\n",
           .headers = {{"X-Content-Type-Options", "nosniff"}}});
      return;
    }
  } else if (allows(options_.cors, origin)) {
    const bool allows_all = std::ranges::find(options_.cors, "*") != options_.cors.end();
    responder = std::make_shared<WithHeaders>(
        std::move(responder), Headers{{"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
                                      {"Access-Control-Allow-Origin", allows_all ? "*" : std::string(origin)},
                                      {"Access-Control-Allow-Headers", "accept, content-type, authorization"}});
  }
  if (request.method == "OPTIONS") {  // a CORS preflight request
    responder->respond({});
    return;
  }
  next_.on_request(std::move(request), std::move(responder));
}

void BrowserAccess::refuse_host(std::string_view host, rpc::HttpResponder& responder) {
  log_.warn("rejecting HTTP request to prevent DNS rebinding attacks", {{"host", std::string(host)}});
  responder.respond(
      {.status = 421,
       .content_type = "text/plain; charset=utf-8",
       .body = "\netcd received your request, but the Host header was unrecognized.\n\n"
               "To fix this, choose one of the following options:\n"
               "- Enable TLS, then any HTTPS request will be allowed.\n"
               "- Add the hostname you want to use to the whitelist in settings.\n"
               "  - e.g. etcd --host-whitelist " +
               in_quotes(host) +
               "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks (CVE-2018-5702).\n\n",
       .headers = {{"X-Content-Type-Options", "nosniff"}}});
}

}  // namespace quorate::server
