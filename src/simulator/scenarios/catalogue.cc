#include "simulator/scenarios/catalogue.h"

#include <map>
#include <optional>
#include <sstream>
#include <utility>

#include "simulator/scenarios/sequence_diagram.h"
#include "simulator/scenarios/transcript.h"

namespace quorate::scenarios {

namespace {

bool is_alphanumeric(char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'); }

/// True if `text` has `id` as a whole word: "R-05" is in "R-05, R-06: ...", but not in "XR-05" or "R-051".
bool names(std::string_view text, std::string_view id) {
  for (std::size_t at = text.find(id); at != std::string_view::npos; at = text.find(id, at + 1)) {
    const bool begins = at == 0 || !is_alphanumeric(text[at - 1]);
    const bool ends = at + id.size() == text.size() || !is_alphanumeric(text[at + id.size()]);
    if (begins && ends) {
      return true;
    }
  }
  return false;
}

/// Prints one scenario: its comments verbatim, and each command followed by its events as a sequence diagram.
class ScenarioPrinter {
 public:
  ScenarioPrinter(const consensus::Protocol& protocol, const SequenceDiagram::Print& print)
      : print_(print), transcript_(protocol) {}

  /// Prints a comment line of the scenario, preceded by the contents of any disks that have changed.
  void comment(const std::string& line) {
    if (diagram_) {
      show_disks();
    }
    print_(line);
  }

  void command(const std::string& command) {
    const std::vector<NodeEvent> happened = transcript_.run(command);
    if (!diagram_ || command.starts_with("nodes ")) {
      flush();
      print_("> " + command);
      diagram_.emplace(transcript_.cluster().node_ids(), print_);
      disks_.clear();
      diagram_->draw_legend();
      diagram_->draw_header();
      return;
    }
    diagram_->say("> " + command);
    for (const NodeEvent& event : happened) {
      if (is_quiet(command)) {
        diagram_->note(event);
      } else {
        diagram_->draw(event);
      }
    }
    diagram_->flush();
  }

  /// Prints the disks that have changed since they were last shown.
  void show_disks() {
    flush();
    for (const NodeId node : transcript_.cluster().node_ids()) {
      std::string content = transcript_.cluster().format_disk(node);
      if (const std::string before = std::exchange(disks_[node], content); before != content) {
        print_("disk of " + name_of(node) + ": " + content);
      }
    }
  }

  [[nodiscard]] std::vector<std::string> end() {
    show_disks();
    transcript_.end();
    return transcript_.problems();
  }

 private:
  void flush() {
    if (diagram_) {
      diagram_->flush();
    }
  }

  const SequenceDiagram::Print& print_;
  Transcript transcript_;
  std::optional<SequenceDiagram> diagram_;
  std::map<NodeId, std::string> disks_;  ///< the text that was last shown for each disk
};

}  // namespace

std::string title_of(const EmbeddedText& scenario) {
  std::string said;
  std::istringstream lines{std::string(scenario.text)};
  for (std::string line; std::getline(lines, line) && line.starts_with("# ");) {
    said += (said.empty() ? "" : " ") + line.substr(2);
  }
  for (std::size_t i = 0; i + 1 < said.size(); ++i) {
    if (said[i] == '.' && said[i + 1] == ' ') {
      return said.substr(0, i + 1);
    }
  }
  return said;
}

std::vector<EmbeddedText> find_scenarios(std::string_view name_or_id, std::string_view protocol) {
  std::vector<EmbeddedText> found;
  const bool is_id = name_or_id.size() > 2 && name_or_id[1] == '-';
  for (const EmbeddedText& scenario : scenario_texts()) {
    const bool is_of_protocol = protocol.empty() || scenario.folder == protocol;
    const auto is_wanted = [&] { return scenario.name == name_or_id || (is_id && names(scenario.text, name_or_id)); };
    if (is_of_protocol && is_wanted()) {
      found.push_back(scenario);
    }
  }
  return found;
}

bool play_scenario(const consensus::Protocol& protocol, const EmbeddedText& scenario,
                   const std::function<void(std::string_view)>& print) {
  ScenarioPrinter printer(protocol, print);
  std::istringstream lines{std::string(scenario.text)};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("> ")) {
      printer.command(line.substr(2));
    } else if (!line.starts_with("  ")) {
      printer.comment(line);
    }
  }
  const std::vector<std::string> problems = printer.end();
  for (const std::string& problem : problems) {
    print("VIOLATION " + problem);
  }
  const bool is_own = scenario.folder == protocol.name();
  const bool is_different = is_own && replay(protocol, std::string(scenario.text)).text != scenario.text;
  const char* verdict = "no rule was broken";
  if (!problems.empty()) {
    verdict = "a rule was broken";
  } else if (is_different) {
    verdict = "DIFFERENT from the recorded run";
  } else if (is_own) {
    verdict = "as recorded; no rule was broken";
  }
  print(verdict);
  return problems.empty() && !is_different;
}

}  // namespace quorate::scenarios
