// Tests TLS on real sockets: TLS and plaintext clients on one port, large responses, and misbehaving handshakes.

#include "net/tls/transport.h"

#include <deque>
#include <optional>
#include <string>

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "env/posix/tcp_transport.h"
#include "net/tls/certificates_for_test.h"

namespace quorate::tls {
namespace {

/// Records the events of a stream, and optionally echoes its input.
struct StreamEnd : env::StreamEvents {
  void on_opened() override { opened = true; }
  void on_bytes(Buffer bytes) override {
    received += bytes.view();
    if (echoes) {
      stream->send({&bytes, 1});
    }
  }
  void on_drained() override { ++drained; }
  void on_closed(env::CloseReason reason, std::string_view text) override {
    closed = reason;
    detail = text;
    stream.reset();
  }
  void send(std::string_view bytes) const {
    const Buffer chunk = Buffer::copy_of(bytes);
    stream->send({&chunk, 1});
  }

  std::unique_ptr<env::Stream> stream;
  bool opened = false;
  bool echoes = false;
  int drained = 0;
  std::string received;
  std::optional<env::CloseReason> closed;
  std::string detail;
};

struct EchoServer : env::AcceptEvents {
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view) override {
    StreamEnd& end = ends.emplace_back();
    end.echoes = true;
    if (!refuses) {
      end.stream = std::move(stream);
    }
    return end;
  }
  bool refuses = false;
  std::deque<StreamEnd> ends;
};

class TlsTransportTest : public ::testing::Test {
 protected:
  std::unique_ptr<TlsTransport> make(const Settings& settings) {
    return std::make_unique<TlsTransport>(
        *loop, tcp, *Credentials::load(settings),
        Reports{
            .rejected = [this](std::string_view, std::string_view reason) { rejected += std::string(reason) + "\n"; },
            .bad_files = [](std::string_view) {}});
  }
  bool run_until(const std::function<bool()>& done) {
    const Instant limit = loop->now() + std::chrono::seconds(20);
    while (!done() && loop->now() < limit) {
      loop->run_once(std::chrono::milliseconds(20));
    }
    return done();
  }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(tcp.last_port()); }

  CertificateFolder files;
  std::unique_ptr<posix::EventLoop> loop = posix::EventLoop::make().value();
  std::string rejected;
  posix::TcpTransport tcp{*loop};
  std::unique_ptr<TlsTransport> server = make(files.strict_server());
  std::unique_ptr<TlsTransport> client = make(files.client());
  EchoServer echo;
  StreamEnd end;
};

TEST_F(TlsTransportTest, CarriesLargeContentBothWays) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  end.stream = client->connect("tls:" + address(), end);
  std::string sent;
  for (int i = 0; sent.size() < 3'000'000; ++i) {
    sent += std::to_string(i);
  }
  end.send(sent);  // before it is open
  ASSERT_TRUE(run_until([&] { return end.received.size() == sent.size(); })) << end.detail;
  EXPECT_TRUE(end.opened);
  EXPECT_TRUE(end.received == sent);
  EXPECT_GT(end.drained, 0);
  EXPECT_EQ(end.stream->unsent_bytes(), 0U);
  EXPECT_EQ(echo.ends.front().stream->peer_common_name(), "root");
  end.stream.reset();
  EXPECT_TRUE(run_until([&] { return echo.ends.front().closed.has_value(); }));
  EXPECT_EQ(echo.ends.front().closed, env::CloseReason::remote);
}

TEST_F(TlsTransportTest, NewNamesCloseOnlyTheConnectionsOfOtherNames) {
  for (const bool of_server : {true, false}) {
    Settings settings = of_server ? files.strict_server() : files.client();
    make_names_reloadable(settings);
    const std::unique_ptr<TlsTransport> reloading = make(settings);
    EchoServer own_echo;
    ASSERT_TRUE((of_server ? reloading : server)->listen("tls:127.0.0.1:0", own_echo));
    StreamEnd open;
    open.stream = (of_server ? client : reloading)->connect("tls:" + address(), open);
    open.send("a");
    ASSERT_TRUE(run_until([&] { return open.received == "a"; }));

    settings.reloadable_names->replace(of_server ? AllowedNames{.common_names = {"other", "root"}}
                                                 : AllowedNames{.hostnames = {"127.0.0.1"}});
    open.send("b");
    ASSERT_TRUE(run_until([&] { return open.received == "ab"; })) << open.detail;

    settings.reloadable_names->replace({.common_names = {"other"}});
    ASSERT_TRUE(run_until([&] { return open.closed && own_echo.ends.front().closed; }));
    EXPECT_TRUE((of_server ? own_echo.ends.front() : open).detail.ends_with("is not allowed"));
  }
}

