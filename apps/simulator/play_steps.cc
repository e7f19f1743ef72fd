#include "play_steps.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "base/text.h"
#include "codec/json.h"
#include "simulated_protocols.h"
#include "testing/play/playground.h"
#include "testing/scenarios/catalogue.h"
#include "testing/scenarios/describe.h"

namespace quorate {
namespace {

constexpr std::size_t kMaxPlayBytes = 4U << 20;
constexpr std::size_t kMaxWordBytes = 24;
constexpr std::size_t kShownEntries = 40;  // as many as logs.js shows
constexpr std::uint64_t kDefaultCount = 200;

std::vector<std::string_view> parts_of(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

bool is_plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '=';
}

std::string digits(std::uint64_t value) { return std::to_string(value); }

/// Milliseconds with one decimal.
std::string milliseconds_of(Duration time) {
  const auto tenths = static_cast<std::uint64_t>(time.count() / 100'000);
  return digits(tenths / 10) + "." + digits(tenths % 10);
}

std::string_view kind_name(scenarios::NodeEvent::Kind kind) {
  using Kind = scenarios::NodeEvent::Kind;
  switch (kind) {
    case Kind::sent: return "sent";
    case Kind::lost: return "lost";
    case Kind::arrived: return "arrived";
    case Kind::missed: return "missed";
    case Kind::wrote: return "wrote";
    case Kind::durable: return "durable";
    case Kind::role: return "role";
    case Kind::trace_pointed: return "trace";
    case Kind::began: return "began";
    case Kind::ended: return "ended";
    case Kind::said: break;
  }
  return "said";
}

std::string to_json(const scenarios::NodeEvent& one) {
  json::Object object;
  object.text("kind", kind_name(one.kind));
  if (!one.node.is_none()) {
    object.number("node", one.node.value());
  }
  if (!one.other.is_none()) {
    object.number("other", one.other.value());
  }
  if (one.kind == scenarios::NodeEvent::Kind::role) {
    object.text("role", consensus::name_of(one.role));
  }
  return object.text("text", one.text).done();
}

/// The content of a node's memory or disk.
std::string to_json(const scenarios::Disk& disk, const consensus::Protocol& protocol) {
  json::Object object;
  object.text("state", protocol.describe_state(disk.state.view()));
  if (!protocol.keeps_log()) {
    std::vector<std::string> cells;
    for (const auto& [name, blob] : disk.cells) {
      cells.push_back(json::texts({name, protocol.describe_cell(name, blob.view())}));
    }
    return object.add("cells", json::list(cells)).done();
  }
  auto entry = disk.log.end();
  for (std::size_t i = 0; i < kShownEntries && entry != disk.log.begin(); ++i) {
    --entry;
  }
  std::string log;  // appended to one string, because building the log takes most of a step's time
  for (; entry != disk.log.end(); ++entry) {
    const std::string words = scenarios::words(entry->second);
    log += log.empty() ? "[" : ",[";
    log += digits(entry->first.value());
    log += ",\"";
    log += scenarios::words(entry->second.id.term);
    log += "\",";
    log += json::text(std::string_view(words).substr(words.find(' ') + 1));
    log += "]";
  }
  return object.number("base", disk.discarded.index.value()).add("log", "[" + log + "]").done();
}

std::string links_json(const play::Playground::Links& links) {
  std::vector<std::string> pairs;
  for (const auto& [from, to] : links) {
    pairs.push_back("[" + digits(from.value()) + "," + digits(to.value()) + "]");
  }
  return json::list(pairs);
}

/// Writes steps, each as its difference from the one before.
class StepWriter {
 public:
  explicit StepWriter(const play::Playground& playground) : playground_(playground) {}

  void add(std::uint64_t number_of_step) {
    const play::Step& step = playground_.last_step();
    const scenarios::Cluster& cluster = playground_.cluster();
    json::Object object;
    object.number("step", number_of_step).add("at", milliseconds_of(step.at)).text("cause", step.cause);
    object.add("nodeEvents", json::list(step.node_events, [](const auto& one) { return to_json(one); }));
    if (!step.comment.empty()) {
      object.text("comment", step.comment);
    }
    add_if_new(object, "free", json::boolean(playground_.is_free()));
    add_if_new(object, "cut", links_json(cluster.cut_links));
    add_if_new(object, "slow", links_json(playground_.slow_links()));
    add_if_new(object, "count", digits(cluster.node_ids().size()));
    json::Object nodes;
    for (const NodeId node : cluster.node_ids()) {
      add_node(nodes, node);
    }
    object.add("nodes", nodes.done());
    add_flights(object);
    text_ += (text_.empty() ? "" : ",\n") + object.done();
  }

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  void add_if_new(json::Object& object, const std::string& name, std::string value, const std::string& place = "") {
    if (std::string& last = last_[place + name]; last != value) {
      object.add(name, value);
      last = std::move(value);
    }
  }

  /// Adds the node if it has changed. Its memory and its disk make up most of the text, so an unchanged one is left
  /// out.
  void add_node(json::Object& nodes, NodeId node) {
    const scenarios::Cluster& cluster = playground_.cluster();
    const std::string name = digits(node.value());
    json::Object object;
    object.flag("up", cluster.is_alive(node)).flag("hangs", playground_.hangs(node));
    if (playground_.is_removed(node)) {
      object.flag("removed", true);
    }
    if (cluster.is_alive(node)) {
      const consensus::CoreStatus status = cluster.core(node).status();
      object.text("role", consensus::name_of(status.role))
          .text("term", scenarios::words(status.term))
          .number("leader", status.leader.value())
          .number("commit", status.commit.value())
          .flag("voter", status.membership.is_voter(node));
      if (const auto timer = playground_.election_timer(node); playground_.is_free() && timer.due > Duration()) {
        object.add("timer", "[" + milliseconds_of(timer.set) + "," + milliseconds_of(timer.due) + "]");
      }
      add_if_new(object, "memory", to_json(cluster.written(node), cluster.protocol()), name);
    } else {
      last_.erase(name + "memory");
    }
    add_if_new(object, "disk", to_json(cluster.durable(node), cluster.protocol()), name);
    add_if_new(nodes, name, object.done());
  }

  void add_flights(json::Object& object) {
    std::vector<std::string> sent;
    std::vector<std::string> gone;
    for (const auto& [id, flight] : playground_.flights()) {
      if (flights_.insert(id).second) {
        sent.push_back("[" + digits(id) + "," + digits(flight.from.value()) + "," + digits(flight.to.value()) + "," +
                       milliseconds_of(flight.sent) + "," + milliseconds_of(flight.due) + "," +
                       json::text(flight.text) + "]");
      }
    }
    std::erase_if(flights_, [&](std::uint64_t id) {
      const bool is_gone = !playground_.flights().contains(id);
      if (is_gone) {
        gone.push_back(digits(id));
      }
      return is_gone;
    });
    object.add("sent", json::list(sent)).add("gone", json::list(gone));
  }

  const play::Playground& playground_;
  std::map<std::string, std::string> last_;
  std::set<std::uint64_t> flights_;
  std::string text_;
};

bool parse_begin(std::string_view begin, PlayLink& link) {
  const std::vector<std::string_view> parts = parts_of(begin, '-');
  if (const std::optional<std::uint64_t> seed = parse_number(parts[0])) {
    link.seed = *seed;
    link.nodes = parts.size() == 2 ? parse_number(parts[1]).value_or(0) : link.nodes;
    return parts.size() <= 2 && link.nodes >= 1 && link.nodes <= play::Playground::kMaxNodes;
  }
  for (const EmbeddedText& scenario : scenarios::find_scenarios(begin, link.protocol->name())) {
    if (scenario.name == begin) {
      link.scenario = scenario;
    }
  }
  return link.scenario.has_value();
}

/// The number after "NAME=" in the query.
std::uint64_t number_in(std::string_view query, std::string_view name, std::uint64_t otherwise) {
  const std::size_t at = query.find(name);
  if (at == std::string_view::npos) {
    return otherwise;
  }
  std::uint64_t value = otherwise;
  std::from_chars(query.data() + at + name.size(), query.data() + query.size(), value);
  return value;
}

/// All protocols with their scenarios.
std::string list_all() {
  std::vector<std::string> protocols;
  for (const consensus::Protocol* protocol : simulated_protocols()) {
    std::vector<std::string> found;
    for (const EmbeddedText& scenario : scenarios::scenario_texts()) {
      if (scenario.folder == protocol->name()) {
        found.push_back(json::texts({std::string(scenario.name), scenarios::title_of(scenario)}));
      }
    }
    protocols.push_back(json::Object()
                            .text("name", protocol->name())
                            .flag("log", protocol->keeps_log())
                            .add("scenarios", json::list(found))
                            .done());
  }
  return json::list(protocols);
}

}  // namespace

std::optional<PlayLink> parse_play_link(std::string_view text) {
  const std::vector<std::string_view> parts = parts_of(text, '/');
  PlayLink link;
  link.protocol = find_simulated(parts[0]);
  if (link.protocol == nullptr || parts.size() < 2 || parts.size() > 3 || !parse_begin(parts[1], link)) {
    return std::nullopt;
  }
  if (parts.size() == 2 || parts[2].empty()) {
    return link;
  }
  for (const std::string_view action : parts_of(parts[2], ',')) {
    const std::size_t colon = action.find(':');
    const std::optional<std::uint64_t> step = parse_number(action.substr(0, colon));
    if (colon == std::string_view::npos || !step || (!link.actions.empty() && *step <= link.actions.back().step) ||
        link.actions.size() == kMaxPlayActions) {
      return std::nullopt;
    }
    std::string words;
    for (const std::string_view word : parts_of(action.substr(colon + 1), '.')) {
      if (word.empty() || word.size() > kMaxWordBytes || !std::ranges::all_of(word, is_plain)) {
        return std::nullopt;
      }
      words += (words.empty() ? "" : " ") + std::string(word);
    }
    link.actions.push_back({*step, std::move(words)});
  }
  return link;
}

/// A run that has been played up to the last step that the page asked for.
class PlayAnswers::Replay {
 public:
  Replay(std::string name, PlayLink link)
      : name_(std::move(name)),
        link_(std::move(link)),
        playground_(link_.scenario ? std::make_unique<play::Playground>(*link_.protocol, *link_.scenario)
                                   : std::make_unique<play::Playground>(*link_.protocol, link_.seed, link_.nodes)) {}

