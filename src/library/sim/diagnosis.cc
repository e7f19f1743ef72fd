#include "library/sim/diagnosis.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <utility>

namespace quorate::library::simulated {
namespace {

/// Limits the time for shrinking to about that of the default simulation. A count keeps the result reproducible.
constexpr std::size_t kMaxReplayedCommands = 10'000;
constexpr std::size_t kMaxListedCommands = 20;
/// Trial::members is repeated with other random numbers, because a rare random choice may not differ at once.
constexpr std::size_t kTrialsOfMembers = 8;

/// Removes ever shorter ranges of commands while the same rule stays broken: delta debugging (Zeller and Hildebrandt).
Outcome shrink(const Replayer& replayer, Trial trial, Outcome best) {
  std::size_t replayed = 0;
  for (std::size_t length = std::bit_floor(best.commands.size()); length > 0;) {
    const std::size_t before = best.commands.size();
    for (std::size_t from = 0; from < best.commands.size() && replayed < kMaxReplayedCommands;) {
      std::vector<AppliedCommand> fewer = best.commands;
      const auto first = fewer.begin() + static_cast<std::ptrdiff_t>(from);
      fewer.erase(first, first + static_cast<std::ptrdiff_t>(std::min(length, fewer.size() - from)));
      replayed += fewer.size();
      if (Outcome outcome = replayer.replay(trial, fewer); outcome.broken == best.broken) {
        best = std::move(outcome);
      } else {
        from += length;
      }
    }
    length = length == 1 && best.commands.size() < before ? 1 : length / 2;
  }
  return best;
}

std::string explained(const Outcome& outcome) {
  return std::string(outcome.broken->statement) + "\nDetails: " + outcome.details +
         "\nUsual causes: " + std::string(outcome.broken->usual_causes) + "\n";
}

/// Such as " (3.5 h later)"; empty for a short pause.
std::string pause_between(const v1::Step& first, const v1::Step& second) {
  const auto pause = second.time - first.time;
  return pause < std::chrono::seconds(1) ? "" : " (" + sim::rounded_time(pause) + " later)";
}

std::string listed(const std::vector<AppliedCommand>& commands) {
  std::string text = commands.empty() ? "" : "These commands are enough to cause it, starting from an empty state:\n";
  const std::size_t omitted = commands.size() - std::min(commands.size(), kMaxListedCommands);
  if (omitted > 0) {
    text += "  (" + std::to_string(omitted) + " earlier commands)\n";
  }
  for (std::size_t i = omitted; i < commands.size(); ++i) {
    text += "  index " + std::to_string(commands[i].step.index) + ": " + shown(commands[i].bytes);
    if (i > 0) {
      text += pause_between(commands[i - 1].step, commands[i].step);
    }
    text += "\n";
  }
  return text;
}

}  // namespace

std::string diagnose(Replayer replayer, const Outcome& failed) {
  if (failed.broken == &kSecondProcess) {
    return explained(failed);
  }
  std::vector trials(kTrialsOfMembers, Trial::members);
  trials.insert(trials.end(), {Trial::restore, Trial::freeze, Trial::reads, Trial::upgrade});
  // A failure of the library is replayed too: a member may have stopped because of its state machine.
  for (const Trial trial : failed.broken == &kSameInAllProcesses ? std::vector{Trial::second_process} : trials) {
    if (Outcome outcome = replayer.replay(trial, failed.commands);
        outcome.broken != nullptr && outcome.broken != &kLibrary) {
      outcome = shrink(replayer, trial, std::move(outcome));
      return explained(outcome) + listed(outcome.commands);
    }
    ++replayer.seed;
  }
  return explained(failed) + "The same commands do not fail without the cluster, so they were not shrunk.\n";
}

}  // namespace quorate::library::simulated
