// A minimal server for znode_load. It makes only the system calls that a request needs, and keeps no sessions and no
// tree. It therefore shows the cost of the kernel and the disk alone (the rows `set-1` and `sessions` of
// bench/beside_zookeeper.py).
//
//   bare_server PORT ping PAUSE_MS      wait, one recv, one send
//   bare_server PORT write DIRECTORY    for one client at a time; responds when two of three processes have synced
//
// With a pause above 0 it sleeps for that time between waits, except while clients connect. No real server could
// respond that late, but it amortizes the wake-ups over many pings, so only the cost of recv and send remains.
//
// It runs until it is killed. The client must send each frame in a single write, and wait for its response.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string_view>
#include <thread>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

namespace {

/// A frame of 16 bytes. znode_load reads it as a ReplyHeader without an error, or as a session with a timeout.
constexpr char kResponse[] = {0, 0, 0, 16, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0};

using Request = std::array<char, 512>;

template <class Number>
Number checked(Number result, const char* what) {
  if (result < 0) {
    std::perror(what);
    std::exit(1);
  }
  return result;
}

void say_ready() {
  std::puts("ready");
  std::fflush(stdout);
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

// ---- pings

void watch(int epoll, int socket, std::uint32_t events) {
  epoll_event event{.events = events, .data = {.fd = socket}};
  checked(::epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event), "epoll_ctl");
}

void respond(int socket) {
  Request request;
  if (::recv(socket, request.data(), request.size(), 0) <= 0 ||
      ::send(socket, kResponse, sizeof kResponse, MSG_NOSIGNAL) < 0) {
    ::close(socket);
  }
}

[[noreturn]] void serve_pings(int listener, std::chrono::milliseconds pause) {
  const int epoll = checked(::epoll_create1(0), "epoll_create1");
  watch(epoll, listener, EPOLLIN);
  say_ready();
  auto last_accept = std::chrono::steady_clock::now();
  while (true) {
    epoll_event events[1024];
    const int count = checked(::epoll_wait(epoll, events, std::size(events), -1), "epoll_wait");
    for (const epoll_event& event : std::span(events, static_cast<std::size_t>(count))) {
      if (event.data.fd == listener) {
        watch(epoll, checked(::accept(listener, nullptr, nullptr), "accept"), EPOLLIN | EPOLLET);
        last_accept = std::chrono::steady_clock::now();
      } else {
        respond(event.data.fd);
      }
    }
    if (pause.count() > 0 && std::chrono::steady_clock::now() - last_accept > std::chrono::seconds(1)) {
      std::this_thread::sleep_for(pause);
    }
  }
}

// ---- writes

/// A file that is filled with zeros first, as the segments of a log are.
class Log {
 public:
  explicit Log(const char* directory) : file_(checked(::open(directory, O_TMPFILE | O_RDWR, 0600), "open")) {
    const std::array<char, 4096> zeros{};
    for (std::size_t filled = 0; filled < kBytes + zeros.size(); filled += zeros.size()) {
      checked(::write(file_, zeros.data(), zeros.size()), "write");
    }
    checked(::fsync(file_), "fsync");
  }
  void append(const Request& request, std::size_t size) {
    checked(::pwrite(file_, request.data(), size, static_cast<off_t>(end_)), "pwrite");
    checked(::fdatasync(file_), "fdatasync");
    end_ = (end_ + size) % kBytes;
  }

 private:
  static constexpr std::size_t kBytes = 16U << 20;
  const int file_;
  std::size_t end_ = 0;
};

/// Returns 0 if the peer has closed the connection.
std::size_t receive(int socket, Request& request) {
  return static_cast<std::size_t>(std::max<ssize_t>(0, ::recv(socket, request.data(), request.size(), 0)));
}

/// Starts a process that syncs what it receives, and then sends it back. Returns the socket to it.
int start_follower(int listener, const char* directory) {
  if (checked(::fork(), "fork") != 0) {
    return checked(::accept(listener, nullptr, nullptr), "accept");
  }
  sockaddr_in place{};
  socklen_t place_size = sizeof place;
  checked(::getsockname(listener, reinterpret_cast<sockaddr*>(&place), &place_size), "getsockname");
  Log log(directory);
  const int leader = checked(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const int one = 1;
  checked(::setsockopt(leader, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one), "setsockopt");
  checked(::connect(leader, reinterpret_cast<sockaddr*>(&place), place_size), "connect");
  // NOLINTNEXTLINE(bugprone-infinite-loop): the condition declares `size` anew in each iteration
  for (Request request; const std::size_t size = receive(leader, request);) {
    log.append(request, size);
    checked(::send(leader, request.data(), size, MSG_NOSIGNAL), "send");
  }
  std::exit(0);
}

[[noreturn]] void serve_writes(int listener, const char* directory) {
  std::array<pollfd, 2> followers{};
  for (pollfd& follower : followers) {
    follower = {.fd = start_follower(listener, directory), .events = POLLIN};
  }
  Log log(directory);
  say_ready();
  std::size_t sent_bytes = 0;
  std::array<std::size_t, 2> synced_bytes{};
  while (true) {
    const int client = checked(::accept(listener, nullptr, nullptr), "accept");
    // NOLINTNEXTLINE(bugprone-infinite-loop): the condition declares `size` anew in each iteration
    for (Request request; const std::size_t size = receive(client, request);) {
      for (const pollfd& follower : followers) {
        checked(::send(follower.fd, request.data(), size, MSG_NOSIGNAL), "send");
      }
      sent_bytes += size;
      log.append(request, size);
      while (std::ranges::max(synced_bytes) < sent_bytes) {
        checked(::poll(followers.data(), followers.size(), -1), "poll");
        for (std::size_t i = 0; i < followers.size(); ++i) {
          synced_bytes[i] += followers[i].revents != 0 ? receive(followers[i].fd, request) : 0;
        }
      }
      checked(::send(client, kResponse, sizeof kResponse, MSG_NOSIGNAL), "send");
    }
    ::close(client);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view kind = argc == 4 ? argv[2] : "";
  if (kind != "ping" && kind != "write") {
    std::fputs("usage: bare_server PORT ping PAUSE_MS | bare_server PORT write DIRECTORY\n", stderr);
    return 2;
  }
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);

  const int listener = listen_on(static_cast<std::uint16_t>(std::strtoul(argv[1], nullptr, 10)));
  if (kind == "write") {
    serve_writes(listener, argv[3]);
  }
  serve_pings(listener, std::chrono::milliseconds(std::strtoul(argv[3], nullptr, 10)));
}
