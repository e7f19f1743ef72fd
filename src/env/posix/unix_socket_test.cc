// Listening on a unix socket: its clients and its file.

#include "env/posix/unix_socket.h"

#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "env/posix/tcp_transport.h"

namespace quorate::posix {
namespace {

/// Sends each byte back.
struct Echo final : env::AcceptEvents, env::StreamEvents {
  env::StreamEvents& on_accepted(std::unique_ptr<env::Stream> accepted, std::string_view name) override {
    stream = std::move(accepted);
    remote = name;
    return *this;
  }
  void on_opened() override {}
  void on_bytes(Buffer bytes) override { stream->send({&bytes, 1}); }
  void on_drained() override {}
  void on_closed(env::CloseReason, std::string_view) override {}

  std::unique_ptr<env::Stream> stream;
  std::string remote;
};

class UnixSocketTest : public ::testing::Test {
 protected:
  ~UnixSocketTest() override { std::filesystem::remove(path_); }
  std::string error_of_listening() {
    const Result<Descriptor> socket = listen_on_unix_socket(path_);
    return socket ? "" : socket.error().text;
  }

  const std::string path_ = ::testing::TempDir() + "quorate_unix_" + std::to_string(::getpid()) + ".sock";
};

TEST_F(UnixSocketTest, ClientsConnectToItAndItsFileIsRemovedWithTheListener) {
  const std::unique_ptr<EventLoop> loop = EventLoop::make().value();
  Echo echo;
  {
    TcpTransport transport(*loop);
    const Status listening = transport.listen("unix:" + path_, echo);
    ASSERT_TRUE(listening) << listening.error().text;
    const Descriptor client(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, path_.data(), path_.size());
    ASSERT_EQ(::connect(client.get(), static_cast<const sockaddr*>(static_cast<const void*>(&address)), sizeof address),
              0);
    ASSERT_EQ(::send(client.get(), "x", 1, 0), 1);
    char response = '\0';
    for (int i = 0; i < 1000 && ::recv(client.get(), &response, 1, MSG_DONTWAIT) != 1; ++i) {
      loop->run_once(std::chrono::milliseconds(10));
    }
    EXPECT_EQ(response, 'x');
    EXPECT_EQ(echo.remote, "unix-" + std::to_string(::geteuid()));
    EXPECT_NE(error_of_listening().find("another process is listening"), std::string::npos) << error_of_listening();
  }
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(UnixSocketTest, ASocketOfADeadProcessIsReplaced) {
  ASSERT_EQ(error_of_listening(), "");
  ASSERT_TRUE(std::filesystem::exists(path_)) << "nobody removed it";
  EXPECT_EQ(error_of_listening(), "");
}

TEST_F(UnixSocketTest, AFileIsLeftAloneAndALongPathRefused) {
  std::ofstream(path_) << "precious";
  EXPECT_NE(error_of_listening().find("is not a socket"), std::string::npos) << error_of_listening();
  EXPECT_EQ(std::filesystem::file_size(path_), 8U);
  const Result<Descriptor> long_one = listen_on_unix_socket("/" + std::string(200, 'a'));
  ASSERT_FALSE(long_one.has_value());
  EXPECT_NE(long_one.error().text.find("at most 107 bytes"), std::string::npos) << long_one.error().text;
}

}  // namespace
}  // namespace quorate::posix
