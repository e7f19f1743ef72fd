#pragma once
// A second process of the user's program, which answers the requests of the first.
//
// A fork would inherit the static variables and the addresses of the first process. So the program is started again,
// with the same arguments, and runs from `main` to the same call of `simulate`, like a "threadsafe" death test of
// GoogleTest. It skips the other calls of `simulate`, and its output is discarded. Owned by that call.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

namespace quorate::library::simulated {

class SecondProcess {
 public:
  using Message = std::vector<std::string>;

  /// Starts the process. `call` identifies the call of `simulate` in a way that is the same in both processes.
  explicit SecondProcess(const std::string& call);
  /// Kills the process.
  ~SecondProcess();
  SecondProcess(const SecondProcess&) = delete;
  SecondProcess& operator=(const SecondProcess&) = delete;

  /// Waits for the response. Returns nullopt if the process could not be started, or has ended.
  [[nodiscard]] std::optional<Message> ask(const Message& request) const;

  /// In a second process, the call for which it was started. Otherwise nullopt.
  [[nodiscard]] static std::optional<std::string> call_to_serve();
  /// In a second process, answers requests until the first process ends it.
  [[noreturn]] static void serve(const std::function<Message(const Message&)>& answer);

 private:
  pid_t process_ = 0;  ///< 0 if it could not be started
  int socket_ = -1;
};

}  // namespace quorate::library::simulated
