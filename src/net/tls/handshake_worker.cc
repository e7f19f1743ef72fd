#include "net/tls/handshake_worker.h"

#include <tuple>
#include <utility>

#include <unistd.h>

namespace quorate::tls {
namespace {

constexpr int kWorkerNiceness = 5;  // added to the process's niceness, so that requests have priority under load

}  // namespace

HandshakeWorker::HandshakeWorker(std::shared_ptr<Credentials> credentials, std::shared_ptr<posix::TaskRunner> loop,
                                 Reports reports)
    : credentials_(std::move(credentials)),
      loop_(std::move(loop)),
      reports_(std::make_shared<const Reports>(std::move(reports))) {
  report_expiry();
}

void HandshakeWorker::report_expiry() {
  for (const std::string& file : credentials_->take_expired_files()) {
    loop_->post([reports = reports_, file] { reports->expired(file); });
  }
}

void HandshakeWorker::run(const std::shared_ptr<Handshake>& handshake, std::string bytes) {
  handshake->is_running_ = true;
  if (!worker_) {
    worker_.emplace("tls handshakes");
    worker_->add([] { std::ignore = ::nice(kWorkerNiceness); });  // on Linux this affects only the calling thread
  }
  worker_->add([this, handshake, bytes = std::move(bytes)] {
    const Session::Progress progress = step(*handshake, bytes);
    std::string output = handshake->session_ == nullptr ? std::string() : handshake->session_->take_output();
    loop_->post([handshake, progress, output = std::move(output)] {
      handshake->is_running_ = false;
      if (handshake->owner_ != nullptr) {
        handshake->owner_->on_step(progress, output);
      }
    });
  });
}

Session::Progress HandshakeWorker::step(Handshake& handshake, ByteView bytes) {
  if (handshake.session_ == nullptr) {
    if (const Status begun = begin(handshake); !begun) {
      handshake.failure_ = begun.error().text;
      return Session::Progress::failed;
    }
  }
  const Session::Progress progress = handshake.session_->handshake(bytes);
  if (progress == Session::Progress::failed) {
    handshake.failure_ = handshake.session_->failure();
  }
  return progress;
}

Status HandshakeWorker::begin(Handshake& handshake) {
  if (const Status fresh = credentials_->refresh(); !fresh) {
    loop_->post([reports = reports_, reason = fresh.error().text] { reports->bad_files(reason); });
  }
  report_expiry();
  if (handshake.is_server_) {
    handshake.session_ = Session::for_server(credentials_->for_server(), handshake.peer_host_);
    return {};
  }
  Result<std::shared_ptr<const LoadedFiles>> files = credentials_->for_client();
  QUORATE_TRY(files);
  handshake.session_ = Session::for_client(std::move(*files), handshake.peer_host_);
  return {};
}

}  // namespace quorate::tls
