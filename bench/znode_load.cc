// A load generator for ZooKeeper and --zookeeper-listen. It uses little CPU, so a benchmark measures the servers and
// not the client.
//
//   znode_load KIND OPERATIONS CONNECTIONS IN_FLIGHT BYTES PORT[,PORT]... [tls]
//
// KIND: `set` and `get` use one node for each connection, `create` creates OPERATIONS nodes, 10,000 per parent,
// and `ping` opens sessions of 30 s and pings on each every 10 s, OPERATIONS times altogether. Each connection has
// IN_FLIGHT outstanding requests. Connections are spread over the ports, which are on localhost. With `ping` it
// prints `ready`, and waits for a line of input before it begins. At the end it prints the rate, and latencies in
// microseconds. With `ping` it then waits for the end of its input.
//
// One thread, raw frames of ZooKeeper's protocol, and one write for all requests that are due on a connection.

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::int32_t kCreate = 1;
constexpr std::int32_t kGetData = 4;
constexpr std::int32_t kSetData = 5;
constexpr std::int32_t kPing = 11;
constexpr std::int32_t kPingXid = -2;
constexpr std::int32_t kNodeExists = -110;
constexpr std::int32_t kSessionTimeoutMs = 30'000;
constexpr std::chrono::seconds kPingInterval{10};
constexpr std::size_t kSessionsAtOnce = 100;
constexpr std::uint64_t kChildrenOfOneNode = 10'000;

[[noreturn]] void fail(const std::string& reason) {
  std::fprintf(stderr, "znode_load: %s\n", reason.c_str());
  std::exit(1);
}

/// Writes a frame: its length, then fields in ZooKeeper's encoding.
class Frame {
 public:
  Frame() {
    bytes_.reserve(256);  // enough for most frames
    int32(0);
  }
  Frame& int32(std::int32_t value) {
    const std::uint32_t wire = htonl(static_cast<std::uint32_t>(value));
    bytes_.append(reinterpret_cast<const char*>(&wire), sizeof(wire));
    return *this;
  }
  Frame& int64(std::int64_t value) {
    return int32(static_cast<std::int32_t>(value >> 32)).int32(static_cast<std::int32_t>(value));
  }
  Frame& text(std::string_view value) {
    int32(static_cast<std::int32_t>(value.size()));
    bytes_ += value;
    return *this;
  }
  Frame& boolean(bool value) {
    bytes_ += value ? '\1' : '\0';
    return *this;
  }
  [[nodiscard]] std::string take() {
    const std::uint32_t wire = htonl(static_cast<std::uint32_t>(bytes_.size() - sizeof(wire)));
    std::memcpy(bytes_.data(), &wire, sizeof(wire));
    return std::move(bytes_);
  }

 private:
  std::string bytes_;
};

std::int32_t read_int32(const char* at) {
  std::uint32_t wire = 0;
  std::memcpy(&wire, at, sizeof(wire));
  return static_cast<std::int32_t>(ntohl(wire));
}

std::string connect_frame() {
  return Frame().int32(0).int64(0).int32(kSessionTimeoutMs).int64(0).text(std::string(16, '\0')).boolean(false).take();
}

std::string create_frame(std::int32_t xid, std::string_view path, std::string_view data) {
  return Frame()
      .int32(xid)
      .int32(kCreate)
      .text(path)
      .text(data)
      .int32(1)
      .int32(31)
      .text("world")
      .text("anyone")
      .int32(0)
      .take();
}

struct Connection {
  int socket = -1;
  SSL* tls = nullptr;    ///< null: none
  std::string request;   ///< template for `set` and `get`; only the xid varies
  std::string received;  ///< an incomplete frame
  std::int32_t xid = 0;
  std::deque<Clock::time_point> sent;  ///< send times of the requests in flight, in order
  Clock::time_point used;              ///< when its session was opened, or kept alive
};

struct Options {
  std::string_view kind;
  std::uint64_t operations = 0;
  std::size_t connections = 0;
  std::size_t in_flight = 0;
  std::string value;
  std::vector<std::uint16_t> ports;
  SSL_CTX* tls = nullptr;  ///< null: none. The server's certificate is not checked
};

class Load {
 public:
  explicit Load(Options options) : options_(std::move(options)), connections_(options_.connections) {
    latencies_.reserve(options_.operations);
  }

