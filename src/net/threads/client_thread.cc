#include "net/threads/client_thread.h"

#include <tuple>
#include <utility>

#include "env/posix/tcp_stream.h"
#include "net/threads/thread_side.h"
#include "net/tls/transport.h"

namespace quorate::threads {
namespace {

/// Events that are not urgent wait at most this long for others, so that they rarely wake the loop.
constexpr Duration kMaxDelay = std::chrono::milliseconds(10);
// The loop is behind if the events that it has not taken are this large, or this old.
constexpr std::size_t kMaxQueuedBytes = 4U << 20;
constexpr Duration kMaxQueueTime = std::chrono::milliseconds(100);
constexpr Duration kMaxCatchUpTime = std::chrono::milliseconds(50);

}  // namespace

/// The state of the thread. It stands in for the network below TLS, because the loop does the accepting.
class ClientThread::Sockets final : private env::Transport {
 public:
  explicit Sockets(ClientThread& owner)
      : loop_(*owner.own_loop_),
        tls_(make_tls(owner.port_)),
        side(owner.port_.grpc, loop_, loop_, Callback<>::to<&ClientThread::post_events>(&owner)) {
    acceptors_.push_back(&side);
    if (tls_ != nullptr) {
      tls_->share_limits(owner.port_.thread_count);
      std::ignore = tls_->listen(env::kTlsPrefix, side);
      std::ignore = tls_->listen_for_both({}, side);
    }
  }

  void adopt(int descriptor, const std::string& remote, Security security) {
    posix::TcpStream::pass_on(std::make_unique<posix::TcpStream>(loop_, blocks_, descriptor, remote),
                              *acceptors_.at(std::to_underlying(security)));
  }
  void stop_accepting() {
    if (tls_ != nullptr) {
      tls_->stop_accepting();
    }
  }

 private:
  std::unique_ptr<tls::TlsTransport> make_tls(const Port& port) {
    const auto rejected = [this, &port](std::string_view remote, std::string_view reason) {
      side.post([&port, from = std::string(remote), why = std::string(reason)] { port.reports.rejected(from, why); });
    };
    const auto bad_files = [this, &port](std::string_view reason) {
      side.post([&port, why = std::string(reason)] { port.reports.bad_files(why); });
    };
    const auto expired = [this, &port](std::string_view file) {
      side.post([&port, path = std::string(file)] { port.reports.expired(path); });
    };
    const auto disallowed = [this, &port](std::string_view remote, std::string_view reason) {
      side.post([&port, from = std::string(remote), why = std::string(reason)] { port.reports.disallowed(from, why); });
    };
    return port.credentials == nullptr
               ? nullptr
               : std::make_unique<tls::TlsTransport>(loop_, static_cast<env::Transport&>(*this), port.credentials,
                                                     tls::Reports{rejected, bad_files, expired, disallowed});
  }

  std::unique_ptr<env::Stream> connect(std::string_view /*address*/, env::StreamEvents& /*events*/) override {
    return nullptr;
  }
  Status listen(std::string_view /*address*/, env::AcceptEvents& events) override {
    acceptors_.push_back(&events);
    return {};
  }

  posix::EventLoop& loop_;
  const std::shared_ptr<posix::ReceiveBlocks> blocks_ = std::make_shared<posix::ReceiveBlocks>();
  std::vector<env::AcceptEvents*> acceptors_;     ///< by Security
  const std::unique_ptr<tls::TlsTransport> tls_;  ///< outlives the connections

