#include "ui/command.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "env/posix/address.h"
#include "env/posix/entropy.h"
#include "env/posix/loop.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/command_line/page_server.h"
#include "server/ui/web_ui.h"
#include "ui/api_handler.h"
#include "ui/local_responses.h"

namespace quorate {
namespace {

constexpr std::string_view kUi = "quorate ui";

/// Handles all paths outside the web UI.
class NotFoundHandler final : public rpc::HttpHandler {
 public:
  void on_request(rpc::HttpRequest /*request*/, std::shared_ptr<rpc::HttpResponder> responder) override {
    responder->respond({.status = 404, .body = "404 page not found\n", .headers = {}});
  }
};

/// Generates the secret that is part of the web UI's URL, so that other local users cannot use the operator's
/// credentials.
std::string random_key() {
  posix::SystemEntropy entropy;
  std::string key(32, '\0');
  std::ranges::generate(key, [&entropy] { return static_cast<char>(entropy.next()); });
  return bytes_to_hex(key);
}

int serve_ui(const std::string& endpoints, const client::Security& security, const std::string& address,
             bool may_write) {
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  if (!loop) {
    return print_error(kUi, loop.error().text);
  }
  const ApiHandler handler(
      {.endpoints = endpoints, .security = security, .certificate_counts = true, .may_write = may_write});
  const std::string key = random_key();
  NotFoundHandler not_found;
  ui::WebUi web_ui({.hosts = {},
                    .key = key,
                    .may_write = may_write,
                    .handler = [&handler](const ui::ApiRequest& api_request) { return handler.respond(api_request); }},
                   **loop, not_found);
  const Status served = serve_page(**loop, web_ui, address, "Web UI, using your credentials", "/ui/#key=" + key);
  return served ? 0 : print_error(kUi, served.error().text);
}

}  // namespace

int ui_command(std::span<const std::string> arguments) {
  std::string endpoints = default_endpoint();
  std::string address = posix::loopback(0).text();
  client::Security security;
  bool may_write = false;
  CLI::App app("use the web UI of a secured cluster", std::string(kUi));
  app.require_subcommand(1);
  CLI::App& verb =
      *app.add_subcommand("serve", "serve the web UI locally, using your client certificate or user credentials");
  add_cluster_flags(verb, endpoints, security);
  verb.add_option("--listen", address, "loopback address to listen on; port 0 selects a free port")
      ->type_name("[HOST:]PORT")
      ->capture_default_str();
  verb.add_flag("--ui-write", may_write, "allow editing keys and transferring leadership, subject to your permissions");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  address = with_loopback_host(address);
  if (!env::is_loopback(env::host_of(address))) {
    return print_error(
        kUi,
        "--listen " + address +
            ": must be a loopback address, such as 127.0.0.1:7000, because the web UI uses your credentials",
        2);
  }
  return serve_ui(endpoints, security, address, may_write);
}

std::unique_ptr<rpc::HttpHandler> make_web_ui(server::WebUiContext ui_context) {
  auto handler = std::make_shared<const ApiHandler>(
      ApiHandlerConfig{.endpoints = ui_context.endpoint, .security = std::move(ui_context.security)});
  return std::make_unique<ui::WebUi>(
      ui::WebUiConfig{
          .hosts = std::move(ui_context.hosts),
          .key = "",
          .may_write = ui_context.member.may_write,
          .sessions = std::move(ui_context.sessions),
          .immediate_handler = [member = ui_context.member](
                                   const ui::ApiRequest& api_request) { return local_response(member, api_request); },
          .handler = [handler](const ui::ApiRequest& api_request) { return handler->respond(api_request); }},
      ui_context.loop, ui_context.next);
}

}  // namespace quorate
