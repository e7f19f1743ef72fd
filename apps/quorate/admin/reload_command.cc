#include "admin/reload_command.h"

#include <chrono>
#include <limits>
#include <optional>

#include "server/command_line/command_line.h"
#include "server/command_line/output.h"
#include "server/process/reload_request.h"

namespace quorate {

int reload_command(std::span<const std::string> arguments) {
  constexpr const char* kCommand = "quorate reload";
  int process = 0;
  int wait_s = 30;
  CLI::App app("make a member on this machine reload its log level and allowed names", kCommand);
  app.add_option("PID", process, "the member's process ID")
      ->required()
      ->check(CLI::Range(1, std::numeric_limits<int>::max()));
  add_seconds_flag(app, "--wait", wait_s, "seconds to wait for the member's response");
  app.footer(
      "It sends SIGHUP, and waits for the outcome. Run it as root or as the member's user. `systemctl reload quorate` "
      "runs it for you.\n"
      "The member's log says what has changed, and what needs a restart. The exit code is 1 if the member has not "
      "reloaded its settings.");
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  const Result<server::ReloadOutcome> outcome = server::request_reload(process, std::chrono::seconds(wait_s));
  if (!outcome) {
    return print_error(kCommand, outcome.error().text);
  }
  switch (*outcome) {
    case server::ReloadOutcome::applied: print_line("reloaded the settings"); return 0;
    case server::ReloadOutcome::needs_restart:
      print_line("reloaded the settings, but some need a restart; the member's log names them");
      return 0;
    case server::ReloadOutcome::no_file:
      return print_error(kCommand,
                         "the member has no file that it could read again; start it with --config-file or "
                         "QUORATE_ENVIRONMENT_FILE, and without a pipe");
    case server::ReloadOutcome::refused: break;
  }
  return print_error(kCommand, "the member has refused the settings, and nothing has changed; its log says why");
}

}  // namespace quorate
