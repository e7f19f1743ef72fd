// Each test is a transcript. Lines with ">" are the member's reactions, and the others are what happens to it.

#include "zookeeper/migration/migrator.h"

#include <list>
#include <mutex>
#include <thread>

#include <gtest/gtest.h>

#include "env/posix/tcp_transport.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/path.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::migration::migrator_test {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;
using tree::Operation;

struct Setting {
  std::string config = "server.1=leader:2888:3888";
  bool has_root = true;
  bool is_writable = true;
  int refused_sessions = 0;  ///< the first ones
  std::string listen = "relay:1";
};

Buffer frame_of(ByteView body) {
  tree::JuteWriter frame;
  frame.buffer(body);
  return Buffer::adopt(frame.take());
}

/// The client port of the old ensemble. It has its own thread, because the member's calls block.
class ClientPort final : private env::AcceptEvents {
 public:
  ClientPort(Setting setting, std::function<void(std::string)> on_write)
      : setting_(std::move(setting)), on_write_(std::move(on_write)) {
    EXPECT_TRUE(transport_.listen("127.0.0.1:0", *this));
    address = "127.0.0.1:" + std::to_string(transport_.last_port());
    thread_ = std::thread([this] { loop_->run(); });
  }
  ~ClientPort() override {
    loop_->stop();
    thread_.join();
  }

  std::string address;

 private:
  struct Connection final : env::StreamEvents {
    Connection(ClientPort& owner, std::unique_ptr<env::Stream> accepted) : port(owner), stream(std::move(accepted)) {}
    void on_opened() override {}
    void on_bytes(Buffer bytes) override {
      received += bytes.view();
      if (const ByteView request = tree::JuteReader(received).string(); !request.empty()) {
        const Buffer chunk =
            frame_of(std::exchange(has_session, true) ? port.respond(tree::JuteReader(request)) : port.open_session());
        stream->send({&chunk, 1});
        received.clear();
      }
    }
    void on_drained() override {}
    void on_closed(env::CloseReason, std::string_view) override {}

    ClientPort& port;
    std::unique_ptr<env::Stream> stream;
    std::string received;
    bool has_session = false;
  };

  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view) override {
    return connections_.emplace_back(*this, std::move(stream));
  }
  std::string open_session() { return setting_.refused_sessions-- > 0 ? "" : "session"; }
  std::string respond(tree::JuteReader request) {
    tree::JuteWriter response;
    response.int32(request.int32());  // xid
    response.int64(0);                // zxid
    const bool writes = static_cast<Operation>(request.int32()) == Operation::set_data;
    const ByteView path = request.string();
    tree::ErrorCode error{};
    if (writes && setting_.is_writable) {
      const ByteView data = request.string();
      on_write_(std::string(data.substr(0, data.find(" 127."))));  // without the connections
    } else if (writes) {
      error = tree::ErrorCode::no_auth;
    } else if (path == kRoot && !setting_.has_root) {
      error = tree::ErrorCode::no_node;
    }
    response.int32(std::to_underlying(error));
    response.buffer(setting_.config);
    return response.take();
  }

  Setting setting_;
  std::function<void(std::string)> on_write_;
  std::unique_ptr<posix::EventLoop> loop_ = posix::EventLoop::make().value();
  posix::TcpTransport transport_{*loop_};
  std::list<Connection> connections_;
  std::thread thread_;
};

/// Runs one of three members. Plays the old leader, a client of the relay, and that client's server.
class Migration final : private env::Transport {
 public:
  Migration(const Setting& setting, Lines script) : script_(std::move(script)) {
    ClientPort port(setting, [this](const std::string& data) { note("> writes " + data); });
    commit(Operation::set_data, tree::kConfigPath, setting.config);
    commit(Operation::create, kRoot, "go 0");
    commit(Operation::create, std::string(kRoot) + "/member", "");
    commit(Operation::create, "/data", "old");
    Migrator migrator(*loop_, *this, {{port.address}, setting.listen, "member", 3, [](const std::string&) {}});
    schedule_step();
    const Result<CutoverResult> result = migrator.run();
    if (!result) {
      note(result.error().code == quorate::ErrorCode::invalid ? "> refuses" : "> fails");
    } else if (!is_interrupted_) {
      const auto& nodes = result->state->tree.nodes();
      EXPECT_EQ(nodes.find(kRoot), tree::kNoNode);
      note(std::string("> takes ").append(nodes.data(nodes.find("/data")).value()));
    }
  }

  Lines transcript;

 private:
  static constexpr std::int32_t kInform = 8;
  static constexpr std::int32_t kUpToDate = 12;

  struct Stream final : env::Stream {
    explicit Stream(env::StreamEvents*& receiver) : events(receiver) {}
    ~Stream() override { events = nullptr; }
    void send(std::span<const Buffer>) override { on_send(); }
    [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }

    env::StreamEvents*& events;
    std::function<void()> on_send = [] {};
  };

  std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override {
    const bool is_leader = address == "leader:2888";
    auto& other = address == "follower:2888" ? follower_ : server_;
    auto stream = std::make_unique<Stream>(is_leader ? leader_ : other);
    stream->events = &events;
    if (!is_leader) {
      stream->on_send = [this] { note("> relays"); };
    }
    return stream;
  }
  Status listen(std::string_view address, env::AcceptEvents& events) override {
    relay_ = &events;
    return address == "relay:1" ? Status() : fail(quorate::ErrorCode::io, "the address is in use");
  }

  void note(std::string line) {
    const std::lock_guard lock(mutex_);
    transcript.push_back(std::move(line));
  }
  std::size_t position() {
    const std::lock_guard lock(mutex_);
    return transcript.size();
  }
  void schedule_step() { static_cast<void>(loop_->arm(loop_->now() + 10ms, Callback<>::to<&Migration::step>(this))); }

