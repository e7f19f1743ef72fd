#include "server/ui/web_ui.h"

#include <algorithm>
#include <span>

#include "base/embedded_text.h"
#include "codec/json.h"
#include "env/address.h"
#include "net/rpc/http_target.h"
#include "server/ui/api_dispatcher.h"
#include "server/ui/static_files.h"

namespace quorate::ui {

std::span<const EmbeddedText> operate_files();  // written by cmake/embed_texts.cmake

namespace {

constexpr std::string_view kData = "/ui/data/";
constexpr std::string_view kChange = "/ui/change/";
constexpr std::string_view kLogout = "/ui/data/logout";
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

rpc::HttpResponse text_response(int status, std::string_view text) {
  return {.status = status, .body = std::string(text) + "\n"};
}

/// Sends a response with the security headers. Also used for errors.
void respond(rpc::HttpResponder& responder, rpc::HttpResponse response, std::string_view caching = "no-store") {
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy", std::string(kPolicy)},
                                                   {"X-Frame-Options", "DENY"},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "no-referrer"},
                                                   {"Cross-Origin-Resource-Policy", "same-origin"},
                                                   {"Cache-Control", std::string(caching)}});
  responder.respond(std::move(response));
}

rpc::HttpResponse static_file_response(std::string_view path) {
  if (path == http::kWebUiPath) {  // redirect, so that relative URLs resolve under /ui/
    return {.status = 307, .headers = {{"Location", "/ui/"}}};
  }
  return file_response(operate_files(), path.substr(http::kWebUiPath.size() + 1));
}

/// Sends a browser to the web UI. Other clients get the status 404, as from etcd, because health checks may rely on it.
rpc::HttpResponse root_response(const rpc::HttpRequest& request) {
  if (request.header("accept").contains("text/html")) {
    return {.status = 307, .headers = {{"Location", "/ui/"}}};
  }
  return text_response(404, "404 page not found\nThe web UI is at /ui/");
}

rpc::HttpResponse json_response(int status, std::string json) {
  return {.status = status, .content_type = "application/json; charset=utf-8", .body = std::move(json)};
}

}  // namespace

std::string_view ApiRequest::parameter(std::string_view wanted) const {
  const auto found = std::ranges::find(parameters, wanted, &std::pair<std::string, std::string>::first);
  return found == parameters.end() ? std::string_view() : std::string_view(found->second);
}

WebUi::WebUi(WebUiConfig config, posix::EventLoop& loop, rpc::HttpHandler& next)
    : config_(std::move(config)), next_(next), dispatcher_(std::make_unique<ApiDispatcher>(config_.handler, loop)) {}

WebUi::~WebUi() = default;

bool WebUi::is_known_host(const rpc::HttpRequest& request) const {
  const std::string_view host = env::host_of(request.header("host"));
  return request.is_encrypted || host == "localhost" || env::is_ip(host) ||
         std::ranges::find(config_.hosts, host) != config_.hosts.end();
}

std::string_view WebUi::refuse_data(const rpc::HttpRequest& request) const {
  const std::string_view site = request.header("sec-fetch-site");
  const std::string_view shown = request.header("x-quorate-page");
  const bool is_cross_site = !site.empty() && site != "same-origin" && site != "none";
  if (shown.empty() || is_cross_site) {
    return "Only this node's web UI may call this API.";
  }
  return config_.key.empty() || shown == config_.key ? "" : "Open the URL printed by `quorate ui serve`.";
}

void WebUi::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  if (request.method == "GET" && request.target == "/") {
    respond(*responder, root_response(request));
    return;
  }
  if (!http::is_for_web_ui(request.target)) {
    next_.on_request(std::move(request), std::move(responder));
    return;
  }
  if (!is_known_host(request)) {
    respond(*responder, text_response(403,
                                      "The web UI is served only for IP addresses, localhost, and the host names in "
                                      "--advertise-client-urls and --host-whitelist."));
    return;
  }
  http::Target target = http::parse_target(request.target);
  const bool is_change = config_.may_write && target.path.starts_with(kChange);
  const bool is_post = is_change || target.path == "/ui/data/login" || target.path == kLogout;
  if (request.method != (is_post ? "POST" : "GET")) {
    respond(*responder, text_response(405, "Method Not Allowed"));
    return;
  }
  if (!is_change && !target.path.starts_with(kData)) {
    respond(*responder, static_file_response(target.path), "no-cache");
    return;
  }
  if (const std::string_view refusal = refuse_data(request); !refusal.empty()) {
    respond(*responder, text_response(403, refusal));
    return;
  }
  if (target.path == kLogout) {
    config_.sessions->end(request);
    respond(*responder, json_response(200, "{}"));
    return;
  }
  Credentials credentials = config_.sessions->credentials_of(request);
  ApiRequest api_request{.name = target.path.substr((is_change ? kChange : kData).size()),
                         .parameters = is_post ? http::parse_target("?" + request.body).query : std::move(target.query),
                         .token = std::move(credentials.token),
                         .is_change = is_change,
                         .remote = request.remote,
                         .common_name = request.certificate_name,
                         .member_tokens = std::move(credentials.member_tokens)};
  ApiDispatcher::Done done = [this, responder = std::move(responder)](const ApiResponse& response) {
    std::string body =
        response.login ? json::Object().text("token", config_.sessions->begin(*response.login)).done() : response.json;
    respond(*responder, json_response(response.status, std::move(body)));
  };
  if (const std::optional<ApiResponse> known =
          config_.immediate_handler ? config_.immediate_handler(api_request) : std::nullopt) {
    done(*known);
  } else {
    dispatcher_->dispatch(std::move(api_request), std::move(done));
  }
}

}  // namespace quorate::ui
