#include "cluster/finding.h"

#include <ranges>

#include "base/quoting.h"

namespace quorate {
namespace {

const char* text_of_urgency(Urgency urgency) {
  switch (urgency) {
    case Urgency::now: return "now";
    case Urgency::soon: return "soon";
    case Urgency::later: return "later";
  }
  return "";
}

json::Object finding_as_json(const Finding& finding) {
  json::Object out;
  out.text("urgency", text_of_urgency(finding.urgency))
      .text("kind", finding.kind)
      .text("service", finding.service)
      .text("headline", finding.headline)
      .text("means", finding.impact)
      .text("do", finding.advice);
  return out;
}

}  // namespace

std::string describe_problems(const std::vector<Problem>& problems) {
  constexpr std::size_t kMaxConsequences = 5;
  std::string text;
  std::size_t number = 0;
  for (const auto& [cause, consequences, is_warning] : problems) {
    text +=
        std::to_string(++number) + ". [" + text_of_urgency(cause.urgency) + "] " + terminal_text(cause.headline) + "\n";
    for (const Finding& consequence : std::views::take(consequences, kMaxConsequences)) {
      text += "   consequence: " + terminal_text(consequence.headline) + "\n";
    }
    if (consequences.size() > kMaxConsequences) {
      text += "   consequences not shown: " + std::to_string(consequences.size() - kMaxConsequences) + "\n";
    }
    text += cause.impact.empty() ? "" : "   impact: " + terminal_text(cause.impact) + "\n";
    text += cause.advice.empty() ? "" : "   action: " + terminal_text(cause.advice) + "\n";
  }
  return text;
}

std::string problems_as_json(const std::vector<Problem>& problems) {
  return json::list(problems, [](const Problem& problem) {
    return finding_as_json(problem.cause)
        .flag("is_warning", problem.is_warning)
        .add("consequences",
             json::list(problem.consequences, [](const Finding& one) { return finding_as_json(one).done(); }))
        .done();
  });
}

void add_diagnosis(const doctor::Diagnosis& diagnosis, json::Object& out) {
  out.add("findings", problems_as_json(diagnosis.problems))
      .add("tolerated_failures", diagnosis.tolerated_failures ? std::to_string(*diagnosis.tolerated_failures) : "null")
      .text("tolerance", diagnosis.tolerance_text());
}

}  // namespace quorate
