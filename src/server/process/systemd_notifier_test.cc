// Checks the messages sent to systemd, using a socket that the test owns.

#include "server/process/systemd_notifier.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <string>

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace quorate::server {
namespace {

/// A datagram socket with an abstract name, as systemd uses in containers.
class SystemdNotifierTest : public ::testing::Test {
 protected:
  SystemdNotifierTest() : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path + 1, name_.data() + 1, name_.size() - 1);
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_.size());
    EXPECT_EQ(::bind(socket_.get(), static_cast<const sockaddr*>(static_cast<const void*>(&address)), size), 0);
    variables_["NOTIFY_SOCKET"] = name_;
  }
  SystemdNotifier begin() {
    return SystemdNotifier([this](const char* name) {
      const auto found = variables_.find(name);
      return found == variables_.end() ? nullptr : found->second.c_str();
    });
  }
  /// Waits for the next message that contains `text`, or is `text`. Empty if a thousand others come first.
  std::string next_with(const std::string& text, bool is_whole = false) {
    std::array<char, 4096> bytes{};
    for (int i = 0; i < 1000; ++i) {
      const ssize_t size = ::recv(socket_.get(), bytes.data(), bytes.size(), 0);
      const std::string message(bytes.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
      if (is_whole ? message == text : message.contains(text)) {
        return message;
      }
    }
    return "";
  }

  const std::string name_ = "@quorate-notifier-test-" + std::to_string(::getpid());
  posix::Descriptor socket_;
  std::map<std::string, std::string> variables_;
};

TEST_F(SystemdNotifierTest, ReadyAndStopping) {
  const SystemdNotifier notifier = begin();
  notifier.ready();
  notifier.stopping();
  EXPECT_EQ(next_with("READY"), "READY=1\n");
  EXPECT_EQ(next_with("STOPPING"), "STOPPING=1\n");
}

TEST_F(SystemdNotifierTest, AStartFeedsTheWatchdogAndExtendsTheTimeout) {
  variables_["WATCHDOG_USEC"] = "10000000";
  variables_["WATCHDOG_PID"] = std::to_string(::getpid());
  const SystemdNotifier notifier = begin();
  const std::string first = next_with("STATUS=starting");
  EXPECT_TRUE(first.ends_with("\nEXTEND_TIMEOUT_USEC=10000000\nWATCHDOG=1\n")) << first;
}

TEST_F(SystemdNotifierTest, ALoopWithoutHeartbeatsStarvesTheWatchdog) {
  variables_["WATCHDOG_USEC"] = "40000";
  SystemdNotifier notifier = begin();
  notifier.note_loop_heartbeat();
  notifier.set_activity("");
  EXPECT_EQ(next_with("STATUS=serving\n", /*is_whole=*/true), "STATUS=serving\n");
  std::string message;
  for (int i = 0; i < 1000 && !message.contains("WATCHDOG"); ++i) {  // a full socket drops messages
    notifier.note_loop_heartbeat();
    message = next_with("STATUS");
  }
  EXPECT_EQ(message, "STATUS=serving\nWATCHDOG=1\n");
}

TEST_F(SystemdNotifierTest, AnActivityStaysInItsField) {
  variables_["WATCHDOG_USEC"] = "40000";
  SystemdNotifier notifier = begin();
  notifier.set_activity("two\nREADY=1" + std::string(10'000, 'x'));
  const std::string message = next_with("STATUS=two");
  EXPECT_FALSE(message.contains("\nREADY"));
  EXPECT_TRUE(message.contains("xxx")) << message;
  EXPECT_LT(message.size(), 1000U);
}

TEST_F(SystemdNotifierTest, AWatchdogForAnotherProcessIsIgnored) {
  variables_["WATCHDOG_USEC"] = "10000000";
  variables_["WATCHDOG_PID"] = std::to_string(::getpid() + 1);
  const SystemdNotifier notifier = begin();
  const std::string first = next_with("STATUS=starting");
  EXPECT_TRUE(first.ends_with("\nEXTEND_TIMEOUT_USEC=30000000\n")) << first;
}

TEST_F(SystemdNotifierTest, WithoutASocketItIsDisabled) {
  EXPECT_TRUE(begin().is_enabled());
  variables_.erase("NOTIFY_SOCKET");
  EXPECT_FALSE(begin().is_enabled());
}

}  // namespace
}  // namespace quorate::server
