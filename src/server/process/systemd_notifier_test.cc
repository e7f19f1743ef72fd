// Checks the messages sent to systemd, using a socket that the test owns.

#include "server/process/systemd_notifier.h"

#include <array>
#include <cstring>
#include <map>
#include <string>

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "testing/fakes/loop.h"

namespace quorate::server {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): durations read as words

/// A datagram socket with an abstract name, as systemd uses in containers.
class SystemdNotifierTest : public ::testing::Test {
 protected:
  SystemdNotifierTest() : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path + 1, name_.data() + 1, name_.size() - 1);
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_.size());
    EXPECT_EQ(::bind(socket_.get(), static_cast<const sockaddr*>(static_cast<const void*>(&address)), size), 0);
    variables_["NOTIFY_SOCKET"] = name_;
  }
  void begin() {
    const auto variable = [this](const char* name) {
      const auto found = variables_.find(name);
      return found == variables_.end() ? nullptr : found->second.c_str();
    };
    notifier_.emplace(variable, time_, time_);
  }
  std::string heard() {
    std::string all;
    std::array<char, 256> message{};
    for (ssize_t size = 0; (size = ::recv(socket_.get(), message.data(), message.size(), 0)) > 0;) {
      all.append(message.data(), static_cast<std::size_t>(size));
    }
    return all;
  }

  const std::string name_ = "@quorate-notifier-test-" + std::to_string(::getpid());
  posix::Descriptor socket_;
  std::map<std::string, std::string> variables_;
  fakes::TestLoop time_;
  std::optional<SystemdNotifier> notifier_;
};

TEST_F(SystemdNotifierTest, ReadyAndStopping) {
  begin();
  time_.pass(1h);
  EXPECT_EQ(heard(), "") << "no watchdog was asked for";
  notifier_->ready();
  EXPECT_EQ(heard(), "READY=1\n");
  notifier_->stopping();
  EXPECT_EQ(heard(), "STOPPING=1\n");
}

TEST_F(SystemdNotifierTest, TheWatchdogGetsTwoMessagesInEachInterval) {
  variables_["WATCHDOG_USEC"] = "10000000";
  variables_["WATCHDOG_PID"] = std::to_string(::getpid());
  begin();
  EXPECT_EQ(heard(), "") << "the loop does not run yet";
  time_.pass(0s);
  EXPECT_EQ(heard(), "WATCHDOG=1\n");
  time_.pass(4s);
  EXPECT_EQ(heard(), "");
  time_.pass(1s);
  EXPECT_EQ(heard(), "WATCHDOG=1\n");
  notifier_.reset();
  EXPECT_FALSE(time_.fire_next(Instant::max()));
}

TEST_F(SystemdNotifierTest, AWatchdogForAnotherProcessIsIgnored) {
  variables_["WATCHDOG_USEC"] = "10000000";
  variables_["WATCHDOG_PID"] = "1";
  begin();
  EXPECT_EQ(heard(), "");
  EXPECT_FALSE(time_.fire_next(Instant::max()));
}

TEST_F(SystemdNotifierTest, WithoutASocketNothingIsSent) {
  variables_.erase("NOTIFY_SOCKET");
  variables_["WATCHDOG_USEC"] = "10000000";
  begin();
  notifier_->ready();
  EXPECT_EQ(heard(), "");
  EXPECT_FALSE(time_.fire_next(Instant::max()));
}

}  // namespace
}  // namespace quorate::server
