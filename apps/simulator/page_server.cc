#include "page_server.h"

#include <csignal>
#include <span>
#include <utility>

#include <arpa/inet.h>

#include "base/embedded_text.h"
#include "env/posix/address.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "server/command_line/output.h"
#include "server/listen/client_listener.h"
#include "server/listen/no_calls.h"
#include "server/ui/page_files.h"
#include "timeline_run.h"

namespace quorate {

std::span<const EmbeddedText> page_files();  // written by cmake/embed_texts.cmake

namespace {

constexpr std::size_t kMaxConnections = 64;
constexpr std::string_view kTold = "/told/";
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

env_posix::EventLoop* g_loop = nullptr;  // a signal stops this loop

bool is_ip_address(const std::string& host) {
  unsigned char bytes[16];
  return ::inet_pton(AF_INET, host.c_str(), bytes) == 1 || ::inet_pton(AF_INET6, host.c_str(), bytes) == 1;
}

rpc::HttpResponse refusal(int status, std::string text) { return {.status = status, .body = std::move(text) + "\n"}; }

}  // namespace

rpc::HttpResponse PageServer::answer(const rpc::HttpRequest& request) {
  const std::string host = env_posix::host_of(request.header("host"));
  if (host != "localhost" && host != host_ && !is_ip_address(host)) {
    return refusal(403, "This page answers only to localhost, to IP addresses and to the host of --serve.");
  }
  if (request.method != "GET") {
    rpc::HttpResponse refused = refusal(405, "Only GET is served.");
    refused.headers.emplace_back("Allow", "GET");
    return refused;
  }
  const std::string_view target = request.target;
  const std::string_view path = target.substr(0, target.find('?'));
  const bool is_told = path.starts_with(kTold);
  if (path == "/scenarios" || path.starts_with("/play/") || is_told) {
    const std::string_view site = request.header("sec-fetch-site");
    if (!site.empty() && site != "same-origin" && site != "none") {
      return refusal(403, "Pages of other sites may not ask.");
    }
    std::optional<std::string> answer =
        is_told ? tell_simulated_run(path.substr(kTold.size())) : plays_.answer(target.substr(1));
    return answer ? rpc::HttpResponse{.content_type = is_told ? "text/plain" : "application/json; charset=utf-8",
                                      .body = std::move(*answer)}
                  : refusal(404, "There is no such run.");
  }
  return ui::answer_with_file(page_files(), path.substr(path.rfind('/') + 1));
}

void PageServer::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  rpc::HttpResponse response = answer(request);
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy", std::string(kPolicy)},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "no-referrer"},
                                                   {"Cross-Origin-Resource-Policy", "same-origin"},
                                                   {"Cache-Control", "no-cache"}});
  responder->respond(std::move(response));
}

int serve_page(const std::string& address) {
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  if (!loop) {
    return complain("quorate sim", loop.error().text);
  }
  PageServer page(env_posix::host_of(address));
  server::NoCalls no_calls;
  server::ClientListener clients({}, no_calls, page, **loop, **loop, kMaxConnections, nullptr);
  env_posix::TcpTransport transport(**loop);
  if (const Status listening = transport.listen(address, clients); !listening) {
    return complain("quorate sim", "--serve " + address + ": " + listening.error().text);
  }
  const std::string place = address.substr(0, address.rfind(':') + 1) + std::to_string(transport.last_port());
  print_line("Play consensus: http://" + place + "/ (end with Ctrl-C)");
  std::fflush(stdout);
  g_loop = loop->get();
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) { g_loop->stop(); });
  }
  std::signal(SIGPIPE, SIG_IGN);
  (*loop)->run();
  return 0;
}

}  // namespace quorate