  [[nodiscard]] bool can_continue(std::string_view name, std::uint64_t from) const {
    return name == name_ && from >= step_;
  }

  [[nodiscard]] std::string steps(std::uint64_t from, std::uint64_t count) {
    StepWriter writer(*playground_);
    const std::uint64_t end = std::min(from + std::min(count, kMaxPlaySteps), kMaxPlaySteps);
    std::string_view ended = "";
    for (;; ++step_) {
      if (step_ >= from) {
        writer.add(step_);
      }
      if (step_ + 1 >= end || writer.text().size() > kMaxPlayBytes) {
        ended = step_ + 1 >= kMaxPlaySteps ? "limit" : "";
        break;
      }
      if (!go_on()) {
        ended = playground_->is_free() ? "still" : "scenario";
        break;
      }
    }
    return R"({"ended":)" + json::text(ended) + R"(,"log":)" + json::boolean(link_.protocol->keeps_log()) +
           ",\"members\":" + json::boolean(playground_->can_change_members()) + ",\"steps\":[\n" + writer.text() +
           "\n]}";
  }

 private:
  /// Carries out one step or action. Returns false if the run is over.
  [[nodiscard]] bool go_on() {
    if (actions_ < link_.actions.size() && link_.actions[actions_].step == step_) {
      playground_->act(link_.actions[actions_++].words);
      return true;
    }
    return playground_->step();
  }

  const std::string name_;
  const PlayLink link_;
  const std::unique_ptr<play::Playground> playground_;
  std::uint64_t step_ = 0;   ///< the current step
  std::size_t actions_ = 0;  ///< the number of actions carried out so far
};

PlayAnswers::PlayAnswers() = default;
PlayAnswers::~PlayAnswers() = default;

std::optional<std::string> PlayAnswers::answer(std::string_view question) {
  constexpr std::string_view kPlay = "play/";
  const std::string_view path = question.substr(0, question.find('?'));
  if (path == "scenarios") {
    return list_all();
  }
  std::optional<PlayLink> link = path.starts_with(kPlay) ? parse_play_link(path.substr(kPlay.size())) : std::nullopt;
  if (!link) {
    return std::nullopt;
  }
  const std::string_view query = question.substr(path.size());
  const std::uint64_t from = number_in(query, "from=", 0);
  std::unique_ptr<Replay>& latest = latest_[link->protocol];
  if (latest == nullptr || !latest->can_continue(path, from)) {
    latest = std::make_unique<Replay>(std::string(path), *std::move(link));
  }
  return latest->steps(from, number_in(query, "count=", kDefaultCount));
}

}  // namespace quorate
