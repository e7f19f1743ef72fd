#include "etcd/gateway/gateway.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "etcd/gateway/gateway_call.h"
#include "etcd/gateway/http_status.h"
#include "etcd/gateway/routes.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/grpc_message.h"
#include "net/rpc/websocket/websocket.h"

namespace quorate::etcd::gateway {
namespace {

constexpr std::string_view kPrefix = "/v3/";
constexpr std::string_view kOldPrefix = "/v3beta/";  // a deprecated prefix that etcd still serves

/// Accepts a WebSocket upgrade. A web page cannot set headers for one, so, as in etcd, the auth token comes from the
/// cookie `token`, or else from the list of subprotocols: "Bearer, TOKEN". Returns null if the request was rejected.
std::shared_ptr<rpc::WebSocket> accept_with_token(rpc::HttpRequest& request,
                                                  const std::shared_ptr<rpc::HttpResponder>& responder) {
  constexpr std::string_view kBearer = "Bearer";
  constexpr std::string_view kCookie = "token=";
  const std::vector<std::string_view> protocols = split_items(request.header("sec-websocket-protocol"), ',');
  const bool has_bearer = !protocols.empty() && protocols[0] == kBearer;
  std::string token(has_bearer && protocols.size() > 1 ? protocols[1] : "");
  for (const std::string_view cookie : split_items(request.header("cookie"), ';')) {
    if (cookie.starts_with(kCookie)) {
      token = cookie.substr(kCookie.size());
      break;
    }
  }
  if (!token.empty()) {
    request.headers.emplace(request.headers.begin(), "authorization", std::move(token));
  }
  return rpc::WebSocket::accept(request, responder, has_bearer ? kBearer : "");
}

/// Collapses repeated slashes in an API path. Clients whose endpoint has a trailing slash send "//v3/...", which etcd
/// accepts through a redirect.
void merge_slashes(std::string& target) {
  const std::size_t query = std::min(target.find('?'), target.size());
  std::string path = target.substr(0, query);
  path.erase(std::ranges::unique(path, [](char a, char b) { return a == '/' && b == '/'; }).begin(), path.end());
  if (path.starts_with(kPrefix) || path.starts_with(kOldPrefix)) {
    target.replace(0, query, path);
  }
}

}  // namespace

Gateway::Gateway(rpc::Handler& calls, rpc::HttpHandler& pages, admission::Admission& admission, env::Loop& loop,
                 const env::Clock& clock)
    : calls_(calls), pages_(pages), admission_(admission), loop_(loop), clock_(clock) {}

Gateway::~Gateway() = default;

void Gateway::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  merge_slashes(request.target);
  if (request.target.starts_with(kOldPrefix)) {
    request.target.replace(0, kOldPrefix.size(), kPrefix);
  }
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  if (!path.starts_with(kPrefix)) {
    pages_.on_request(std::move(request), std::move(responder));
    return;
  }
  const Route* route = find_route(path);
  const rpc::Method* method = route == nullptr ? nullptr : calls_.find(route->method);
  if (method == nullptr) {
    responder->respond(error_page(rpc::Code::not_found, "Not Found"));
    return;
  }
  const bool is_websocket = rpc::is_websocket_upgrade(request);
  if (request.method != "POST" && !is_websocket) {
    responder->respond(error_page(rpc::Code::unimplemented, "Method Not Allowed"));
    return;
  }
  // AuthService has the same limit, but it does not see the padding of the JSON.
  if (route->method == "/etcdserverpb.Auth/Authenticate" && request.body.size() > admission::kSmallMessageBytes) {
    responder->respond(error_page(rpc::Code::invalid_argument, "quorate: a login may have at most 4 KiB"));
    return;
  }
  Instant deadline = Instant::max();
  if (const std::string_view timeout = request.header("grpc-timeout"); !timeout.empty()) {
    const std::optional<Duration> allowed = rpc::parse_timeout(timeout);
    if (!allowed.has_value()) {
      responder->respond(error_page(rpc::Code::invalid_argument, "invalid grpc-timeout: " + std::string(timeout)));
      return;
    }
    deadline = clock_.now() + *allowed;
  }
  std::shared_ptr<rpc::WebSocket> socket;
  if (is_websocket) {
    socket = accept_with_token(request, responder);
    if (socket == nullptr) {
      return;
    }
    responder = socket;
  }
  const auto call =
      std::make_shared<GatewayCall>(*this, *route, *method, std::move(request), std::move(responder), deadline);
  open_.emplace(call.get(), call);
  if (socket != nullptr) {
    call->read_from(*socket);
  }
  call->feed();
}

}  // namespace quorate::etcd::gateway
