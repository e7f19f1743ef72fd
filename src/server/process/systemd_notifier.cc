#include "server/process/systemd_notifier.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstring>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/quoting.h"
#include "env/posix/input/text_file.h"
#include "env/posix/read_clock.h"
#include "server/process/progress_check.h"

namespace quorate::server {
namespace {

constexpr Duration kMaxReportInterval = std::chrono::seconds(1);
constexpr int kMinReportsPerTimeout = 4;
/// Takes the place of WatchdogSec= in a unit that has none.
constexpr Duration kDefaultHangTimeout = std::chrono::seconds(30);
constexpr int kTimeoutsOfCpuWithoutIo = 10;
/// systemd drops a whole message that exceeds PIPE_BUF.
constexpr std::size_t kMaxActivityBytes = 500;

std::string value_of(const char* text) { return text == nullptr ? std::string() : std::string(text); }

/// 0 if `text` is not a number.
std::uint64_t number_in(const std::string& text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

struct IoBytes {
  std::uint64_t read = 0;
  std::uint64_t written = 0;
};

/// Reads the kernel's counts of the bytes that have passed through read(2), write(2) and their like: proc_pid_io(5).
class IoCounters {
 public:
  std::optional<IoBytes> of_main_thread() { return read(fmt::format("/proc/self/task/{}/io", ::getpid())); }

  /// Leaves out this object's own reads, which are no progress.
  std::optional<IoBytes> of_process() {
    const std::uint64_t own_bytes = own_bytes_;
    std::optional<IoBytes> bytes = read("/proc/self/io");
    if (bytes) {
      bytes->read -= std::min(bytes->read, own_bytes);
    }
    return bytes;
  }

 private:
  std::optional<IoBytes> read(const std::string& path) {
    const std::string text = posix::read_small_file(path).value_or("");
    own_bytes_ += text.size();
    IoBytes bytes;
    std::string label;
    std::istringstream(text) >> label >> bytes.read >> label >> bytes.written;
    return bytes.read > 0 ? std::optional(bytes) : std::nullopt;  // any process has read its libraries
  }

  std::uint64_t own_bytes_ = 0;
};

std::string io_text(const IoBytes& now, const IoBytes& before) {
  const auto mebibytes = [](std::uint64_t to, std::uint64_t from) {
    return static_cast<double>(to - std::min(to, from)) / (1U << 20);
  };
  return fmt::format(" (read {:.1f} MiB, wrote {:.1f} MiB)", mebibytes(now.read, before.read),
                     mebibytes(now.written, before.written));
}

}  // namespace

SystemdNotifier::SystemdNotifier(const std::function<const char*(const char*)>& variable)
    : socket_name_(value_of(variable("NOTIFY_SOCKET"))) {
  const bool is_unix_socket = socket_name_.starts_with('/') || socket_name_.starts_with('@');
  if (!is_unix_socket || socket_name_.size() >= sizeof(sockaddr_un::sun_path)) {
    return;
  }
  socket_ = posix::Descriptor(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const std::string process = value_of(variable("WATCHDOG_PID"));
  const bool has_watchdog = process.empty() || number_in(process) == static_cast<std::uint64_t>(::getpid());
  const std::uint64_t limit_us = number_in(value_of(variable("WATCHDOG_USEC")));
  if (has_watchdog && limit_us > 0) {
    watchdog_timeout_ = std::chrono::microseconds(limit_us);
  }
  clockid_t main_thread_clock{};
  ::pthread_getcpuclockid(::pthread_self(), &main_thread_clock);
  thread_.emplace("systemd").add([this, main_thread_clock] { report_until_destroyed(main_thread_clock); });
}

SystemdNotifier::~SystemdNotifier() {
  const std::scoped_lock lock(mutex_);
  is_destroyed_ = true;
  wake_.notify_one();
}

void SystemdNotifier::set_activity(std::string activity) {
  activity.resize(std::min(activity.size(), kMaxActivityBytes));
  const std::scoped_lock lock(mutex_);
  activity_ = terminal_text(activity);  // a line break would begin another field of the message
}

void SystemdNotifier::report_until_destroyed(clockid_t main_thread_clock) {
  const Duration timeout = watchdog_timeout_.value_or(kDefaultHangTimeout);
  const Duration interval = std::min(timeout / kMinReportsPerTimeout, kMaxReportInterval);
  ProgressCheck check(kTimeoutsOfCpuWithoutIo * timeout);
  IoCounters counters;
  IoBytes when_serving;
  for (std::unique_lock lock(mutex_); !is_destroyed_;
       wake_.wait_for(lock, interval, [this] { return is_destroyed_; })) {
    std::string status = activity_;
    lock.unlock();
    ActivitySample sample{.main_thread_cpu = posix::read_clock(main_thread_clock)};
    if (const std::uint64_t heartbeats = loop_heartbeats_; heartbeats > 0) {
      sample.loop_heartbeats = heartbeats;
    }
    // While the loop hangs, clients and compactions still keep other threads busy.
    const std::optional<IoBytes> of_process = counters.of_process();
    if (const std::optional<IoBytes> bytes = sample.loop_heartbeats ? counters.of_main_thread() : of_process) {
      sample.io_bytes = bytes->read + bytes->written;
    }
    if (status.empty()) {
      status = "serving";
      when_serving = of_process.value_or(when_serving);
    } else if (of_process) {
      status += io_text(*of_process, when_serving);
    }
    std::string message = "STATUS=" + status + "\n";
    const bool has_progressed = check.has_progressed(sample);
    if (has_progressed && !sample.loop_heartbeats) {
      message += fmt::format("EXTEND_TIMEOUT_USEC={}\n", timeout / std::chrono::microseconds(1));
    }
    if (has_progressed && watchdog_timeout_) {
      message += "WATCHDOG=1\n";
    }
    send(message);
    lock.lock();
  }
}

void SystemdNotifier::send(std::string_view message) const {
  if (!socket_.is_open()) {
    return;
  }
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, socket_name_.data(), socket_name_.size());
  if (address.sun_path[0] == '@') {
    address.sun_path[0] = '\0';  // a name in Linux's abstract namespace, without a file
  }
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_name_.size());
  const auto* const to = static_cast<const sockaddr*>(static_cast<const void*>(&address));
  (void)::sendto(socket_.get(), message.data(), message.size(), MSG_NOSIGNAL, to, size);
}

}  // namespace quorate::server
