#include <functional>
#include <list>
#include <thread>

#include <gtest/gtest.h>

#include "env/posix/tcp_transport.h"
#include "zookeeper/migration/migrator.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper::migration {
namespace {

/// A timeout that no stall of the machine reaches.
constexpr std::chrono::milliseconds kNever = std::chrono::hours(1);

/// How the ensemble and the two new members behave.
struct Script {
  int members = 2;  ///< how many follow the ensemble
  int members_at_stop = 2;
  std::string first_stop_reply{};  ///< the second member's znode when it is first read after `stop`; N is the number
  std::string client_during{};     ///< a client is connected to the second server directly during this command
  bool client_leaves = false;      ///< after it was counted once
  bool member_aborts = false;      ///< just before `take`
  int max_sessions = 2;
  Duration disconnect_timeout = kNever;
};

/// Two ZooKeeper servers. Until `stop`, each member has one connection to the first.
class FakeEnsemble {
 public:
  explicit FakeEnsemble(Script script) : script_(std::move(script)) {}

  /// Runs the operator's command, which blocks, on another thread, and serves it meanwhile.
  Result<std::string> run_cutover() {
    Result<std::string> result;
    std::thread command([&] {
      result = take_over({first_.address, second_.address},
                         {.reply = kNever, .disconnect = script_.disconnect_timeout, .server_ms = kNever.count()});
      loop_->post([this] { loop_->stop(); });
    });
    loop_->run();
    command.join();
    return result;
  }
  /// The commands, each followed by the polls of the members and by the results of the looks for direct clients.
  const std::string& transcript() const { return transcript_; }

 private:
  struct Connection final : env::StreamEvents {
    void on_opened() override {}
    void on_bytes(Buffer bytes) override {
      received += bytes.view();
      serve();
    }
    void on_drained() override {}
    void on_closed(env::CloseReason, std::string_view) override {}
    void send(ByteView bytes) const {
      const Buffer chunk = Buffer::copy_of(bytes);
      stream->send({&chunk, 1});
    }

    std::unique_ptr<env::Stream> stream;
    std::function<void()> serve;
    std::string received;
    bool has_session = false;
  };

  struct Server final : env::AcceptEvents {
    explicit Server(FakeEnsemble& owner) : ensemble(owner) {
      EXPECT_TRUE(ensemble.transport_.listen("127.0.0.1:0", *this));
      address = "127.0.0.1:" + std::to_string(ensemble.transport_.last_port());
    }
    env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> stream, std::string_view) override {
      Connection& connection = connections.emplace_back();
      connection.stream = std::move(stream);
      connection.serve = [this, &connection] { ensemble.serve(connection, this == &ensemble.first_); };
      return connection;
    }

    FakeEnsemble& ensemble;
    std::string address;
    std::list<Connection> connections;
  };

  void serve(Connection& connection, bool is_first) {
    // The inner work runs in the next loop iteration, when the response has been written.
    const auto close_soon = [this, &connection] {
      loop_->post([this, &connection] { loop_->post([&connection] { connection.stream.reset(); }); });
    };
    if (connection.received == "srvr") {
      const int counted_members = word_ == "count" ? script_.members : 0;
      const int others = is_first ? sessions_ + counted_members : count_direct_clients();
      connection.send("Connections: " + std::to_string(others + 1));
      close_soon();
      return;
    }
    const std::string request(tree::JuteReader(connection.received).string());
    if (request.empty()) {
      return;  // the frame is incomplete
    }
    connection.received.clear();
    if (!connection.has_session && ++sessions_ > script_.max_sessions) {
      close_soon();
      return;
    }
    tree::JuteWriter frame;
    frame.buffer(std::exchange(connection.has_session, true) ? respond(tree::JuteReader(request)) : "session");
    connection.send(frame.view());
  }

  int count_direct_clients() {
    if (script_.client_during != word_) {
      transcript_ += " alone";
      return 0;
    }
    transcript_ += " client";
    if (script_.client_leaves) {
      script_.client_during.clear();
    }
    return 1;
  }

