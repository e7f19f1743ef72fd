#include "env/posix/tcp_transport.h"

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "env/posix/port_owner.h"
#include "env/posix/tcp_stream.h"
#include "env/posix/unix_socket.h"
#include "env/timer.h"

namespace quorate::posix {
namespace {

constexpr int kAcceptsPerIteration = 64;
constexpr Duration kRetryAccept = std::chrono::milliseconds(100);

void set_option(int descriptor, int level, int option, int value) {
  ::setsockopt(descriptor, level, option, &value, sizeof value);  // best effort
}

/// Opens a listening socket on `address`. On failure the descriptor is not open, and errno is set. Accepted sockets
/// inherit the listener's options.
Descriptor open_listener(const SocketAddress& address) {
  const auto no_fork = delay_forks();
  Descriptor descriptor(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!descriptor.is_open()) {
    return descriptor;
  }
  if (address.family() == AF_INET6) {
    set_option(descriptor.get(), IPPROTO_IPV6, IPV6_V6ONLY, 0);
  }
  set_option(descriptor.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  set_option(descriptor.get(), SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(descriptor.get(), IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(descriptor.get(), IPPROTO_TCP, TCP_KEEPIDLE, 60);
  set_option(descriptor.get(), IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set_option(descriptor.get(), IPPROTO_TCP, TCP_KEEPCNT, 3);
  if (::bind(descriptor.get(), address.get(), address.size) != 0 || ::listen(descriptor.get(), SOMAXCONN) != 0) {
    const int failure = errno;
    descriptor = Descriptor();
    errno = failure;
  }
  return descriptor;
}

/// As in Go and Java, 0.0.0.0 also means the IPv6 addresses of this machine, if it has any.
Descriptor open_listener_for(const SocketAddress& address) {
  if (address.family() == AF_INET && address.is_wildcard()) {
    const Result<std::vector<SocketAddress>> every = look_up({"::", address.port()}, Lookup::numeric_only);
    Descriptor both = every ? open_listener(every->front()) : Descriptor();
    if (both.is_open()) {
      return both;
    }
  }
  return open_listener(address);
}

Error listen_error(std::string_view text, const SocketAddress& address, int failure) {
  const std::string prefix = "cannot listen on " + std::string(text) + ": ";
  if (failure == EADDRNOTAVAIL) {
    return {ErrorCode::invalid, prefix + "this machine has no such address; `ip address` lists its addresses"};
  }
  if (failure == EACCES) {
    return {ErrorCode::invalid, prefix + "ports below 1024 require root privileges; choose another port"};
  }
  if (failure != EADDRINUSE) {
    return {ErrorCode::io, prefix + std::strerror(failure)};
  }
  const std::string owner = owner_of_port(address);
  return {ErrorCode::busy, prefix + "port " + std::to_string(address.port()) + " is in use" +
                               (owner.empty() ? std::string() : " by " + owner)};
}

}  // namespace

class TcpTransport::Listener final : private Source {
 public:
  /// `path` is the path of a unix socket. Its file is removed with the listener.
  Listener(EventLoop& loop, std::shared_ptr<ReceiveBlocks> blocks, Descriptor descriptor, std::string path,
           env::AcceptEvents& events, int accept_below)
      : loop_(loop),
        blocks_(std::move(blocks)),
        events_(events),
        accept_below_(accept_below),
        descriptor_(std::move(descriptor)),
        path_(std::move(path)),
        id_(loop.attach(*this)) {
    reserve();
  }
  ~Listener() override {
    loop_.detach(id_);
    if (!path_.empty()) {
      ::unlink(path_.c_str());
    }
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  [[nodiscard]] Status start() { return loop_.watch(id_, descriptor_.get()); }

 private:
  void on_ready(Readiness /*readiness*/) override {
    for (int i = 0; i < kAcceptsPerIteration; ++i) {
      SocketAddress remote;
      remote.size = sizeof remote.storage;
      const int accepted = accept_one(remote);
      if (accepted >= accept_below_) {
        close_owned_descriptor(accepted);
      } else if (accepted >= 0) {
        std::string name = remote.family() == AF_UNIX ? unix_remote_of_connection(accepted) : remote.text();
        TcpStream::pass_on(std::make_unique<TcpStream>(loop_, blocks_, accepted, std::move(name)), events_);
      } else if (errno == EMFILE || errno == ENFILE) {
        if (!shed_one()) {
          retry_.arm(loop_.now() + kRetryAccept);
          return;
        }
      } else if (errno == EAGAIN) {
        return;
      }  // any other error affects only one connection, so keep accepting
    }
    loop_.request_ready(id_);
  }

  int accept_one(SocketAddress& remote) {
    const auto no_fork = delay_forks();
    return own_descriptor(::accept4(descriptor_.get(), remote.get(), &remote.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  }

  /// Called when no descriptor is left. Closes the reserved descriptor, then accepts and closes a connection, so that
  /// the client gets an error at once.
  bool shed_one() {
    if (!reserve_.is_open()) {
      return false;
    }
    reserve_ = Descriptor();
    const int accepted = ::accept4(descriptor_.get(), nullptr, nullptr, SOCK_CLOEXEC);
    if (accepted >= 0) {
      ::close(accepted);
    }
    reserve();
    return accepted >= 0;
  }
  void retry(std::uint64_t /*token*/) { on_ready({}); }
  void reserve() { reserve_ = Descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

  EventLoop& loop_;
  const std::shared_ptr<ReceiveBlocks> blocks_;
  env::AcceptEvents& events_;
  const int accept_below_;
  const Descriptor descriptor_;
  const std::string path_;
  const SourceId id_;
  Descriptor reserve_;
  env::Timer retry_{loop_, Callback<>::to<&Listener::retry>(this)};
};

TcpTransport::TcpTransport(EventLoop& loop, Duration connect_limit)
    : loop_(loop),
      connect_limit_(connect_limit),
      blocks_(std::make_shared<ReceiveBlocks>()),
      resolver_(loop.shared_task_runner()) {}
TcpTransport::~TcpTransport() = default;

std::unique_ptr<env::Stream> TcpTransport::connect(std::string_view address, env::StreamEvents& events) {
  auto stream = std::make_unique<TcpStream>(loop_, blocks_, events, std::string(address), connect_limit_);
  const Result<env::Address> host = env::Address::parse(address);
  if (!host) {
    stream->give_up(env::CloseReason::unreachable, std::string(address) + ": " + host.error().text);
    return stream;
  }
  if (Result<std::vector<SocketAddress>> numeric = look_up(*host, Lookup::numeric_only)) {
    stream->connect_to(std::move(*numeric));
    return stream;
  }
  stream->await_addresses(resolver_.last_result(*host));
  resolver_.look_up(*host, [&loop = loop_, id = stream->id()](Result<std::vector<SocketAddress>> found) {
    if (TcpStream* const waiting = TcpStream::find(loop, id); waiting != nullptr) {
      waiting->on_resolved(std::move(found));
    }
  });
  return stream;
}

std::unique_ptr<env::Stream> TcpTransport::connect_at(std::string_view ip, std::string_view address,
                                                      env::StreamEvents& events) {
  if (const Result<env::Address> named = env::Address::parse(address); named && !env::is_ip(named->host)) {
    if (const env::Address resolved{std::string(ip), named->port}; look_up(resolved, Lookup::numeric_only)) {
      return connect(resolved.text(), events);
    }
  }
  return connect(address, events);
}

Status TcpTransport::listen(std::string_view address, env::AcceptEvents& events) {
  if (address.starts_with(kUnixPrefix)) {
    std::string path(address.substr(kUnixPrefix.size()));
    Result<Descriptor> socket = listen_on_unix_socket(path);
    return socket ? accept_from(std::move(*socket), std::move(path), events) : std::unexpected(socket.error());
  }
  const Result<env::Address> host = env::Address::parse(address);
  const Result<std::vector<SocketAddress>> found = host ? look_up(*host, Lookup::full) : std::unexpected(host.error());
  if (!found) {
    return std::unexpected(found.error().with_context("cannot listen on " + std::string(address)));
  }
  auto chosen = found->begin();
  Descriptor descriptor = open_listener_for(*chosen);
  // A name may have an IPv4 address although this machine has only its IPv6 address.
  while (!descriptor.is_open() && errno == EADDRNOTAVAIL && chosen + 1 != found->end()) {
    descriptor = open_listener_for(*++chosen);
  }
  if (!descriptor.is_open()) {
    return std::unexpected<Error>(listen_error(address, *chosen, errno));
  }
  SocketAddress bound;
  bound.size = sizeof bound.storage;
  ::getsockname(descriptor.get(), bound.get(), &bound.size);
  last_port_ = bound.port();
  return accept_from(std::move(descriptor), {}, events);
}

Status TcpTransport::accept_from(Descriptor descriptor, std::string path, env::AcceptEvents& events) {
  auto listener =
      std::make_unique<Listener>(loop_, blocks_, std::move(descriptor), std::move(path), events, accept_below_);
  QUORATE_TRY(listener->start());
  listeners_.push_back(std::move(listener));
  return {};
}

}  // namespace quorate::posix
