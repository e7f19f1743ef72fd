// The simulator as a WebAssembly module; simulator.mjs calls it. It answers the same questions as `quorate sim
// --serve`. Also, "run/PROTOCOL/SEED" returns the output of `quorate sim --protocol PROTOCOL --seed SEED`.
//
// The caller writes a question to the place that question_place() returns, and calls answer(). If that returns true,
// the text is at answer_begin(), answer_size() bytes. It stays until the next question.

#include <optional>
#include <string>
#include <string_view>

#include "play_steps.h"
#include "printed_run.h"

namespace quorate {
namespace {

std::string g_question;
std::string g_answer;
PlayAnswers g_plays;

std::optional<std::string> print_named_run(std::string_view name, bool tells) {
  const std::optional<NamedRun> run = parse_run_name(name);
  if (!run) {
    return std::nullopt;
  }
  std::string text;
  (void)print_run(sim::default_settings(run->seed, run->protocol->cores), *run->protocol, tells,
                  [&text](std::string_view line) { text.append(line).append("\n"); });
  return text;
}

std::optional<std::string> answer_to(std::string_view question) {
  constexpr std::string_view kTold = "told/";
  constexpr std::string_view kRun = "run/";
  return question.starts_with(kTold)  ? print_named_run(question.substr(kTold.size()), true)
         : question.starts_with(kRun) ? print_named_run(question.substr(kRun.size()), false)
                                      : g_plays.answer(question);
}

}  // namespace

[[clang::export_name("question_place")]] char* question_place(std::size_t size) {
  g_question.assign(size, '\0');
  return g_question.data();
}

[[clang::export_name("answer")]] bool answer() {
  std::optional<std::string> found = answer_to(g_question);
  g_answer = found ? std::move(*found) : std::string();
  return found.has_value();
}

[[clang::export_name("answer_begin")]] const char* answer_begin() { return g_answer.data(); }
[[clang::export_name("answer_size")]] std::size_t answer_size() { return g_answer.size(); }

}  // namespace quorate
