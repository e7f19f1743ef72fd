#pragma once
// Runs the expensive parts of TLS on a dedicated thread: public-key operations and reading certificate files. So a
// flood of handshakes does not slow down existing connections.
//
// Invariants:
//   1. A handshake is used either by the worker thread or by its stream, never by both at once.
//   2. Outcomes arrive on the loop, one for each call of run(), unless the handshake was abandoned.
// Owned by the transport, on the loop.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "env/posix/task_runner.h"
#include "env/posix/worker_thread.h"
#include "net/tls/credentials.h"
#include "net/tls/session.h"

namespace quorate::tls {

/// Callbacks that report TLS problems to the operator. Called on the loop.
struct Reports {
  /// A client was refused. `remote`: its address without the port.
  std::function<void(std::string_view remote, std::string_view reason)> rejected;
  /// Called when the certificate or key files have changed but cannot be loaded. The previous ones stay in use.
  std::function<void(std::string_view reason)> bad_files;
  /// This node's own certificate has expired. Checked at the start, and before each handshake.
  std::function<void(std::string_view file)> expired = [](std::string_view) {};
  /// An open connection is closed, because the allowed names have changed. The arguments are those of `rejected`.
  std::function<void(std::string_view remote, std::string_view reason)> disallowed = [](std::string_view,
                                                                                        std::string_view) {};
};

class Handshake;

/// Receives the outcome of each handshake step that the worker thread has run.
class HandshakeOwner {
 public:
  virtual void on_step(Session::Progress progress, std::string output) = 0;

 protected:
  ~HandshakeOwner() = default;
};

/// One TLS handshake. Its first step creates the TLS session, unless the certificate or key files are unusable.
class Handshake {
 public:
  Handshake(HandshakeOwner& owner, std::string peer_host, bool is_server)
      : owner_(&owner), peer_host_(std::move(peer_host)), is_server_(is_server) {}

  /// Call it if the owner is destroyed before the handshake ends.
  void abandon() { owner_ = nullptr; }
  [[nodiscard]] bool is_running() const { return is_running_; }

  // take_session() and failure() may be called only while is_running() is false.
  [[nodiscard]] std::unique_ptr<Session> take_session() { return std::move(session_); }
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  friend class HandshakeWorker;
  HandshakeOwner* owner_;  ///< null after abandon(); used only on the loop
  bool is_running_ = false;
  const std::string peer_host_;
  const bool is_server_;
  std::unique_ptr<Session> session_;
  std::string failure_;
};

class HandshakeWorker {
 public:
  HandshakeWorker(std::shared_ptr<Credentials> credentials, std::shared_ptr<posix::TaskRunner> loop, Reports reports);

  /// Runs one handshake step on the bytes received.
  void run(const std::shared_ptr<Handshake>& handshake, std::string bytes);
  [[nodiscard]] const Reports& reports() const { return *reports_; }

 private:
  [[nodiscard]] Session::Progress step(Handshake& handshake, ByteView bytes);
  [[nodiscard]] Status begin(Handshake& handshake);
  void report_expiry();

  const std::shared_ptr<Credentials> credentials_;  ///< its files are not read on the loop
  const std::shared_ptr<posix::TaskRunner> loop_;
  const std::shared_ptr<const Reports> reports_;
  std::optional<posix::WorkerThread> worker_;  ///< started by the first handshake
};

}  // namespace quorate::tls
