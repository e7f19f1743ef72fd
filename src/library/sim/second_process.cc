#include "library/sim/second_process.h"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <thread>

#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "library/sim/history.h"

namespace quorate::library::simulated {
namespace {

using Message = SecondProcess::Message;

constexpr const char* kCallVariable = "QUORATE_SIMULATE_CALL";
constexpr int kInheritedSocket = 3;

const std::time_t g_program_start = std::time(nullptr);

/// Calls `transfer`, which is send() or recv(), until it has moved all of `bytes`.
bool transfer_all(auto transfer, int socket, std::string& bytes) {
  for (std::size_t done = 0; done < bytes.size();) {
    const ssize_t moved = transfer(socket, bytes.data() + done, bytes.size() - done, MSG_NOSIGNAL);
    if (moved > 0) {
      done += static_cast<std::size_t>(moved);
    } else if (moved == 0 || errno != EINTR) {
      return false;
    }
  }
  return true;
}

/// A message is the number of its parts, and then the size and the bytes of each.
bool send_message(int socket, const Message& message) {
  std::string bytes = with_number(message.size(), "");
  for (const std::string& part : message) {
    bytes += with_number(part.size(), part);
  }
  return transfer_all(&send, socket, bytes);
}

std::optional<Message> receive_message(int socket) {
  bool is_open = true;
  const auto next = [&](std::size_t size) {
    std::string bytes(size, '\0');
    is_open = is_open && transfer_all(&recv, socket, bytes);
    return bytes;
  };
  Message message(number_before(next(kNumberBytes)));
  for (std::string& part : message) {
    part = next(number_before(next(kNumberBytes)));
  }
  return is_open ? std::optional(std::move(message)) : std::nullopt;
}

/// Starts this program again. Returns 0 if that fails.
pid_t start_again(std::string variable, int socket) {
  std::vector<std::string> words;
  std::ifstream command_line("/proc/self/cmdline");
  for (std::string word; std::getline(command_line, word, '\0');) {
    words.push_back(word);
  }
  std::vector<char*> arguments;
  for (std::string& word : words) {
    arguments.push_back(word.data());
  }
  arguments.push_back(nullptr);
  std::vector<char*> environment = {variable.data()};
  for (char** next = environ; environment.back() != nullptr; ++next) {
    environment.push_back(*next);
  }
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, socket, kInheritedSocket);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    posix_spawn_file_actions_addopen(&files, standard, "/dev/null", O_RDWR, 0);
  }
  pid_t process = 0;
  const int error = posix_spawn(&process, "/proc/self/exe", &files, nullptr, arguments.data(), environment.data());
  posix_spawn_file_actions_destroy(&files);
  return error == 0 ? process : 0;
}

}  // namespace

SecondProcess::SecondProcess(const std::string& call) {
  while (std::time(nullptr) == g_program_start) {  // so that a global that is initialized with time() differs
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  if (int ends[2]; socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0) {
    socket_ = ends[0];
    process_ = start_again(kCallVariable + ("=" + call), ends[1]);
    close(ends[1]);
  }
}

SecondProcess::~SecondProcess() {
  if (process_ != 0) {
    kill(process_, SIGKILL);
    waitpid(process_, nullptr, 0);
  }
  close(socket_);
}

std::optional<Message> SecondProcess::ask(const Message& request) const {
  return send_message(socket_, request) ? receive_message(socket_) : std::nullopt;
}

std::optional<std::string> SecondProcess::call_to_serve() {
  const char* const call = std::getenv(kCallVariable);
  return call == nullptr ? std::nullopt : std::optional<std::string>(call);
}

void SecondProcess::serve(const std::function<Message(const Message&)>& answer) {
  while (const std::optional<Message> request = receive_message(kInheritedSocket)) {
    send_message(kInheritedSocket, answer(*request));
  }
  _exit(0);
}

}  // namespace quorate::library::simulated