  /// Plays the next line, unless it must wait for the member.
  void step(std::uint64_t) {
    const std::size_t at = position();
    if (at >= script_.size() || ++steps_ > 400) {
      is_interrupted_ = true;
      loop_->stop();
    } else if (follower_ != nullptr) {
      follower_->on_closed(env::CloseReason::refused, "refused");
    } else if (!script_[at].starts_with('>') && (script_[at] != "sync" || leader_ != nullptr)) {
      note(script_[at]);
      play(script_[at]);
    }
    schedule_step();
  }
  void play(const std::string& line) {
    if (line == "sync") {
      is_synced_ = true;
      leader_->on_bytes(Buffer::adopt(history_ + packet_of(kUpToDate, "")));
    } else if (line == "disconnect") {
      is_synced_ = false;
      leader_->on_closed(env::CloseReason::reset, "reset");
    } else if (line == "request") {
      if (client_ == nullptr) {
        client_ = &relay_->on_accepted(std::make_unique<Stream>(client_), "client");
        server_->on_opened();
      }
      client_->on_bytes(frame_of(line));
    } else if (line == "response") {
      if (server_ != nullptr) {
        server_->on_bytes(frame_of(line));
      }
    } else if (line == "write") {
      commit(Operation::set_data, "/data", "new");
    } else {
      commit(line == "delete" ? Operation::erase : Operation::set_data, kRoot, line);
    }
  }

  void commit(Operation operation, ByteView path, ByteView data) {
    tree::JuteWriter transaction;
    transaction.int64(1);  // session
    transaction.int32(0);  // xid
    transaction.int64(++zxid_);
    transaction.int64(0);  // time
    transaction.int32(std::to_underlying(operation));
    transaction.string(path);
    transaction.buffer(data);
    transaction.int32(0);        // the version, or an empty ACL
    transaction.boolean(false);  // not ephemeral
    const std::string packet = packet_of(kInform, transaction.view());
    history_ += packet;
    if (is_synced_) {
      leader_->on_bytes(Buffer::copy_of(packet));
    }
  }
  static std::string packet_of(std::int32_t type, ByteView data) {
    tree::JuteWriter packet;
    packet.int32(type);
    packet.int64(0);
    packet.buffer(data);
    packet.int32(0);
    return packet.take();
  }

  const Lines script_;
  std::unique_ptr<posix::EventLoop> loop_ = posix::EventLoop::make().value();
  std::mutex mutex_;  ///< guards `transcript`
  std::string history_;
  std::int64_t zxid_ = 0;
  int steps_ = 0;
  bool is_synced_ = false;
  bool is_interrupted_ = false;
  env::AcceptEvents* relay_ = nullptr;
  // The member's ends of its connections; null while closed.
  env::StreamEvents* leader_ = nullptr;
  env::StreamEvents* follower_ = nullptr;
  env::StreamEvents* server_ = nullptr;
  env::StreamEvents* client_ = nullptr;
};

void expect_transcript(const Lines& script, const Setting& setting = {}) {
  EXPECT_EQ(Migration(setting, script).transcript, script);
}

constexpr const char* kFollows = "> writes following 0 3";
constexpr const char* kStops = "> writes stopped 1 3";

TEST(Migrator, TakesTheTreeWithAllWritesBeforeTheCutover) {
  expect_transcript({"sync", kFollows, "count 1", "> writes counted 1 3", "write", "stop 1", kStops, "write", "take 1",
                     "> takes new"});
}

TEST(Migrator, HoldsNewRequestsBackAndStopsAfterTheLastResponse) {
  expect_transcript({"sync", kFollows, "request", "> relays", "stop 1", "request", "response", kStops});
}

TEST(Migrator, StopsWithoutAResponseThatNeverComes) {
  expect_transcript({"sync", kFollows, "request", "> relays", "stop 1", kStops});
}

TEST(Migrator, RelaysAgainAfterAnAbort) {
  expect_transcript({"sync", kFollows, "request", "> relays", "stop 1", "request", "go 1", "> relays", "response",
                     "response", "delete"});
}

TEST(Migrator, TakesNothingUnlessItHasStopped) {
  expect_transcript({"sync", kFollows, "stop 1", kStops, "go 1", "take 1", "disconnect", "sync", "write"});
}

TEST(Migrator, ACutoverSurvivesAReconnection) {
  expect_transcript({"sync", kFollows, "stop 1", kStops, "disconnect", "sync", "take 1", "> takes old"});
}

TEST(Migrator, FailsIfItHasMissedTheCutover) {
  expect_transcript({"sync", kFollows, "stop 1", kStops, "disconnect", "take 1", "write", "sync", "> fails"});
}

TEST(Migrator, RefusesAnEnsembleThatCannotBeMoved) {
  expect_transcript({"> refuses"}, {.config = ""});
  expect_transcript({"take 1", "sync", "> refuses"});
  expect_transcript({"sync", "> refuses"}, {.config = "server.255=leader:2888:3888"});
  expect_transcript({"sync", "> refuses"}, {.is_writable = false});
}

TEST(Migrator, FailsIfItsRelayCannotListen) { expect_transcript({"sync", kFollows, "> fails"}, {.listen = "used:1"}); }

TEST(Migrator, FindsTheLeaderAndCreatesTheRoot) {
  expect_transcript({"sync", "> writes go 0", kFollows},
                    {.config = "server.1=leader:2888:3888\nserver.2=follower:2888:3888",
                     .has_root = false,
                     .refused_sessions = 1,
                     .listen = ""});
}

}  // namespace
}  // namespace quorate::zookeeper::migration::migrator_test
