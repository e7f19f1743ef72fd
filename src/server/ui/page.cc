#include "server/ui/page.h"

#include <algorithm>
#include <span>

#include "base/embedded_text.h"
#include "env/posix/address.h"
#include "net/rpc/http_target.h"
#include "server/ui/page_files.h"
#include "server/ui/questions.h"

namespace quorate::ui {

std::span<const EmbeddedText> operate_files();  // written by cmake/embed_texts.cmake

namespace {

constexpr std::string_view kData = "/ui/data/";
constexpr std::string_view kChange = "/ui/change/";
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

rpc::HttpResponse text_answer(int status, std::string_view text) {
  return {.status = status, .body = std::string(text) + "\n"};
}

/// Sends an answer with the security headers. Used for refusals too.
void respond(rpc::HttpResponder& responder, rpc::HttpResponse response, std::string_view caching = "no-store") {
  response.headers.insert(response.headers.end(), {{"Content-Security-Policy", std::string(kPolicy)},
                                                   {"X-Frame-Options", "DENY"},
                                                   {"X-Content-Type-Options", "nosniff"},
                                                   {"Referrer-Policy", "no-referrer"},
                                                   {"Cross-Origin-Resource-Policy", "same-origin"},
                                                   {"Cache-Control", std::string(caching)}});
  responder.respond(std::move(response));
}

rpc::HttpResponse file_answer(std::string_view path) {
  if (path == http::kClusterPage) {  // so that the page finds its files beside it
    return {.status = 307, .headers = {{"Location", "/ui/"}}};
  }
  return answer_with_file(operate_files(), path.substr(http::kClusterPage.size() + 1));
}

/// Sends a browser to the web UI. Other clients get the status 404, as from etcd, because health checks may rely on it.
rpc::HttpResponse root_response(const rpc::HttpRequest& request) {
  if (request.header("accept").contains("text/html")) {
    return {.status = 307, .headers = {{"Location", "/ui/"}}};
  }
  return text_answer(404, "404 page not found\nThe web UI is at /ui/");
}

std::string_view token_of(const rpc::HttpRequest& request) {
  constexpr std::string_view kBearer = "Bearer ";
  const std::string_view header = request.header("authorization");
  return header.starts_with(kBearer) ? header.substr(kBearer.size()) : std::string_view();
}

}  // namespace

std::string_view Question::parameter(std::string_view wanted) const {
  const auto found = std::ranges::find(parameters, wanted, &std::pair<std::string, std::string>::first);
  return found == parameters.end() ? std::string_view() : std::string_view(found->second);
}

Page::Page(PageConfig config, env_posix::EventLoop& loop, rpc::HttpHandler& next)
    : config_(std::move(config)), next_(next), questions_(std::make_unique<Questions>(config_.answer, loop)) {}

Page::~Page() = default;

bool Page::is_known_host(const rpc::HttpRequest& request) const {
  const std::string host = env_posix::host_of(request.header("host"));
  const Result<std::vector<env_posix::SocketAddress>> address =
      env_posix::look_up({host, 1}, env_posix::Lookup::numeric_only);
  return request.is_encrypted || host == "localhost" || (!host.empty() && address) ||
         std::ranges::find(config_.hosts, host) != config_.hosts.end();
}

std::string_view Page::refuse_data(const rpc::HttpRequest& request) const {
  const std::string_view site = request.header("sec-fetch-site");
  const std::string_view shown = request.header("x-quorate-page");
  if (shown.empty() || (!site.empty() && site != "same-origin" && site != "none")) {
    return "Only this node's own page may ask.";
  }
  return config_.key.empty() || shown == config_.key ? "" : "Open the address that `quorate ui` has printed.";
}

void Page::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  if (request.method == "GET" && request.target == "/") {
    respond(*responder, root_response(request));
    return;
  }
  if (!http::is_for_cluster_page(request.target)) {
    next_.on_request(std::move(request), std::move(responder));
    return;
  }
  if (!is_known_host(request)) {
    respond(*responder, text_answer(403,
                                    "This page answers only to IP addresses, localhost, the names in "
                                    "--advertise-client-urls and those in --host-whitelist."));
    return;
  }
  http::Target target = http::parse_target(request.target);
  const bool is_change = config_.may_write && target.path.starts_with(kChange);
  const bool is_post = is_change || target.path == "/ui/data/login";
  if (request.method != (is_post ? "POST" : "GET")) {
    respond(*responder, text_answer(405, "Method Not Allowed"));
    return;
  }
  if (!is_change && !target.path.starts_with(kData)) {
    respond(*responder, file_answer(target.path), "no-cache");
    return;
  }
  if (const std::string_view refusal = refuse_data(request); !refusal.empty()) {
    respond(*responder, text_answer(403, refusal));
    return;
  }
  Question question{.name = target.path.substr((is_change ? kChange : kData).size()),
                    .parameters = is_post ? http::parse_target("?" + request.body).query : std::move(target.query),
                    .token = std::string(token_of(request)),
                    .is_change = is_change};
  Questions::Done done = [responder = std::move(responder)](const Answer& answer) {
    respond(*responder,
            {.status = answer.status, .content_type = "application/json; charset=utf-8", .body = answer.json});
  };
  if (const std::optional<Answer> known = config_.answer_at_once ? config_.answer_at_once(question) : std::nullopt) {
    done(*known);
  } else {
    questions_->ask(std::move(question), std::move(done));
  }
}

}  // namespace quorate::ui