  std::string respond(tree::JuteReader request) {
    tree::JuteWriter response;
    response.int32(request.int32());  // xid
    response.int64(0);                // zxid
    response.int32(0);                // error
    const auto operation = static_cast<tree::Operation>(request.int32());
    const std::string_view path = request.string();
    if (operation == tree::Operation::set_data) {
      const std::string_view command = request.string();
      word_ = command.substr(0, command.find(' '));
      number_ = command.substr(word_.size() + 1);
      transcript_ += ", " + word_;
    } else if (operation == tree::Operation::get_children) {
      transcript_ += word_.empty() ? "list" : " poll";
      const int members = word_ == "stop" ? script_.members_at_stop : script_.members;
      response.int32(members);
      for (int member = 1; member <= members; ++member) {
        response.string(std::to_string(member));
      }
    } else if (operation == tree::Operation::get_data) {
      response.buffer(data_of(path));
    }
    return std::string(response.view());
  }

  std::string data_of(std::string_view path) {
    if (path == kRoot) {
      return (script_.member_aborts ? "go" : word_) + " " + number_;
    }
    if (word_ == "count") {
      return "counted " + number_ + " 2 " + first_.address + "=1";
    }
    const bool is_late = path.ends_with("/2") && !script_.first_stop_reply.empty();
    std::string reply = is_late ? std::exchange(script_.first_stop_reply, "") : "stopped N 2";
    return reply.contains('N') ? reply.replace(reply.find('N'), 1, number_) : reply;
  }

  Script script_;
  std::string word_;  ///< of the latest command
  std::string number_;
  std::string transcript_;
  int sessions_ = 0;
  std::unique_ptr<posix::EventLoop> loop_ = posix::EventLoop::make().value();
  posix::TcpTransport transport_{*loop_};
  Server first_{*this};
  Server second_{*this};
};

TEST(Cutover, CommitsOnlyOnceAllMembersHaveStoppedAndNoClientIsLeft) {
  const struct {
    const char* description;
    Script script;
    const char* transcript;
    const char* error = nullptr;
  } cases[] = {
      {"all goes well", {}, "list, count poll alone, stop poll alone, take"},
      {"no member", {.members = 0}, "list", "no member follows"},
      {"a member was not started", {.members = 1}, "list, count poll", "1 of 2 members"},
      {"a member has not stopped yet",
       {.first_stop_reply = "counted N 2"},
       "list, count poll alone, stop poll poll alone, take"},
      {"a reply to an earlier cutover",
       {.first_stop_reply = "stopped 1 3"},
       "list, count poll alone, stop poll poll alone, take"},
      {"a direct client leaves",
       {.client_during = "count", .client_leaves = true},
       "list, count poll client alone, stop poll alone, take"},
      {"a client connects directly after the count",
       {.client_during = "stop", .disconnect_timeout = {}},
       "list, count poll alone, stop poll client, go",
       "still connected"},
      {"a direct client stays",
       {.client_during = "count", .disconnect_timeout = {}},
       "list, count poll client, count poll client, count poll client, count poll client, count poll client",
       "still connected"},
      {"a member disappears", {.members_at_stop = 1}, "list, count poll alone, stop poll, go", "Clients continue"},
      {"the abort fails too",
       {.members_at_stop = 1, .max_sessions = 1},
       "list, count poll alone, stop poll",
       "does not respond"},
      {"a member aborts", {.member_aborts = true}, "list, count poll alone, stop poll alone", "may have aborted"},
  };
  for (const auto& row : cases) {
    SCOPED_TRACE(row.description);
    FakeEnsemble ensemble(row.script);
    const Result<std::string> result = ensemble.run_cutover();
    EXPECT_EQ(ensemble.transcript(), row.transcript);
    ASSERT_EQ(result.has_value(), row.error == nullptr);
    EXPECT_TRUE(result || result.error().text.contains(row.error)) << result.error().text;
  }
}

}  // namespace
}  // namespace quorate::zookeeper::migration
