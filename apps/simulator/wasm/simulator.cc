// The simulator as a WebAssembly module; simulator.mjs calls it. It handles the same requests as `quorate sim serve`.
// In addition, "run/PROTOCOL/SEED" returns the output of `quorate sim run --consensus PROTOCOL --seed SEED`.
//
// The caller writes a request to the buffer that question_place() returns, and calls respond(). If that returns true,
// the response is the response_size() bytes at response_begin(). It stays valid until the next request.

#include <optional>
#include <string>
#include <string_view>

#include "play_api.h"
#include "printed_run.h"
#include "simulated_services.h"

namespace quorate {
namespace {

std::string g_question;
std::string g_response;
PlayHandler g_plays;

std::optional<std::string> print_named_run(std::string_view name, bool is_verbose) {
  const std::optional<NamedRun> run = parse_run_name(name);
  if (!run) {
    return std::nullopt;
  }
  std::string text;
  (void)print_run(service_settings("etcd", run->seed, run->protocol->cores), *run->protocol, is_verbose,
                  [&text](std::string_view line) { text.append(line).append("\n"); });
  return text;
}

std::optional<std::string> response_to(std::string_view question) {
  constexpr std::string_view kNarrationPath = "told/";
  constexpr std::string_view kRun = "run/";
  if (question.starts_with(kNarrationPath)) {
    return print_named_run(question.substr(kNarrationPath.size()), true);
  }
  if (question.starts_with(kRun)) {
    return print_named_run(question.substr(kRun.size()), false);
  }
  return g_plays.respond(question);
}

}  // namespace

[[clang::export_name("question_place")]] char* question_place(std::size_t size) {
  g_question.assign(size, '\0');
  return g_question.data();
}

[[clang::export_name("respond")]] bool respond() {
  std::optional<std::string> found = response_to(g_question);
  g_response = found ? std::move(*found) : std::string();
  return found.has_value();
}

[[clang::export_name("response_begin")]] const char* response_begin() { return g_response.data(); }
[[clang::export_name("response_size")]] std::size_t response_size() { return g_response.size(); }

}  // namespace quorate