 public:
  ThreadSide side;
};

Result<std::unique_ptr<ClientThread>> ClientThread::start(posix::EventLoop& loop, Port port) {
  Result<std::unique_ptr<posix::EventLoop>> own_loop = posix::EventLoop::make();
  QUORATE_TRY(own_loop);
  return std::unique_ptr<ClientThread>(new ClientThread(loop, std::move(*own_loop), std::move(port)));
}

ClientThread::ClientThread(posix::EventLoop& loop, std::unique_ptr<posix::EventLoop> own_loop, Port port)
    : loop_(loop),
      source_(loop.attach(*this)),
      port_(std::move(port)),
      loop_side_(port_.listener, port_.grpc, Callback<>::to<&ClientThread::on_commands>(this)),
      own_loop_(std::move(own_loop)) {
  loop_.watch_stalls(source_);
  thread_.add([this] { run(); });
}

ClientThread::~ClientThread() {
  on_iteration_end();
  loop_.detach(source_);
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  on_change_.notify_all();
  own_loop_->post([this] { runs_ = false; });
  thread_.drain();
}

// ---- on the node's loop

void ClientThread::adopt(int descriptor, std::string remote, Security security) {
  own_loop_->post(
      [this, descriptor, from = std::move(remote), security] { sockets_->adopt(descriptor, from, security); });
}

void ClientThread::stop_accepting() {
  loop_side_.stop_accepting();
  own_loop_->post([this] { sockets_->stop_accepting(); });
}

void ClientThread::on_iteration_end() {
  own_loop_->post(
      [this, commands = std::make_shared<Commands>(loop_side_.take_commands())] { sockets_->side.execute(*commands); });
}

void ClientThread::on_stall() {
  own_loop_->post([this, stall = ++stalls_] { seen_stall_ = stall; });
  handle_events();  // unblocks the thread
  {
    std::unique_lock lock(mutex_);
    on_change_.wait_for(lock, kMaxCatchUpTime, [this] { return caught_up_stall_ == stalls_; });
  }
  handle_events();
}

void ClientThread::handle_events() {
  std::vector<Events> batches;
  {
    const std::lock_guard lock(mutex_);
    batches.swap(queue_);
    queued_weight_ = 0;
  }
  on_change_.notify_all();
  for (Events& events : batches) {
    loop_side_.handle(events);
  }
}

// ---- on the thread

void ClientThread::run() {
  sockets_ = std::make_unique<Sockets>(*this);
  ThreadSide& side = sockets_->side;
  Instant seen_taken;  // the loop has taken what was posted up to this time
  while (runs_) {
    Duration max_wait = Duration::max();
    if (side.has_events()) {
      max_wait = kMaxDelay;
    } else if (seen_taken < posted_at_) {
      max_wait = kMaxQueueTime;
    }
    own_loop_->run_once(max_wait);
    if (const std::uint64_t stall = std::exchange(seen_stall_, 0); stall != 0) {
      own_loop_->run_once(Duration());  // the last iteration may have polled the sockets before the stall
      post_events(0);
      const std::lock_guard lock(mutex_);
      caught_up_stall_ = stall;
      on_change_.notify_all();
    }
    side.add_reports();
    const Duration quiet = own_loop_->now() - posted_at_;
    if (side.is_urgent() || (side.has_events() && quiet >= kMaxDelay)) {
      post_events(0);
    } else if (seen_taken < posted_at_ && quiet >= kMaxQueueTime) {
      std::unique_lock lock(mutex_);
      on_change_.wait(lock, [this] { return queue_.empty() || is_stopping_; });
      seen_taken = posted_at_;
    }
  }
  sockets_.reset();
}

void ClientThread::post_events(std::uint64_t) {
  Events events = sockets_->side.take_events();
  posted_at_ = own_loop_->now();
  std::unique_lock lock(mutex_);
  queued_weight_ += events.weight;
  queue_.push_back(std::move(events));
  if (queue_.size() == 1) {
    queued_since_ = posted_at_;
    lock.unlock();
    loop_.post([&loop = loop_, source = source_] {
      if (posix::Source* const alive = loop.find(source)) {
        static_cast<ClientThread*>(alive)->handle_events();
      }
    });
    lock.lock();
  }
  if (queued_weight_ > kMaxQueuedBytes || posted_at_ - queued_since_ > kMaxQueueTime) {
    on_change_.wait(lock, [this] { return queue_.empty() || is_stopping_; });
  }
}

}  // namespace quorate::threads