  void run() {
    open_sessions();
    prepare();
    if (options_.kind == "ping") {
      std::puts("ready");
      std::fflush(stdout);
      // Another process may still be opening its sessions.
      for (pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0}; ::poll(&input, 1, 100) == 0;) {
        keep_alive();
      }
    }
    const Clock::time_point began = Clock::now();
    options_.kind == "ping" ? send_pings() : send_requests();
    report(std::chrono::duration<double>(Clock::now() - began).count());
    if (options_.kind == "ping") {
      std::fflush(stdout);
      while (std::getchar() != EOF) {  // closing the sessions must not count toward the cost of pings
      }
    }
  }

 private:
  /// Opens many sessions concurrently, because each takes a write.
  void open_sessions() {
    for (std::size_t first = 0; first < connections_.size(); first += kSessionsAtOnce) {
      const std::size_t end = std::min(first + kSessionsAtOnce, connections_.size());
      for (std::size_t i = first; i < end; ++i) {
        open(connections_[i], options_.ports[i % options_.ports.size()]);
      }
      for (std::size_t i = first; i < end; ++i) {
        if (read_int32(wait_frame(connections_[i]).data() + 4) <= 0) {
          fail("no session");
        }
        connections_[i].used = Clock::now();
        by_use_.push_back(&connections_[i]);
      }
      keep_alive();
    }
  }

  /// Pings the sessions that have been idle for too long.
  void keep_alive() {
    const std::string ping = Frame().int32(kPingXid).int32(kPing).take();
    const Clock::time_point now = Clock::now();
    std::vector<Connection*> pinged;
    while (now - by_use_.front()->used > kPingInterval) {
      Connection* const connection = by_use_.front();
      by_use_.pop_front();
      by_use_.push_back(connection);
      connection->used = now;
      send(*connection, ping);
      pinged.push_back(connection);
    }
    for (Connection* connection : pinged) {
      static_cast<void>(wait_frame(*connection));
    }
  }

  void open(Connection& connection, std::uint16_t port) const {
    connection.socket = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in place{};
    place.sin_family = AF_INET;
    place.sin_port = htons(port);
    place.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (connection.socket < 0 ||
        ::connect(connection.socket, reinterpret_cast<sockaddr*>(&place), sizeof(place)) != 0) {
      fail("cannot connect to port " + std::to_string(port) + ": " + std::strerror(errno));
    }
    const int one = 1;
    ::setsockopt(connection.socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (options_.tls != nullptr) {
      connection.tls = SSL_new(options_.tls);
      if (SSL_set_fd(connection.tls, connection.socket) != 1 || SSL_connect(connection.tls) != 1) {
        fail("no TLS on port " + std::to_string(port));
      }
    }
    send(connection, connect_frame());
  }

  /// Creates the nodes that the load uses. They may already exist from an earlier run.
  void prepare() {
    create(connections_[0], "/load");
    if (options_.kind == "create") {
      for (std::uint64_t i = 0; i < options_.operations; i += kChildrenOfOneNode) {
        create(connections_[0], parent(i));
      }
    } else if (options_.kind != "ping") {
      for (std::size_t i = 0; i < connections_.size(); ++i) {
        const std::string path = "/load/" + std::to_string(i);
        create(connections_[i], path);
        connections_[i].request = request_for(path);
      }
    }
  }

  static std::string parent(std::uint64_t number) { return "/load/p" + std::to_string(number / kChildrenOfOneNode); }

  void create(Connection& connection, std::string_view path) {
    send(connection, create_frame(++connection.xid, path, options_.value));
    const std::int32_t error = read_int32(wait_frame(connection).data() + 12);
    if (error != 0 && error != kNodeExists) {
      fail("cannot create " + std::string(path) + ": error " + std::to_string(error));
    }
  }

  void append_request(Connection& connection, std::string& frames) {
    const std::int32_t xid = ++connection.xid;
    if (options_.kind == "create") {
      frames += create_frame(xid, parent(started_) + "/" + std::to_string(started_), options_.value);
      return;
    }
    const std::uint32_t wire = htonl(static_cast<std::uint32_t>(xid));
    std::memcpy(connection.request.data() + 4, &wire, sizeof(wire));
    frames += connection.request;
  }

  [[nodiscard]] std::string request_for(std::string_view path) const {
    if (options_.kind == "get") {
      return Frame().int32(0).int32(kGetData).text(path).boolean(false).take();
    }
    return Frame().int32(0).int32(kSetData).text(path).text(options_.value).int32(-1).take();
  }

  /// Sends as many requests as may be in flight.
  void fill(Connection& connection) {
    frames_.clear();
    const Clock::time_point now = Clock::now();
    for (; connection.sent.size() < options_.in_flight && started_ < options_.operations; ++started_) {
      append_request(connection, frames_);
      connection.sent.push_back(now);
    }
    if (!frames_.empty()) {
      send(connection, frames_);
    }
  }

  void send_requests() {
    watch_sockets();
    for (Connection& connection : connections_) {
      fill(connection);
    }
    while (latencies_.size() < options_.operations) {
      for (Connection* connection : wait_sockets(-1)) {
        take_responses(*connection);
        fill(*connection);
      }
    }
  }

  /// One ping for each session and interval, evenly spaced.
  void send_pings() {
    watch_sockets();
    const Clock::time_point began = Clock::now();
    const Clock::duration distance = Clock::duration(kPingInterval) / connections_.size();
    const std::string ping = Frame().int32(kPingXid).int32(kPing).take();
    while (latencies_.size() < options_.operations) {
      const Clock::time_point now = Clock::now();
      for (; started_ < options_.operations && began + distance * started_ <= now; ++started_) {
        Connection& connection = connections_[started_ % connections_.size()];
        connection.sent.push_back(now);
        send(connection, ping);
      }
      for (Connection* connection : wait_sockets(1)) {
        take_responses(*connection);
      }
    }
  }

  void watch_sockets() {
    epoll_ = ::epoll_create1(0);
    for (Connection& connection : connections_) {
      epoll_event event{.events = EPOLLIN, .data = {.ptr = &connection}};
      ::epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.socket, &event);
    }
  }

  [[nodiscard]] std::vector<Connection*> wait_sockets(int timeout_ms) const {
    epoll_event events[256];
    const int count = ::epoll_wait(epoll_, events, 256, timeout_ms);
    std::vector<Connection*> ready;
    for (int i = 0; i < count; ++i) {
      ready.push_back(static_cast<Connection*>(events[i].data.ptr));
    }
    return ready;
  }

  static void send(Connection& connection, std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t written = connection.tls != nullptr
                                  ? SSL_write(connection.tls, bytes.data(), static_cast<int>(bytes.size()))
                                  : ::send(connection.socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (written <= 0) {
        fail(std::string("cannot send: ") + std::strerror(errno));
      }
      bytes.remove_prefix(static_cast<std::size_t>(written));
    }
  }

  static void receive(Connection& connection) {
    char buffer[65536];
    const ssize_t size = connection.tls != nullptr ? SSL_read(connection.tls, buffer, sizeof(buffer))
                                                   : ::recv(connection.socket, buffer, sizeof(buffer), 0);
    if (size <= 0) {
      fail(size == 0 ? "the server closed a connection" : std::string("cannot receive: ") + std::strerror(errno));
    }
    connection.received.append(buffer, static_cast<std::size_t>(size));
  }

  static std::string wait_frame(Connection& connection) {
    std::string& received = connection.received;
    while (received.size() < 4 || received.size() < 4 + static_cast<std::size_t>(read_int32(received.data()))) {
      receive(connection);
    }
    const std::size_t size = static_cast<std::size_t>(read_int32(received.data()));
    std::string frame = received.substr(4, size);
    received.erase(0, 4 + size);
    return frame;
  }

  /// Reads once, and records the latency of each completed request.
  void take_responses(Connection& connection) {
    receive(connection);
    const std::string& received = connection.received;
    const Clock::time_point now = Clock::now();
    std::size_t at = 0;
    while (received.size() >= at + 4) {
      const std::size_t size = static_cast<std::size_t>(read_int32(received.data() + at));
      if (received.size() < at + 4 + size) {
        break;
      }
      const std::int32_t error = read_int32(received.data() + at + 4 + 12);
      if (error != 0) {
        fail("a request failed with error " + std::to_string(error));
      }
      latencies_.push_back(std::chrono::duration<double, std::micro>(now - connection.sent.front()).count());
      connection.sent.pop_front();
      at += 4 + size;
    }
    connection.received.erase(0, at);
  }

  void report(double seconds) {
    std::sort(latencies_.begin(), latencies_.end());
    const auto percentile = [this](double part) {
      return latencies_[static_cast<std::size_t>(part * static_cast<double>(latencies_.size() - 1))];
    };
    std::printf("operations=%zu rate=%.1f p50=%.1f p99=%.1f\n", latencies_.size(),
                static_cast<double>(latencies_.size()) / seconds, percentile(0.5), percentile(0.99));
  }

  const Options options_;
  std::vector<Connection> connections_;
  std::uint64_t started_ = 0;
  std::deque<Connection*> by_use_;  ///< least recently used first
  std::string frames_;              ///< the frames of one socket write
  std::vector<double> latencies_;
  int epoll_ = -1;
};

}  // namespace

int main(int argc, char** argv) {
  const bool has_tls = argc == 8 && std::string_view(argv[7]) == "tls";
  if (argc != 7 && !has_tls) {
    fail("usage: znode_load set|get|create|ping OPERATIONS CONNECTIONS IN_FLIGHT BYTES PORT[,PORT]... [tls]");
  }
  Options options{.kind = argv[1],
                  .operations = std::strtoull(argv[2], nullptr, 10),
                  .connections = std::strtoull(argv[3], nullptr, 10),
                  .in_flight = std::strtoull(argv[4], nullptr, 10),
                  .value = std::string(std::strtoull(argv[5], nullptr, 10), 'v'),
                  .ports = {},
                  .tls = has_tls ? SSL_CTX_new(TLS_client_method()) : nullptr};
  for (char* next = argv[6]; *next != '\0'; next += *next == ',') {
    options.ports.push_back(static_cast<std::uint16_t>(std::strtoul(next, &next, 10)));
  }
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);
  Load(std::move(options)).run();
}
