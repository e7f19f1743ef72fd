// A minimal server for ZooKeeper's pings: wait, one recv, one send. It keeps no sessions and has no
// peers. So its CPU time for a ping is that of the kernel (the row `sessions` of bench/beside_zookeeper.py).
//
//   ping_echo PORT PAUSE_MS     runs until it is killed
//
// With a pause above 0 it sleeps so long between its waits, except while clients connect. No real server may answer so
// late. But then a wake-up costs a ping nearly nothing, and what is left is recv and send.
//
// Only for znode_load, which sends each frame in one piece and waits for its answer.

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <thread>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

namespace {

/// A frame of 16 bytes. znode_load reads it as a ReplyHeader without an error, or as a session with a timeout.
constexpr char kAnswer[] = {0, 0, 0, 16, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0};

int checked(int result, const char* what) {
  if (result < 0) {
    std::perror(what);
    std::exit(1);
  }
  return result;
}

int listen_on(std::uint16_t port) {
  const int listener = checked(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int one = 1;
  checked(::setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one), "setsockopt");  // connections inherit it
  checked(::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one), "setsockopt");
  sockaddr_in place{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  checked(::bind(listener, reinterpret_cast<sockaddr*>(&place), sizeof place), "bind");
  checked(::listen(listener, SOMAXCONN), "listen");
  return listener;
}

void watch(int epoll, int socket, std::uint32_t events) {
  epoll_event event{.events = events, .data = {.fd = socket}};
  checked(::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event), "epoll_ctl");
}

void answer(int socket) {
  char request[512];
  if (::recv(socket, request, sizeof request, 0) <= 0 || ::send(socket, kAnswer, sizeof kAnswer, MSG_NOSIGNAL) < 0) {
    ::close(socket);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("usage: ping_echo PORT PAUSE_MS\n", stderr);
    return 2;
  }
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);

  const int listener = listen_on(static_cast<std::uint16_t>(std::strtoul(argv[1], nullptr, 10)));
  const int epoll = checked(::epoll_create1(0), "epoll_create1");
  watch(epoll, listener, EPOLLIN);
  std::puts("ready");
  std::fflush(stdout);
  const std::chrono::milliseconds pause(std::strtoul(argv[2], nullptr, 10));
  auto last_accept = std::chrono::steady_clock::now();
  while (true) {
    epoll_event events[1024];
    const int count = checked(::epoll_wait(epoll, events, std::size(events), -1), "epoll_wait");
    for (const epoll_event& event : std::span(events, static_cast<std::size_t>(count))) {
      if (event.data.fd == listener) {
        watch(epoll, checked(::accept(listener, nullptr, nullptr), "accept"), EPOLLIN | EPOLLET);
        last_accept = std::chrono::steady_clock::now();
      } else {
        answer(event.data.fd);
      }
    }
    if (pause.count() > 0 && std::chrono::steady_clock::now() - last_accept > std::chrono::seconds(1)) {
      std::this_thread::sleep_for(pause);
    }
  }
}
