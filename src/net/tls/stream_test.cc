// Tests the handshake timeout, with timers that the test fires.

#include "net/tls/stream.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "env/posix/loop.h"
#include "net/tls/certificates_for_test.h"

namespace quorate::tls {
namespace {

class ManualTimers final : public env::Loop, public env::Clock {
 public:
  env::TimerId arm(Instant deadline, Callback<> fired) override {
    armed_.emplace(++last_, Timer{deadline, fired});
    return last_;
  }
  void cancel(env::TimerId timer) override { armed_.erase(timer); }
  void defer(Callback<> /*work*/) override {}
  [[nodiscard]] Instant now() const override { return now_; }
  [[nodiscard]] WallTime wall() const override { return {}; }

  void advance(Duration time) {
    now_ += time;
    for (auto timer = armed_.begin(); timer != armed_.end();) {
      if (timer->second.deadline <= now_) {
        const Callback<> fired = timer->second.fired;
        armed_.erase(timer);
        fired();
        timer = armed_.begin();
      } else {
        ++timer;
      }
    }
  }

 private:
  struct Timer {
    Instant deadline;
    Callback<> fired;
  };
  std::map<env::TimerId, Timer> armed_;
  env::TimerId last_ = 0;
  Instant now_{};
};

/// The inner stream: records what the server sends.
class SentBytes final : public env::Stream {
 public:
  explicit SentBytes(std::string& sent) : sent_(sent) {}
  void send(std::span<const Buffer> chunks) override {
    for (const Buffer& chunk : chunks) {
      sent_ += chunk.view();
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }

 private:
  std::string& sent_;
};

class TlsStreamTest : public ::testing::Test, public AcceptingOwner {
 protected:
  env::StreamEvents* on_ready(TlsStream& /*stream*/) override { return nullptr; }
  void on_failed(TlsStream& /*stream*/, std::string_view reason) override {
    failure = reason;
    stream.reset();
  }

  void say_hello() {
    const auto credentials = *Credentials::load(files.client());
    const auto client = Session::for_client(*credentials->for_client(), "127.0.0.1");
    ASSERT_EQ(client->handshake({}), Session::Progress::needs_bytes);
    static_cast<env::StreamEvents&>(*stream).on_bytes(Buffer::adopt(client->take_output()));
  }
  void run_until_response() {
    const Instant limit = loop->now() + std::chrono::seconds(60);
    while (sent.empty() && loop->now() < limit) {
      loop->run_once(std::chrono::milliseconds(20));
    }
    ASSERT_FALSE(sent.empty());
  }

  CertificateFolder files;
  std::unique_ptr<posix::EventLoop> loop = posix::EventLoop::make().value();
  HandshakeWorker handshakes{
      *Credentials::load(files.server()), loop->shared_task_runner(),
      Reports{.rejected = [](std::string_view, std::string_view) {}, .bad_files = [](std::string_view) {}}};
  ManualTimers timers;
  posix::ReceiveBlocks blocks;
  std::size_t early_bytes = 0;
  std::string sent;
  std::string failure;
  std::unique_ptr<TlsStream> stream =
      std::make_unique<TlsStream>(StreamContext{timers, timers, handshakes, blocks, loop->watchdog(), early_bytes},
                                  *this, std::make_unique<SentBytes>(sent), "192.0.2.1:5000", false);
};

TEST_F(TlsStreamTest, AClientDoesNotPayForABusyServer) {
  say_hello();  // the server's thread works on it, and the loop has not seen the result yet
  timers.advance(3 * TlsStream::kResponseTimeout);
  ASSERT_NE(stream, nullptr) << failure;
  run_until_response();
  timers.advance(TlsStream::kResponseTimeout / 2);
  EXPECT_NE(stream, nullptr) << failure;
  timers.advance(TlsStream::kResponseTimeout / 2);
  EXPECT_EQ(stream, nullptr);
  EXPECT_EQ(failure, "TLS handshake timed out");
}

TEST_F(TlsStreamTest, ASilentClientIsClosed) {
  timers.advance(TlsStream::kResponseTimeout);
  EXPECT_EQ(stream, nullptr);
  EXPECT_EQ(failure, "");  // it only probed the port
}

}  // namespace
}  // namespace quorate::tls
