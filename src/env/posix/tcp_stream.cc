#include "env/posix/tcp_stream.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/posix/descriptor.h"

namespace quorate::posix {
namespace {

constexpr std::size_t kChunksPerWrite = 256;

/// The length of one of a socket's queues in the kernel; 0 if it has no such queue.
std::uint64_t queued_bytes(int descriptor, unsigned int queue) {
  int bytes = 0;
  return ::ioctl(descriptor, queue, &bytes) == 0 ? static_cast<std::uint64_t>(std::max(bytes, 0)) : 0;
}

/// Linux closes the receive window only if more than half of the buffer is used. True if the kernel does not tell.
bool may_have_closed_window(int descriptor) {
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  return ::getsockopt(descriptor, SOL_SOCKET, SO_MEMINFO, memory.data(), &size) != 0 ||
         memory[SK_MEMINFO_RMEM_ALLOC] >= memory[SK_MEMINFO_RCVBUF] / 2;
}

/// Shorter writes are no burst. This is about TCP's initial window.
constexpr std::size_t kMinBurstBytes = 16U << 10;

/// Makes the kernel spread a socket's packets over the round trip, if the path is long. A sender that pauses, as a link
/// with its own window does, otherwise sends its whole congestion window at once. That overflows the queue at the
/// bottleneck, and each overflow costs a third of the rate for many seconds. On a short path pacing only adds timers.
void pace_if_path_is_long(int descriptor) {
  constexpr std::uint32_t kLongRoundTripUs = 10'000;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && info.tcpi_rtt >= kLongRoundTripUs) {
    const std::uint64_t no_real_limit = UINT64_MAX - 1;  // any limit but the default enables pacing
    (void)::setsockopt(descriptor, SOL_SOCKET, SO_MAX_PACING_RATE, &no_real_limit, sizeof no_real_limit);
  }
}

constexpr std::size_t kKeptChunks = 64;  // the maximum capacity that the output queue keeps when it is empty

env::CloseReason reason_of(int system_error) {
  switch (system_error) {
    case ECONNRESET:
    case ECONNABORTED:
    case EPIPE: return env::CloseReason::reset;
    case ECONNREFUSED: return env::CloseReason::refused;
    default: return env::CloseReason::unreachable;
  }
}

int open_socket(const SocketAddress& address) {
  const auto no_fork = delay_forks();
  return own_descriptor(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

}  // namespace

TcpStream::TcpStream(EventLoop& loop, std::shared_ptr<ReceiveBlocks> blocks, env::StreamEvents& events,
                     std::string name, Duration connect_limit)
    : loop_(loop),
      blocks_(std::move(blocks)),
      events_(&events),
      id_(loop.attach(*this)),
      connect_limit_(connect_limit),
      name_(std::move(name)) {}

TcpStream::TcpStream(EventLoop& loop, std::shared_ptr<ReceiveBlocks> blocks, int descriptor, std::string name)
    : loop_(loop),
      blocks_(std::move(blocks)),
      id_(loop.attach(*this)),
      descriptor_(descriptor),
      state_(State::open),
      name_(std::move(name)) {}

TcpStream::~TcpStream() {
  keepalive_.reset();
  if (state_ == State::open && !blocked_ && write_error_ == 0) {
    write_some();
  }
  loop_.detach(id_);
  close_descriptor();
}

TcpStream* TcpStream::find(const EventLoop& loop, SourceId id) {
  return static_cast<TcpStream*>(loop.find(id));  // `id` must come from TcpStream::id()
}

void TcpStream::start(env::StreamEvents& events) {
  events_ = &events;
  if (const Status watched = loop_.watch(id_, descriptor_); !watched) {
    give_up(env::CloseReason::unreachable, watched.error().text);
  }
}

void TcpStream::pass_on(std::unique_ptr<TcpStream> stream, env::AcceptEvents& events) {
  const EventLoop& loop = stream->loop_;
  const SourceId id = stream->id_;
  const std::string remote = stream->name_;
  env::StreamEvents& stream_events = events.on_accepted(std::move(stream), remote);
  if (TcpStream* const kept = find(loop, id)) {
    kept->start(stream_events);
  }
}

std::string TcpStream::local_ip() const {
  SocketAddress local;
  local.size = sizeof local.storage;
  if (::getsockname(descriptor_, local.get(), &local.size) != 0 || local.family() == AF_UNIX) {
    return {};
  }
  return std::string(env::host_of(local.text()));
}

int TcpStream::release_descriptor() {
  state_ = State::closed;
  return std::exchange(descriptor_, -1);
}

void TcpStream::give_up(env::CloseReason reason, std::string detail) {
  limit_timer_.cancel();
  state_ = State::closing;
  pending_reason_ = reason;
  detail_ = std::move(detail);
  loop_.request_ready(id_);
}

// Connecting.

/// Sets the timeout for the current name lookup or connection attempt. Zero means no limit.
void TcpStream::arm_limit(Duration limit) {
  limit_timer_.cancel();
  if (limit != Duration()) {
    limit_timer_.arm(loop_.now() + limit);
  }
}

void TcpStream::on_limit(std::uint64_t /*token*/) {
  if (state_ == State::connecting) {
    detail_ = "timed out";
    try_next_address();
  } else if (addresses_.empty()) {
    give_up(env::CloseReason::unreachable,
            "'" + std::string(env::host_of(name_)) + "' does not resolve (lookup timed out)");
  } else {
    on_resolved(std::exchange(addresses_, {}));
  }
}

void TcpStream::await_addresses(std::vector<SocketAddress> earlier) {
  state_ = State::resolving;
  addresses_ = std::move(earlier);
  arm_limit(addresses_.empty() ? kLookUpLimit : kLookUpTimeout);
}

void TcpStream::on_resolved(Result<std::vector<SocketAddress>> found) {
  if (state_ != State::resolving) {
    return;
  }
  state_ = State::connecting;
  if (found) {
    connect_to(std::move(*found));
  } else {
    give_up(env::CloseReason::unreachable, found.error().text);
  }
}

void TcpStream::connect_to(std::vector<SocketAddress> addresses) {
  QUORATE_ASSERT(state_ == State::connecting && descriptor_ < 0 && !addresses.empty(), "connects once");
  std::reverse(addresses.begin(), addresses.end());
  addresses_ = std::move(addresses);
  try_next_address();
}

void TcpStream::try_next_address() {
  env::CloseReason reason = env::CloseReason::unreachable;
  while (!addresses_.empty()) {
    const SocketAddress address = addresses_.back();
    addresses_.pop_back();
    close_descriptor();
    descriptor_ = open_socket(address);
    const int on = 1;
    const bool has_socket =
        descriptor_ >= 0 && ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0;
    if (has_socket && (::connect(descriptor_, address.get(), address.size) == 0 || errno == EINPROGRESS)) {
      arm_limit(connect_limit_);
      // Watch the socket only now, because epoll reports a hang-up for a socket that never tried to connect.
      if (const Status watched = loop_.watch(id_, descriptor_); !watched) {
        give_up(env::CloseReason::unreachable, watched.error().text);
      }
      return;
    }
    reason = reason_of(errno);
    detail_ = name_ + ": " + std::strerror(errno);
  }
  give_up(reason, std::move(detail_));
}

void TcpStream::finish_connecting() {
  int failure = 0;
  socklen_t size = sizeof failure;
  ::getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &failure, &size);
  if (failure == 0) {
    limit_timer_.cancel();
    state_ = State::open;
    addresses_ = {};
    if (unsent_bytes_ > 0 && !flush_requested_) {
      flush_requested_ = true;
      loop_.request_flush(id_);
    }
    events_->on_opened();
    return;
  }
  detail_ = name_ + ": " + std::strerror(failure);
  if (addresses_.empty()) {
    close(reason_of(failure), std::move(detail_));
  } else {
    try_next_address();
  }
}

// Receiving.

void TcpStream::on_ready(Readiness readiness) {
  const SourceId id = id_;
  EventLoop& loop = loop_;
  if (state_ == State::closing) {
    close(pending_reason_, std::move(detail_));
    return;
  }
  if (state_ == State::resolving) {
    return;
  }
  if (state_ == State::connecting) {
    if (!readiness.writable && !readiness.hung_up) {
      return;
    }
    finish_connecting();
    if (loop.find(id) != this || state_ != State::open) {
      return;
    }
  }
  hung_up_ |= readiness.hung_up;
  // Flush if the stream was blocked, or if send_now() left unsent bytes.
  const bool needs_flush = blocked_ || (unsent_bytes_ > 0 && !flush_requested_);
  if (readiness.writable && needs_flush) {
    blocked_ = false;
    flush();
    if (loop.find(id) != this || state_ != State::open) {
      return;
    }
  }
  if ((readiness.readable || hung_up_) && !paused_) {
    receive();
  } else if (paused_ && write_error_ != 0) {
    fail_with(write_error_);
  }
}

void TcpStream::set_reading(bool reads) {
  if (paused_ && reads) {
    loop_.request_ready(id_);  // readiness events were ignored during the pause
  }
  paused_ = !reads;
}

env::SocketActivity TcpStream::activity() const {
  const std::uint64_t unread = queued_bytes(descriptor_, SIOCINQ);
  const std::uint64_t untransmitted = queued_bytes(descriptor_, SIOCOUTQNSD);
  const std::uint64_t written = written_bytes_.load(std::memory_order_relaxed);
  return {.arrived_bytes = received_bytes_ + unread,
          .taken_bytes = written - std::min(written, untransmitted),
          .has_unread = unread > 0,
          .is_window_closed = unread > 0 && may_have_closed_window(descriptor_),
          .has_backlog = untransmitted > 0 || blocked_};
}

void TcpStream::receive() {
  const SourceId id = id_;
  EventLoop& loop = loop_;
  std::size_t taken = 0;
  while (true) {
    const std::span<char> space = blocks_->space();
    const ssize_t got = ::recv(descriptor_, space.data(), space.size(), 0);
    if (got > 0) {
      const auto size = static_cast<std::size_t>(got);
      received_bytes_ += size;
      events_->on_bytes(blocks_->take(size));
      if (loop.find(id) != this || state_ != State::open) {
        return;
      }
      taken += size;
      if (paused_ || (size < space.size() && !hung_up_)) {
        return;  // the stream is paused, or the socket is empty and the next byte causes a new event
      }
      if (taken >= kReceiveBudget) {
        loop.request_ready(id);
        return;
      }
    } else if (got < 0 && errno == EINTR) {
      continue;
    } else if (write_error_ != 0) {
      fail_with(write_error_);  // all received bytes were delivered, so report the write error now
      return;
    } else if (got == 0) {
      if (unsent_bytes_ > 0 && !blocked_) {
        (void)write_some();  // the peer may have half-closed, and still be waiting for the response
      }
      close(env::CloseReason::remote, name_ + ": closed by the other side");
      return;
    } else if (errno == EAGAIN) {
      return;
    } else {
      fail_with(errno);
      return;
    }
  }
}

// Sending.

void TcpStream::limit_kernel_queue(std::size_t bytes) {
  const int limit = static_cast<int>(bytes);
  // This fails for a Unix socket, whose queue is short anyway.
  (void)::setsockopt(descriptor_, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &limit, sizeof limit);
}

void TcpStream::send(std::span<const Buffer> chunks) {
  if (state_ == State::closing || state_ == State::closed || write_error_ != 0) {
    return;
  }
  const std::lock_guard lock(output_mutex_);
  std::size_t size = 0;
  for (const Buffer& chunk : chunks) {
    if (!chunk.empty()) {
      out_.push_back(chunk);
      size += chunk.size();
    }
  }
  unsent_bytes_ += size;
  const bool can_write = state_ == State::open && !blocked_;
  if (can_write && !flush_requested_ && unsent_bytes_ > 0) {
    flush_requested_ = true;
    loop_.request_flush(id_);
  }
}

/// Writes `chunk` to the socket at once. Bytes that do not fit stay queued for the loop's next write. Errors are
/// ignored here, because that write detects them again.
void TcpStream::send_now(const Buffer& chunk) {
  const std::lock_guard lock(output_mutex_);
  if (!has_output_ended_ && !chunk.empty()) {
    out_.push_back(chunk);
    unsent_bytes_ += chunk.size();
    write_queue();
  }
}

void TcpStream::on_iteration_end() {
  flush_requested_ = false;
  if (state_ == State::open && !blocked_) {
    flush();
  }
}

void TcpStream::flush() {
  if (!write_some()) {
    write_error_ = errno;
    // First read the data that the peer sent before it closed; receive() then reports the end.
    end_output();
    hung_up_ = true;
    loop_.request_ready(id_);
    return;
  }
  if (unsent_bytes_ == 0) {
    events_->on_drained();
  }
}

bool TcpStream::write_some() {
  const std::lock_guard lock(output_mutex_);
  const int error = write_queue();
  blocked_ = blocked_ || error == EAGAIN;
  errno = error;
  return error == 0 || error == EAGAIN;
}

int TcpStream::write_queue() {
  if (unsent_bytes_ >= kMinBurstBytes) {
    pace_if_path_is_long(descriptor_);
  }
  while (unsent_bytes_ > 0) {
    std::array<iovec, kChunksPerWrite> parts;
    std::size_t count = 0;
    std::size_t offered = 0;
    for (std::size_t i = first_out_; i < out_.size() && count < parts.size(); ++i) {
      const std::size_t skipped = i == first_out_ ? sent_of_first_ : 0;
      // sendmsg() only reads the bytes, but its interface has no const.
      parts[count++] = {const_cast<char*>(out_[i].data()) + skipped, out_[i].size() - skipped};  // NOLINT
      offered += out_[i].size() - skipped;
    }
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = count;
    const ssize_t sent = ::sendmsg(descriptor_, &message, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) {
      continue;
    }
    if (sent < 0) {
      return errno;
    }
    consume(static_cast<std::size_t>(sent));
    if (static_cast<std::size_t>(sent) < offered) {
      return EAGAIN;
    }
  }
  return 0;
}

void TcpStream::end_output() {
  const std::lock_guard lock(output_mutex_);
  has_output_ended_ = true;
  out_ = {};
  first_out_ = sent_of_first_ = unsent_bytes_ = 0;
}

void TcpStream::consume(std::size_t size) {
  unsent_bytes_ -= size;
  written_bytes_.store(written_bytes_.load(std::memory_order_relaxed) + size, std::memory_order_relaxed);
  if (unsent_bytes_ == 0) {
    out_.clear();
    first_out_ = sent_of_first_ = 0;
    if (out_.capacity() > kKeptChunks) {
      out_.shrink_to_fit();
    }
    return;
  }
  sent_of_first_ += size;
  while (sent_of_first_ >= out_[first_out_].size()) {
    sent_of_first_ -= out_[first_out_].size();
    out_[first_out_++] = {};  // releases the sent chunk's memory block
  }
  if (first_out_ > kKeptChunks && first_out_ > out_.size() / 2) {
    out_.erase(out_.begin(), out_.begin() + static_cast<std::ptrdiff_t>(first_out_));
    first_out_ = 0;
  }
}

// Closing.

void TcpStream::fail_with(int system_error) {
  close(reason_of(system_error), name_ + ": " + std::strerror(system_error));
}

void TcpStream::close(env::CloseReason reason, std::string detail) {
  limit_timer_.cancel();
  state_ = State::closed;
  end_output();
  close_descriptor();
  events_->on_closed(reason, detail);  // may destroy this
}

void TcpStream::close_descriptor() {
  // This also removes it from epoll, because the descriptor was never duplicated.
  close_owned_descriptor(std::exchange(descriptor_, -1));
}

}  // namespace quorate::posix
