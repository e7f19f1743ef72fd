#include "page/command.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "env/posix/address.h"
#include "env/posix/entropy.h"
#include "env/posix/loop.h"
#include "env/posix/tcp_transport.h"
#include "page/answers.h"
#include "page/member_answers.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/listen/client_listener.h"
#include "server/listen/no_calls.h"
#include "server/ui/page.h"

namespace quorate {
namespace {

constexpr std::string_view kUi = "quorate ui";
constexpr std::size_t kMostConnections = 64;

env_posix::EventLoop* g_ui_loop = nullptr;  // a signal stops this loop

/// Handles all paths that do not belong to the page.
class Elsewhere final : public rpc::HttpHandler {
 public:
  void on_request(rpc::HttpRequest /*request*/, std::shared_ptr<rpc::HttpResponder> responder) override {
    responder->respond({.status = 404, .body = "404 page not found\n", .headers = {}});
  }
};

/// The page's URL contains this key, so that other users of this machine cannot use the operator's rights.
std::string random_key() {
  env_posix::SystemEntropy entropy;
  std::string key(32, '\0');
  std::ranges::generate(key, [&entropy] { return static_cast<char>(entropy.next()); });
  return bytes_to_hex(key);
}

int serve_ui(const std::string& endpoints, const client::Security& security, const std::string& address,
             bool may_write) {
  Result<std::unique_ptr<env_posix::EventLoop>> loop = env_posix::EventLoop::make();
  if (!loop) {
    return complain(kUi, loop.error().text);
  }
  const PageAnswers answers(
      {.endpoints = endpoints, .security = security, .certificate_counts = true, .may_write = may_write});
  const std::string key = random_key();
  Elsewhere elsewhere;
  ui::Page page({.hosts = {},
                 .key = key,
                 .may_write = may_write,
                 .answer = [&answers](const ui::Question& question) { return answers.answer(question); }},
                **loop, elsewhere);
  server::NoCalls no_calls;
  server::ClientListener clients({}, no_calls, page, **loop, **loop, kMostConnections, nullptr);
  env_posix::TcpTransport transport(**loop);
  if (const Status listening = transport.listen(address, clients); !listening) {
    return complain(kUi, "--listen " + address + ": " + listening.error().text);
  }
  const std::string place = address.substr(0, address.rfind(':') + 1) + std::to_string(transport.last_port());
  print_line("The cluster's page, with your rights: http://" + place + "/ui/#key=" + key + " (end with Ctrl-C)");
  std::fflush(stdout);
  g_ui_loop = loop->get();
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) { g_ui_loop->stop(); });
  }
  std::signal(SIGPIPE, SIG_IGN);
  (*loop)->run();
  return 0;
}

}  // namespace

int ui_command(std::span<const std::string> arguments) {
  std::string endpoints = "127.0.0.1:2379";
  std::string address = "127.0.0.1:0";
  client::Security security;
  bool may_write = false;
  CLI::App app("serves the page of a cluster on this machine, with your certificate or user", std::string(kUi));
  app.add_option("--endpoints", endpoints, "one node or several, separated by commas; the other members are asked too")
      ->envname("ETCDCTL_ENDPOINTS")
      ->capture_default_str();
  app.add_option("--listen", address, "an address on loopback; port 0: a free one")
      ->type_name("[HOST:]PORT")
      ->capture_default_str();
  app.add_flag("--ui-write", may_write, "the page can also change keys and move the leader, as you may");
  add_security_flags(app, security);
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  address = with_loopback_host(address);
  const std::string host = env_posix::host_of(address);
  if (host != "localhost" && host != "::1" && !host.starts_with("127.")) {
    return complain(kUi, "--listen " + address + ": must be on loopback, as 127.0.0.1:7000; the page has your rights",
                    2);
  }
  return serve_ui(endpoints, security, address, may_write);
}

std::unique_ptr<rpc::HttpHandler> make_operator_page(server::PageContext place) {
  auto answers = std::make_shared<const PageAnswers>(
      PageSource{.endpoints = place.endpoint, .security = std::move(place.security)});
  return std::make_unique<ui::Page>(
      ui::PageConfig{.hosts = std::move(place.hosts),
                     .key = "",
                     .may_write = place.member.may_write,
                     .answer_at_once = [member = place.member](
                                           const ui::Question& question) { return answer_of_member(member, question); },
                     .answer = [answers](const ui::Question& question) { return answers->answer(question); }},
      place.loop, place.next);
}

}  // namespace quorate
