#include "cluster/finding.h"

#include "codec/json.h"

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

}  // namespace

std::string describe_findings(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text += std::to_string(&finding - findings.data() + 1) + ". [" + text_of_urgency(finding.urgency) + "] " +
            finding.headline + "\n";
    text += finding.impact.empty() ? "" : "   impact: " + finding.impact + "\n";
    text += finding.advice.empty() ? "" : "   action: " + finding.advice + "\n";
  }
  return text;
}

std::string findings_as_json(const std::vector<Finding>& findings) {
  std::vector<std::string> all;
  for (const Finding& finding : findings) {
    all.push_back(json::Object()
                      .text("urgency", text_of_urgency(finding.urgency))
                      .text("kind", finding.kind)
                      .text("service", finding.service)
                      .text("headline", finding.headline)
                      .text("means", finding.impact)
                      .text("do", finding.advice)
                      .done());
  }
  return json::list(all);
}

}  // namespace quorate