TEST_F(TlsTransportTest, KeepalivesComeBetweenWholeSends) {
  ASSERT_TRUE(server->listen_for_both("127.0.0.1:0", echo));
  for (const std::string& to : {"tls:" + address(), address()}) {
    StreamEnd busy;
    busy.stream = client->connect(to, busy);
    const std::string message(200'000, 'm');
    // The server limits the bytes that arrive during its handshake, so wait for an echo before sending at full speed.
    busy.send(message);
    ASSERT_TRUE(run_until([&] { return !busy.received.empty(); }));
    busy.stream->set_keepalive({Buffer::copy_of("k"), std::chrono::microseconds(20), std::chrono::hours(1)});
    std::size_t keepalives = 0;
    std::size_t content = 0;
    const auto exchange_bytes = [&] {
      for (const char byte : std::exchange(busy.received, {})) {
        ++(byte == 'k' ? keepalives : content);
        EXPECT_TRUE(byte == 'm' || content % message.size() == 0);
      }
      if (!busy.closed && busy.stream->unsent_bytes() < message.size()) {
        busy.send(message);
      }
    };
    // Many messages can pass between two keepalives, so the time limit is for each of them.
    while (keepalives <= 100 && !busy.closed) {
      ASSERT_TRUE(run_until([&, before = keepalives] {
        exchange_bytes();
        return keepalives > before || busy.closed;
      }));
    }
    EXPECT_FALSE(busy.closed) << busy.detail << "; rejected: " << rejected;
  }
}

TEST_F(TlsTransportTest, OnePortMayServeBothKindsOfClients) {
  ASSERT_TRUE(server->listen_for_both("127.0.0.1:0", echo));
  StreamEnd plain;
  end.stream = client->connect("tls:" + address(), end);
  plain.stream = client->connect(address(), plain);
  end.send("secret");
  plain.send("open");
  EXPECT_TRUE(run_until([&] { return end.received == "secret" && plain.received == "open"; }));
}

TEST_F(TlsTransportTest, AddressesWithoutASchemeMayUseTls) {
  server->treat_plain_addresses({.accepts_tls = true, .accepts_plaintext = false});
  ASSERT_TRUE(server->listen("127.0.0.1:0", echo));
  StreamEnd plain;
  plain.stream = client->connect(address(), plain);
  plain.send("open");
  client->treat_plain_addresses({.connects_with_tls = true});
  end.stream = client->connect(address(), end);
  end.send("secret");
  EXPECT_TRUE(run_until([&] { return end.received == "secret" && plain.closed; }));
  EXPECT_EQ(plain.received.find("open"), std::string::npos);
}

TEST_F(TlsTransportTest, OnlyFinishedHandshakesReachTheListener) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  StreamEnd silent;
  StreamEnd plain;
  silent.stream = client->connect(address(), silent);
  plain.stream = client->connect(address(), plain);
  plain.send("GET / HTTP/1.1\r\n\r\n");
  EXPECT_TRUE(run_until([&] { return plain.closed.has_value() && server->handshakes() == 1; }));
  EXPECT_NE(rejected, "");
  rejected.clear();
  silent.stream.reset();
  EXPECT_TRUE(run_until([&] { return server->handshakes() == 0; }));
  EXPECT_EQ(rejected, "");  // it only probed the port
  EXPECT_TRUE(echo.ends.empty());
}

TEST_F(TlsTransportTest, ARefusedClientLearnsWhy) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  const auto stranger = make(files.client_without_certificate());
  end.stream = stranger->connect("tls:" + address(), end);
  EXPECT_TRUE(run_until([&] { return end.closed.has_value(); }));
  EXPECT_NE(end.detail.find("certificate required"), std::string::npos) << end.detail;
  EXPECT_TRUE(echo.ends.empty());
}

TEST_F(TlsTransportTest, TheListenerMayCloseAStreamAtOnce) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  echo.refuses = true;
  end.stream = client->connect("tls:" + address(), end);
  EXPECT_TRUE(run_until([&] { return end.closed.has_value(); }));
}

TEST_F(TlsTransportTest, AWaitingClientMakesRoomForTheNext) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  rlimit descriptors{};
  ::getrlimit(RLIMIT_NOFILE, &descriptors);
  descriptors.rlim_cur = descriptors.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &descriptors);
  std::deque<StreamEnd> idle(TlsTransport::kMaxHandshakes);
  for (StreamEnd& one : idle) {
    one.stream = client->connect(address(), one);
  }
  ASSERT_TRUE(run_until([&] { return server->handshakes() == idle.size(); }));
  end.stream = client->connect("tls:" + address(), end);
  EXPECT_TRUE(run_until([&] { return end.opened; })) << end.detail;
  EXPECT_TRUE(run_until([&] { return idle.front().closed.has_value(); }));
}

TEST_F(TlsTransportTest, TheThreadsOfAPortShareTheLimitOfHandshakes) {
  server->share_limits(TlsTransport::kMaxHandshakes / 4);
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  std::deque<StreamEnd> idle(5);
  for (StreamEnd& one : idle) {
    one.stream = client->connect(address(), one);
  }
  EXPECT_TRUE(run_until([&] { return idle.front().closed.has_value(); }));
  EXPECT_EQ(server->handshakes(), 4U);
}

TEST_F(TlsTransportTest, AStreamMayEndDuringItsHandshake) {
  ASSERT_TRUE(server->listen("tls:127.0.0.1:0", echo));
  for (int iterations = 0; iterations < 8; ++iterations) {
    end.stream = client->connect("tls:" + address(), end);
    for (int i = 0; i < iterations; ++i) {
      loop->run_once(std::chrono::milliseconds(2));
    }
    end.stream.reset();
  }
  EXPECT_TRUE(run_until([&] { return server->handshakes() == 0; }));
}

}  // namespace
}  // namespace quorate::tls
