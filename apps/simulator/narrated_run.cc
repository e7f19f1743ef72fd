#include "narrated_run.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "env/posix/files.h"
#include "printed_run.h"
#include "server/command_line/executable_path.h"

namespace quorate {
namespace {

constexpr std::size_t kMaxNarrationBytes = 8U << 20;
constexpr auto kNarrationTimeout = std::chrono::seconds(20);

/// Reads until end of file, the size limit or the timeout.
std::string read_output(int pipe) {
  const auto deadline = std::chrono::steady_clock::now() + kNarrationTimeout;
  std::string text;
  std::array<char, 65536> block{};
  while (text.size() < kMaxNarrationBytes) {
    const auto left =
        std::chrono::duration_cast<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd ready{.fd = pipe, .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || ::poll(&ready, 1, static_cast<int>(left.count())) <= 0) {
      break;
    }
    const ssize_t size = ::read(pipe, block.data(), block.size());
    if (size <= 0) {
      break;
    }
    text.append(block.data(), static_cast<std::size_t>(size));
  }
  return text;
}

}  // namespace

std::optional<std::string> narration_of_run(std::string_view run) {
  const std::optional<NamedRun> named = parse_run_name(run);
  if (!named) {
    return std::nullopt;
  }
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return std::nullopt;
  }
  const posix::Descriptor reading(ends[0]);
  posix::Descriptor writing(ends[1]);
  posix_spawn_file_actions_t actions{};
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, writing.get(), STDOUT_FILENO);
  std::array<std::string, 8> args = {
      executable_path(),           "sim",    "run", "--consensus", std::string(named->protocol->name()), "--seed",
      std::to_string(named->seed), "--trace"};
  std::array<char*, args.size() + 1> arguments{};
  std::ranges::transform(args, arguments.begin(), [](std::string& word) { return word.data(); });
  pid_t child = 0;
  const int error = ::posix_spawn(&child, args[0].c_str(), &actions, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0) {
    return std::nullopt;
  }
  // Close our write end, so that the read reaches end of file when the child exits.
  writing = posix::Descriptor(-1);
  std::string text = read_output(reading.get());
  ::kill(child, SIGKILL);  // in case we stopped reading at a limit and the child is still running
  ::waitpid(child, nullptr, 0);
  return text;
}

}  // namespace quorate
