#include "play_server.h"

#include <span>
#include <utility>

#include "base/embedded_text.h"
#include "env/address.h"
#include "env/posix/loop.h"
#include "narrated_run.h"
#include "server/command_line/output.h"
#include "server/command_line/page_server.h"
#include "server/ui/static_files.h"

namespace quorate {

std::span<const EmbeddedText> page_files();  // written by cmake/embed_texts.cmake

namespace {

constexpr std::string_view kNarrationPath = "/told/";
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

rpc::HttpResponse refusal(int status, std::string text) { return {.status = status, .body = std::move(text) + "\n"}; }

}  // namespace

rpc::HttpResponse PlayServer::make_response(const rpc::HttpRequest& request) {
  const std::string_view host = env::host_of(request.header("host"));
  if (host != "localhost" && host != host_ && !env::is_ip(host)) {
    return refusal(403, "The playground is served only for localhost, IP addresses and the host of --listen.");
  }
  if (request.method != "GET") {
    rpc::HttpResponse refused = refusal(405, "Only GET is served.");
    refused.headers.emplace_back("Allow", "GET");
    return refused;
  }
  const std::string_view target = request.target;
  const std::string_view path = target.substr(0, target.find('?'));
  const bool is_narration = path.starts_with(kNarrationPath);
  if (path == "/protocols" || path.starts_with("/play/") || is_narration) {
    const std::string_view site = request.header("sec-fetch-site");
    if (!site.empty() && site != "same-origin" && site != "none") {
      return refusal(403, "Cross-site requests are not allowed.");
    }
    std::optional<std::string> response =
        is_narration ? narration_of_run(path.substr(kNarrationPath.size())) : plays_.respond(target.substr(1));
    if (!response) {
      return refusal(404, "There is no such run.");
    }
    return rpc::HttpResponse{.content_type = is_narration ? "text/plain" : "application/json; charset=utf-8",
                             .body = std::move(*response)};
  }
  return ui::file_response(page_files(), path.substr(path.rfind('/') + 1));
}

void PlayServer::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  rpc::HttpResponse response = make_response(request);
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy", std::string(kPolicy)},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "no-referrer"},
                                                   {"Cross-Origin-Resource-Policy", "same-origin"},
                                                   {"Cache-Control", "no-cache"}});
  responder->respond(std::move(response));
}

int serve_play_ui(const std::string& address) {
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  if (!loop) {
    return print_error("quorate sim", loop.error().text);
  }
  PlayServer handler{std::string(env::host_of(address))};
  const Status served = serve_page(**loop, handler, address, "Lessons and playground", "/");
  return served ? 0 : print_error("quorate sim", served.error().text);
}

}  // namespace quorate
