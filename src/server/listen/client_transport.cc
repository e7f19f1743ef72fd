#include "server/listen/client_transport.h"

#include <algorithm>
#include <string>
#include <utility>

#include "admission/port/connection_limit.h"
#include "admission/port/port_admission.h"
#include "env/posix/process_limits.h"
#include "env/posix/tcp_stream.h"

namespace quorate::server {
namespace {

/// One thread for every two cores after the first two, which the loop, the log and RocksDB need.
std::uint32_t default_thread_count() { return std::clamp(posix::usable_cores() / 2, 1U, 5U) - 1; }

}  // namespace

/// Gives the sockets of one listen address to the threads.
class ClientTransport::Distributor final : public env::AcceptEvents, private env::StreamEvents {
 public:
  Distributor(ClientTransport& owner, Security security) : owner_(owner), security_(security) {}

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view remote) override {
    threads::ClientThread& thread = *owner_.threads_[owner_.next_thread_++ % owner_.threads_.size()];
    thread.adopt(static_cast<posix::TcpStream&>(*stream).release_descriptor(), std::string(remote), security_);
    return *this;
  }

 private:
  // Never called, because the stream is destroyed at once.
  void on_opened() override {}
  void on_bytes(Buffer /*bytes*/) override {}
  void on_drained() override {}
  void on_closed(env::CloseReason /*reason*/, std::string_view /*detail*/) override {}

  ClientTransport& owner_;
  const Security security_;
};

ClientTransport::ClientTransport(posix::EventLoop& loop, std::optional<std::uint32_t> thread_count,
                                 admission::PortAdmission* grpc)
    : loop_(loop),
      thread_count_(thread_count.value_or(default_thread_count())),
      grpc_(grpc == nullptr ? std::nullopt : std::optional(grpc->admitted_port())),
      sockets_(std::make_unique<posix::TcpTransport>(loop)) {
  sockets_->accept_below(admission::descriptor_ceilings(posix::descriptor_limit()).clients);
}

ClientTransport::~ClientTransport() = default;

Status ClientTransport::load_tls(tls::Settings settings, tls::Reports reports) {
  Result<std::unique_ptr<tls::Credentials>> credentials = tls::Credentials::load(std::move(settings));
  QUORATE_TRY(credentials);
  credentials_ = std::move(*credentials);
  reports_ = std::move(reports);
  tls_ = std::make_unique<tls::TlsTransport>(loop_, *sockets_, credentials_, reports_);
  return {};
}

Status ClientTransport::listen(std::string_view address, Security security, threads::Listener& clients) {
  if (thread_count_ == 0) {
    return listen_on_loop(address, security, clients);
  }
  while (threads_.size() < thread_count_) {
    Result<std::unique_ptr<threads::ClientThread>> thread =
        threads::ClientThread::start(loop_, {clients, grpc_, credentials_, thread_count_, reports_});
    QUORATE_TRY(thread);
    threads_.push_back(std::move(*thread));
  }
  return sockets_->listen(address, *distributors_.emplace_back(std::make_unique<Distributor>(*this, security)));
}

Status ClientTransport::listen_on_loop(std::string_view address, Security security, env::AcceptEvents& clients) {
  switch (security) {
    case Security::plaintext: return sockets_->listen(address, clients);
    case Security::tls: return tls_->listen(std::string(env::kTlsPrefix) + std::string(address), clients);
    case Security::both: break;
  }
  return tls_->listen_for_both(address, clients);
}

void ClientTransport::stop_accepting() {
  sockets_.reset();
  if (tls_ != nullptr) {
    tls_->stop_accepting();
  }
  for (const std::unique_ptr<threads::ClientThread>& thread : threads_) {
    thread->stop_accepting();
  }
}

}  // namespace quorate::server
