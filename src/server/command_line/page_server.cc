#include "server/command_line/page_server.h"

#include <csignal>

#include "admission/port/port_admission.h"
#include "env/address.h"
#include "env/posix/tcp_transport.h"
#include "server/command_line/output.h"
#include "server/listen/client_listener.h"
#include "server/listen/unimplemented_handler.h"

namespace quorate {

Status serve_page(posix::EventLoop& loop, rpc::HttpHandler& handler, const std::string& address,
                  const std::string& title, const std::string& path) {
  constexpr std::size_t kMaxBrowserConnections = 64;
  server::UnimplementedHandler no_grpc;
  admission::Admission admission(loop, loop);
  admission::PortAdmission port({{}, no_grpc, handler}, admission, loop);
  server::ClientListener clients(port, loop, loop, kMaxBrowserConnections);
  posix::TcpTransport transport(loop);
  if (const Status listening = transport.listen(address, clients); !listening) {
    return std::unexpected(listening.error().with_context("--listen " + address));
  }
  const env::Address bound{std::string(env::host_of(address)), transport.last_port()};
  print_line(title + ": http://" + bound.text() + path + " (press Ctrl-C to stop)");
  std::fflush(stdout);
  static posix::EventLoop* running = nullptr;  // a signal handler cannot capture it
  running = &loop;
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) { running->stop(); });
  }
  std::signal(SIGPIPE, SIG_IGN);
  loop.run();
  return {};
}

}  // namespace quorate
