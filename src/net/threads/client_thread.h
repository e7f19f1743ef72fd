#pragma once
// A thread with an event loop of its own, which runs the sockets, TLS and HTTP/2 of some connections of a port.
//
// Invariants:
//   1. Each side posts one batch per loop iteration, and the thread more only if they are large.
//   2. The thread blocks while the node's loop is behind. So the queue is bounded, and if the loop hangs, clients get
//      no answer to their HTTP/2 pings either.
//   3. A batch leaves the loop after that iteration's messages to the peers.
//   4. After a stall, the loop gets what the clients have sent meanwhile before its timers fire.
// Owned by a port, and used on the node's loop. It outlives the port's connections; the port's handlers outlive it.

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "env/posix/loop.h"
#include "env/posix/worker_thread.h"
#include "net/threads/loop_side.h"
#include "net/tls/handshake_worker.h"

namespace quorate::threads {

/// The kinds of connections that a listen address accepts.
enum class Security : std::uint8_t { plaintext, tls, both };

class ClientThread final : private posix::Source {
 public:
  struct Port {
    Listener& listener;
    std::optional<GrpcPort> grpc;                   ///< none: the port speaks another protocol
    std::shared_ptr<tls::Credentials> credentials;  ///< null: the port has no TLS
    std::uint32_t thread_count = 1;                 ///< they share the limits for TLS handshakes
    tls::Reports reports;                           ///< called on the node's loop
  };

  /// Fails only if the system has no free descriptors.
  [[nodiscard]] static Result<std::unique_ptr<ClientThread>> start(posix::EventLoop& loop, Port port);
  /// Sends what the sockets accept without blocking, closes them, and waits for the thread to end.
  ~ClientThread() override;
  ClientThread(const ClientThread&) = delete;
  ClientThread& operator=(const ClientThread&) = delete;

  /// Takes over an accepted socket; see posix::TcpStream::release_descriptor(). The port's listener gets its stream
  /// later, after the TLS handshake.
  void adopt(int descriptor, std::string remote, Security security);
  /// Closes the connections that the listener has not got yet. Do not call adopt() afterwards.
  void stop_accepting();

 private:
  class Sockets;

  ClientThread(posix::EventLoop& loop, std::unique_ptr<posix::EventLoop> own_loop, Port port);

  // ---- on the node's loop
  void on_commands(std::uint64_t) { loop_.request_last_flush(source_); }
  void on_ready(posix::Readiness /*readiness*/) override {}
  void on_iteration_end() override;
  void on_stall() override;
  void handle_events();

  // ---- on the thread
  void run();
  void post_events(std::uint64_t);

  posix::EventLoop& loop_;
  const posix::SourceId source_;
  const Port port_;
  LoopSide loop_side_;
  std::uint64_t stalls_ = 0;
  const std::unique_ptr<posix::EventLoop> own_loop_;

  // Used only on the thread.
  std::unique_ptr<Sockets> sockets_;
  Instant posted_at_;
  bool runs_ = true;
  std::uint64_t seen_stall_ = 0;

  std::mutex mutex_;  ///< guards the next five members
  std::vector<Events> queue_;
  std::size_t queued_weight_ = 0;
  Instant queued_since_;
  bool is_stopping_ = false;
  std::uint64_t caught_up_stall_ = 0;  ///< the thread has read its sockets after the stall with this number
  std::condition_variable on_change_;

  posix::WorkerThread thread_{"clients"};  ///< last, so that it ends first
};

}  // namespace quorate::threads
