#pragma once
// The two sides of a client thread (net/threads) with a ClientListener. They run on one thread, and the test decides
// when a batch crosses.

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "admission/port/port_admission.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"
#include "net/threads/loop_side.h"
#include "net/threads/thread_connection.h"
#include "server/listen/client_listener.h"
#include "simulator/fakes/loop.h"

namespace quorate::server {

/// A client, and its socket as the client thread sees it.
struct Remote {
  struct Stream final : env::Stream {
    explicit Stream(Remote& its_remote) : remote(its_remote) {}
    ~Stream() override { remote.events = nullptr; }
    void send(std::span<const Buffer> chunks) override {
      for (const Buffer& chunk : chunks) {
        remote.unsent.append(chunk.view());
      }
    }
    std::size_t unsent_bytes() const override { return remote.unsent.size(); }
    void set_reading(bool reads) override { remote.is_read = reads; }
    std::string_view peer_common_name() const override { return "alice"; }
    Remote& remote;
  };

  /// Moves bytes in both directions. False if there were none.
  bool exchange() {
    bool has_moved = false;
    unread += speaks_http2 ? client.take_bytes() : "";
    if (events != nullptr && is_read && !unread.empty()) {
      const Buffer chunk = Buffer::copy_of(std::string_view(unread).substr(0, 64U << 10));
      unread.erase(0, chunk.size());
      events->on_bytes(chunk);
      has_moved = true;
    }
    if (accepts && !unsent.empty()) {
      speaks_http2 ? client.receive(unsent) : void(received += unsent);
      unsent.clear();
      if (events != nullptr) {
        events->on_drained();
      }
      has_moved = true;
    }
    return has_moved;
  }

  rpc::testing::TestClient client;
  bool speaks_http2 = true;
  env::StreamEvents* events = nullptr;  ///< null once the server has closed the socket
  std::string unread, unsent, received;
  bool is_read = true;
  bool accepts = true;
};

class TwoSides {
 protected:
  static constexpr std::size_t kMaxConnections = 4;
  static constexpr std::size_t kMemoryBytes = 8U << 20;

  TwoSides() { loop_side_.emplace(listener_, port_.admitted_port(), Callback<>::to<&TwoSides::on_commands>(this)); }

  Remote& connect(bool speaks_http2 = true) {
    Remote& remote = remotes_.emplace_back();
    remote.speaks_http2 = speaks_http2;
    remote.events = &thread_side_.on_accepted(std::make_unique<Remote::Stream>(remote), "10.0.0.1:1");
    return remote;
  }

  /// One iteration of the client thread. Like ClientThread, it keeps events that are not urgent.
  bool step_thread() {
    bool has_worked = !commands_.empty();
    for (Remote& remote : remotes_) {
      has_worked |= remote.exchange();
    }
    for (; !commands_.empty(); commands_.pop_front()) {
      thread_side_.execute(commands_.front());
    }
    thread_.pass(Duration());
    thread_side_.add_reports();
    if (thread_side_.is_urgent()) {
      post_events(0);
    }
    return has_worked ||
           std::ranges::any_of(remotes_, [](const Remote& one) { return one.accepts && !one.unsent.empty(); });
  }
  bool step_loop() {
    const bool has_worked = !events_.empty() || has_commands_;
    for (; !events_.empty(); events_.pop_front()) {
      loop_side_->handle(events_.front());
    }
    loop_.pass(Duration());
    if (std::exchange(has_commands_, false)) {
      commands_.push_back(loop_side_->take_commands());
    }
    return has_worked || !commands_.empty();
  }
  void run_thread() {
    while (step_thread()) {
    }
  }
  void run() {
    for (bool has_worked = true; has_worked;) {
      has_worked = step_thread();
      has_worked |= step_loop();
    }
  }
  /// Like run(), and also delivers the events that are not urgent.
  void settle() {
    run();
    post_events(0);
    run();
  }
  void post_events(std::uint64_t) { events_.push_back(thread_side_.take_events()); }
  void on_commands(std::uint64_t) { has_commands_ = true; }

  static void send(rpc::Call& call, std::size_t size) {
    const Buffer message = Buffer::adopt(std::string(size, 'x'));
    call.send({&message, 1});
  }

  std::deque<Remote> remotes_;
  fakes::TestLoop thread_, loop_;
  rpc::testing::TestHandler handler_;
  rpc::testing::TestHttp http_;
  const rpc::ServerLimits limits_{.max_unsent_bytes = 2U << 20};
  rpc::ClientMemory memory_{kMemoryBytes, loop_, loop_, [](std::string_view, std::size_t) {}};
  admission::Admission admission_{loop_, loop_, &memory_};
  admission::PortAdmission port_{{limits_, handler_, http_, &memory_}, admission_, loop_};
  std::deque<threads::Events> events_;
  std::deque<threads::Commands> commands_;
  bool has_commands_ = false;
  threads::ThreadSide thread_side_{port_.admitted_port(), thread_, thread_,
                                   Callback<>::to<&TwoSides::post_events>(this)};
  std::optional<threads::LoopSide> loop_side_;  ///< outlives the listener's connections
  ClientListener listener_{port_, loop_, loop_, kMaxConnections};
};

}  // namespace quorate::server
