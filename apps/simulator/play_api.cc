#include "play_api.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "codec/json.h"
#include "play_link.h"
#include "ranges/sim/range_play.h"
#include "simulated_protocols.h"
#include "simulator/play/playground.h"
#include "step_writer.h"
#include "zookeeper/sim/lock_play.h"

namespace quorate {
namespace {

constexpr std::size_t kMaxPlayBytes = 4U << 20;
/// The maximum length of a run. This limits the time and memory that a request needs.
constexpr std::uint64_t kMaxPlaySteps = 20'000;
constexpr std::size_t kCachedRuns = 4;
constexpr std::uint64_t kDefaultCount = 200;

/// Returns the numeric value of the query parameter `name` ("NAME="), or `otherwise` if it is missing.
std::uint64_t number_in(std::string_view query, std::string_view name, std::uint64_t otherwise) {
  const std::size_t at = query.find(name);
  if (at == std::string_view::npos) {
    return otherwise;
  }
  std::uint64_t value = otherwise;
  std::from_chars(query.data() + at + name.size(), query.data() + query.size(), value);
  return value;
}

/// Returns a JSON list of all protocols.
std::string list_protocols() {
  std::vector<std::string> protocols;
  for (const consensus::Protocol* protocol : simulated_protocols()) {
    protocols.push_back(json::Object().text("name", protocol->name()).flag("log", protocol->keeps_log()).done());
  }
  return json::list(protocols);
}

}  // namespace

/// A run that has been played up to the last requested step.
class PlayHandler::Replay {
 public:
  Replay(std::string name, PlayLink link) : name_(std::move(name)), link_(std::move(link)) {
    if (link_.kind == PlayLink::Kind::lock) {
      service_ = std::make_unique<play::LockPlay>(link_.protocol->cores);
    } else if (link_.kind == PlayLink::Kind::ranges) {
      service_ = std::make_unique<play::RangePlay>(link_.protocol->cores);
    } else if (link_.scenario) {
      playground_ = std::make_unique<play::Playground>(*link_.protocol, *link_.scenario);
    } else {
      playground_ = std::make_unique<play::Playground>(*link_.protocol, link_.seed, link_.nodes);
    }
  }

  [[nodiscard]] bool can_continue(std::string_view name, std::uint64_t from) const {
    return name == name_ && from >= step_;
  }

  [[nodiscard]] std::string steps(std::uint64_t from, std::uint64_t count) {
    return service_ ? steps_of(*service_, *service_, from, count)
                    : steps_of(*playground_, StepWriter(*playground_), from, count);
  }

 private:
  [[nodiscard]] std::string steps_of(auto& run, auto&& writer, std::uint64_t from, std::uint64_t count) {
    const std::uint64_t end = std::min(from + std::min(count, kMaxPlaySteps), kMaxPlaySteps);
    std::string_view ended = "";
    std::string text;
    for (;; ++step_) {
      if (step_ >= from) {
        text += (text.empty() ? "" : ",\n") + writer.describe(step_);
      }
      if (step_ + 1 >= end || text.size() > kMaxPlayBytes) {
        ended = step_ + 1 >= kMaxPlaySteps ? "limit" : "";
        break;
      }
      if (actions_ < link_.actions.size() && link_.actions[actions_].step == step_) {
        run.act(link_.actions[actions_++].command);
      } else if (!run.step()) {
        ended = playground_ && !playground_->is_free() ? "scenario" : "still";
        break;
      }
    }
    return json::Object()
        .text("ended", ended)
        .flag("log", link_.protocol->keeps_log())
        .flag("members", playground_ && playground_->can_change_members())
        .add("steps", "[\n" + text + "\n]")
        .done();
  }

  const std::string name_;
  const PlayLink link_;
  std::unique_ptr<play::Playground> playground_;  ///< exactly one of this and service_ is set
  std::unique_ptr<play::ServicePlay> service_;
  std::uint64_t step_ = 0;   ///< the current step
  std::size_t actions_ = 0;  ///< the number of actions performed so far
};

PlayHandler::PlayHandler() = default;
PlayHandler::~PlayHandler() = default;

std::optional<std::string> PlayHandler::respond(std::string_view question) {
  constexpr std::string_view kPlay = "play/";
  const std::string_view path = question.substr(0, question.find('?'));
  if (path == "protocols") {
    return list_protocols();
  }
  std::optional<PlayLink> link = path.starts_with(kPlay) ? parse_play_link(path.substr(kPlay.size())) : std::nullopt;
  if (!link) {
    return std::nullopt;
  }
  const std::string_view query = question.substr(path.size());
  const std::uint64_t from = number_in(query, "from=", 0);
  auto replay = std::ranges::find_if(latest_, [&](const auto& one) { return one->can_continue(path, from); });
  if (replay == latest_.end()) {
    latest_.resize(std::min(latest_.size(), kCachedRuns - 1));
    replay = latest_.insert(latest_.begin(), std::make_unique<Replay>(std::string(path), *std::move(link)));
  }
  return (*replay)->steps(from, number_in(query, "count=", kDefaultCount));
}

}  // namespace quorate
