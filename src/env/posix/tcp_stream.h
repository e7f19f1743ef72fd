#pragma once
// One TCP connection as a byte stream, connecting or accepted.
//
// Invariants:
// 1. All data passed to send() during a loop iteration is written with one system call at the end of the iteration.
// 2. on_closed is the last event. Events are never delivered from within a call by the owner.
// 3. Event handlers may destroy the stream.
// 4. An idle stream holds no buffer.
// 5. A stream reads at most kReceiveBudget bytes per loop iteration, so that a fast sender does not delay the others.
// Owned by its user, on the loop. Destroying an open stream writes what the system accepts without blocking, and closes
// it.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "env/posix/address.h"
#include "env/posix/loop.h"
#include "env/posix/receive_blocks.h"
#include "env/posix/watchdog.h"
#include "env/timer.h"
#include "env/transport.h"

namespace quorate::posix {

class TcpStream final : public env::Stream, private Source {
 public:
  static constexpr std::size_t kReceiveBudget = 256U << 10;
  /// Timeout of a name lookup. It exceeds the system's timeout for two unresponsive name servers.
  static constexpr Duration kLookUpLimit = std::chrono::seconds(30);
  /// If a lookup takes longer than this, the stream tries the name's last known addresses.
  static constexpr Duration kLookUpTimeout = std::chrono::milliseconds(250);

  /// Creates an outgoing stream, which is idle until connect_to() or give_up() is called. `name`: the peer's address as
  /// the user wrote it. `connect_limit`: the connect timeout for each resolved address.
  TcpStream(EventLoop& loop, std::shared_ptr<ReceiveBlocks> blocks, env::StreamEvents& events, std::string name,
            Duration connect_limit);
  /// Takes ownership of an accepted, non-blocking socket. No events until start().
  TcpStream(EventLoop& loop, std::shared_ptr<ReceiveBlocks> blocks, int descriptor, std::string name);
  ~TcpStream() override;

  void send(std::span<const Buffer> chunks) override;
  [[nodiscard]] std::size_t unsent_bytes() const override { return unsent_bytes_; }
  void set_keepalive(const env::Keepalive& keepalive) override { keepalive_ = loop_.watchdog().add(*this, keepalive); }
  void send_now(const Buffer& chunk) override;
  void set_reading(bool reads) override;
  void limit_kernel_queue(std::size_t bytes) override;
  [[nodiscard]] env::SocketActivity activity() const override;
  [[nodiscard]] bool limits_opening() const override { return true; }
  [[nodiscard]] std::string local_ip() const override;

  /// Identifies the stream in the loop, for users that must not keep a pointer to it.
  [[nodiscard]] SourceId id() const { return id_; }
  /// The stream with this id, or null if it was destroyed.
  [[nodiscard]] static TcpStream* find(const EventLoop& loop, SourceId id);

  /// Makes the stream wait for on_resolved(). `earlier`: the name's last known addresses, which are tried if the lookup
  /// is slow; may be empty.
  void await_addresses(std::vector<SocketAddress> earlier);
  /// Delivers the result of the name lookup. Ignored if the stream no longer waits for it.
  void on_resolved(Result<std::vector<SocketAddress>> found);
  /// Tries the addresses in order; on_opened or on_closed follows in a later loop iteration.
  void connect_to(std::vector<SocketAddress> addresses);
  /// Fails the stream; on_closed follows in a later loop iteration.
  void give_up(env::CloseReason reason, std::string detail);
  /// For accepted streams: starts delivering events to `events`.
  void start(env::StreamEvents& events);
  /// Gives an accepted stream to `events`, and starts it unless they have destroyed it.
  static void pass_on(std::unique_ptr<TcpStream> stream, env::AcceptEvents& events);
  /// For accepted streams, instead of start(): returns the socket, for the constructor of a stream on another loop.
  [[nodiscard]] int release_descriptor();

 private:
  enum class State : std::uint8_t { resolving, connecting, open, closing, closed };

  void on_ready(Readiness readiness) override;
  void on_iteration_end() override;

  void arm_limit(Duration limit);
  void on_limit(std::uint64_t token);
  void try_next_address();
  void finish_connecting();
  void receive();
  /// Writes as much as the system accepts. False if the connection is broken, and `errno` says why.
  bool write_some();
  /// Like write_some(), but the caller holds the lock. Returns 0 if all was written, else an errno value: EAGAIN if the
  /// socket buffer is full.
  int write_queue();
  void end_output();
  void consume(std::size_t size);
  void flush();
  void fail_with(int system_error);
  void close(env::CloseReason reason, std::string detail);
  void close_descriptor();

  EventLoop& loop_;
  const std::shared_ptr<ReceiveBlocks> blocks_;
  env::StreamEvents* events_ = nullptr;
  SourceId id_ = 0;
  Duration connect_limit_{};
  /// Timeout for the current step of opening the stream: the name lookup or a connection attempt.
  env::Timer limit_timer_{loop_, Callback<>::to<&TcpStream::on_limit>(this)};
  int descriptor_ = -1;
  State state_ = State::connecting;
  bool flush_requested_ = false;
  bool blocked_ = false;  ///< the system's buffer is full: wait until writable
  bool paused_ = false;   ///< see set_reading()
  bool hung_up_ = false;  ///< epoll reported a hang-up or an error: read until recv() reports it too
  std::uint64_t received_bytes_ = 0;
  int write_error_ = 0;  ///< errno of a failed write, after which nothing more is sent
  /// The reason to report to on_closed; set in State::closing.
  env::CloseReason pending_reason_ = env::CloseReason::local;

  Watchdog::Registration keepalive_;
  /// Guards the next six members against send_now().
  std::mutex output_mutex_;
  bool has_output_ended_ = false;
  /// The chunks to send, from index first_out_ on. sent_of_first_ bytes of the first such chunk are already sent.
  std::vector<Buffer> out_;
  std::size_t first_out_ = 0;
  std::size_t sent_of_first_ = 0;
  std::atomic<std::size_t> unsent_bytes_ = 0;     ///< may be read without the lock
  std::atomic<std::uint64_t> written_bytes_ = 0;  ///< accepted by the kernel; may be read without the lock

  std::string name_;
  std::string detail_;                    ///< why the last address failed, or why the stream closes
  std::vector<SocketAddress> addresses_;  ///< addresses still to try, in reverse order
};

}  // namespace quorate::posix
