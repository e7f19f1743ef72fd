#include "library/sim/history.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>
#include <tuple>

namespace quorate::library::simulated {
namespace {

constexpr std::size_t kShownBytes = 160;
/// Larger states are compared less often, so that on average at most this many bytes are compared per command.
constexpr std::size_t kStateBytesPerCommand = 1024;

/// The kinds of output of a replica, in the order of History::outputs().
constexpr std::array kOutputVerbs = {" replies ", " has the state ", " reads "};

/// Removes a prefix such as "LB-2: " or "I-03: ".
std::string without_rule_id(const std::string& violation) {
  const std::size_t end = violation.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ-0123456789");
  return end != std::string::npos && violation[end] == ':' ? violation.substr(end + 2) : violation;
}

bool is_reordering(std::string one, std::string other) {
  std::ranges::sort(one);
  std::ranges::sort(other);
  return one == other;
}

}  // namespace

std::string with_number(std::uint64_t number, std::string_view bytes) {
  return std::string(reinterpret_cast<const char*>(&number), kNumberBytes).append(bytes);
}

std::uint64_t number_before(std::string_view bytes) {
  std::uint64_t number = 0;
  std::memcpy(&number, bytes.data(), std::min(bytes.size(), kNumberBytes));
  return number;
}

std::string shown(std::string_view bytes, std::size_t focus) {
  const std::size_t from = focus < kShownBytes ? 0 : focus - kShownBytes / 2;
  std::string text = from == 0 ? "\"" : "(from byte " + std::to_string(from) + ") \"";
  for (const char byte : bytes.substr(from, kShownBytes)) {
    char escape[5];
    std::snprintf(escape, sizeof escape, "\\x%02x", static_cast<unsigned char>(byte));
    if (byte == '\n') {
      text += "\\n";
    } else if (byte >= ' ' && byte <= '~') {
      text += std::string(1, byte);
    } else {
      text += escape;
    }
  }
  return text + (from + kShownBytes < bytes.size() ? "\"..." : "\"");
}

std::string contrast(const std::string& first, std::string_view one, const std::string& verb, const std::string& second,
                     std::string_view other) {
  const auto focus = static_cast<std::size_t>(std::ranges::mismatch(one, other).in1 - one.begin());
  return first + verb + shown(one, focus) + ", but " + (second == first ? "later it" : second) + verb +
         shown(other, focus);
}

void History::fail(const Rule& rule, std::uint64_t ordinal, const std::string& what) {
  broken_ = has_failed() ? broken_ : &rule;
  fail(rule.id, ordinal, what);
}

void History::fail(std::string_view rule_id, std::uint64_t ordinal, const std::string& what) {
  if (has_failed()) {
    return;
  }
  result_.checker = rule_id;
  result_.violation = result_.checker + ": " +
                      (ordinal == 0 || ordinal > size() ? "before the first command"
                                                        : "index " + std::to_string(at(ordinal).step.index) +
                                                              ", command " + shown(bytes_of(at(ordinal).command))) +
                      ": " + what;
}

Outcome History::outcome() const {
  Outcome outcome{{}, has_failed() ? broken_ : nullptr, without_rule_id(result_.violation)};
  for (const Entry& entry : entries_) {
    outcome.commands.push_back({entry.step, bytes_of(entry.command)});
  }
  return outcome;
}

// ---- clients --------------------------------------------------------------------------------------------

CommandId History::add_command(std::string bytes) {
  commands_.push_back({std::move(bytes)});
  return commands_.size();
}

void History::on_ruled_out(CommandId id, const std::string& error) {
  Command& command = commands_[id - 1];
  command.last_error = error;
  if (--command.attempts == 0 && command.ordinal != 0) {
    fail("LB-3", command.ordinal, "it was applied, but its client got: " + error);
  }
}

std::uint64_t History::on_completed(CommandId id, const std::string& reply) {
  const std::uint64_t ordinal = commands_[id - 1].ordinal;
  if (ordinal == 0) {
    fail("LB-3", size(), "after it, a client got a reply to " + shown(bytes_of(id)) + ", which no replica has applied");
  } else if (const Entry& entry = at(ordinal); entry.reply != reply) {
    fail("LB-1", ordinal, contrast(entry.who, entry.reply, " has the reply ", "its client", reply));
  }
  return ordinal;
}

// ---- replicas -------------------------------------------------------------------------------------------

void History::on_applied(const std::string& who, std::uint64_t ordinal, const v1::Step& step, CommandId id,
                         const std::string& reply) {
  const auto fields = [](const v1::Step& one) { return std::tie(one.index, one.time, one.random, one.version); };
  if (id == 0 || id > commands_.size() || ordinal > size() + 1) {
    fail("LB-1", size(), "after it, " + who + " applies a command that no client has sent, or in an unknown state");
  } else if (ordinal > size()) {
    append({step, id, reply, who});
  } else if (const Entry& first = at(ordinal); first.command != id || fields(first.step) != fields(step)) {
    fail("LB-1", ordinal,
         who + " applies " + shown(bytes_of(id)) + " with index " + std::to_string(step.index) + " in its place" +
             (first.command == id ? ", with another Step" : ""));
  } else if (first.reply != reply) {
    fail(kSameReplies, ordinal, contrast(first.who, first.reply, " replies ", who, reply));
  }
}

void History::append(Entry entry) {
  const v1::Step before = step_at(size());
  entry.wants_state = ++commands_without_state_ * kStateBytesPerCommand >= last_state_bytes_;
  commands_without_state_ = entry.wants_state ? 0 : commands_without_state_;
  const Entry& added = entries_.emplace_back(std::move(entry));
  Command& command = commands_[added.command - 1];
  if (command.ordinal != 0) {
    fail("LB-3", size(), "it was applied before, at index " + std::to_string(at(command.ordinal).step.index));
  } else if (command.attempts == 0) {
    fail("LB-3", size(), added.who + " applies it, although it must not take effect: " + command.last_error);
  } else if (added.step.index <= before.index || added.step.time < before.time || added.step.version < before.version) {
    fail("LB-4", size(), "its index has not increased, or its time or version has decreased");
  }
  command.ordinal = size();
}

void History::on_state(const std::string& who, std::size_t kind, std::uint64_t ordinal, std::string state) {
  last_state_bytes_ = state.size();
  const auto first = states_.find({ordinal, kind});
  if (first == states_.end()) {
    states_.emplace(std::pair(ordinal, kind), State{std::move(state), who});
  } else if (first->second.bytes != state) {
    const bool follows_gap = ordinal > 1 && !wants_state(ordinal - 1);
    fail(kSameState, ordinal,
         contrast(first->second.who, first->second.bytes, " has the state ", who, state) +
             (follows_gap
                  ? ". The state is large and not compared after each command, so an earlier one may be the cause"
                  : "") +
             (is_reordering(first->second.bytes, state)
                  ? ". These are the same bytes in another order: sort an unordered container in save() or digest()"
                  : ""));
  }
}

void History::on_read(const std::string& who, std::size_t kind, std::uint64_t ordinal, const std::string& result) {
  const State& first = reads_.try_emplace({ordinal, kind}, State{result, who}).first->second;
  if (first.bytes != result) {
    fail(kSameReads, ordinal, contrast(first.who, first.bytes, " reads ", who, result));
  }
}

void History::on_digest(const std::string& who, std::size_t kind, std::uint64_t ordinal, std::uint64_t digest) {
  const std::string text = std::to_string(digest);
  const State& first = digests_.try_emplace({ordinal, kind}, State{text, who}).first->second;
  if (first.bytes != text) {
    fail(kSameDigests, ordinal, contrast(first.who, first.bytes, " has the digest ", who, text));
  }
}

std::optional<std::uint64_t> History::position_of_commit(std::uint64_t index) const {
  const auto found = commits_.find(index);
  return found == commits_.end() ? std::nullopt : std::optional(found->second);
}

void History::go_back_to(std::uint64_t index) {
  for (; !entries_.empty() && entries_.back().step.index > index; entries_.pop_back()) {
    commands_[entries_.back().command - 1].ordinal = 0;
  }
  for (Command& command : commands_) {
    command.attempts = command.ordinal == 0 ? 0 : command.attempts;
    command.last_error = "its cluster was lost";
  }
  for (States* states : {&states_, &reads_, &digests_}) {
    states->erase(states->lower_bound({size() + 1, 0}), states->end());
  }
  std::erase_if(commits_, [this](const auto& commit) { return commit.second > size(); });
}

// ---- other processes ------------------------------------------------------------------------------------

std::vector<std::string> History::outputs() const {
  std::vector<std::string> outputs;
  for (std::uint64_t ordinal = 1; ordinal <= size(); ++ordinal) {
    outputs.push_back(at(ordinal).reply);
    for (const States* states : {&states_, &reads_}) {
      const auto found = states->find({ordinal, 0});
      outputs.push_back(found == states->end() ? "" : found->second.bytes);
    }
  }
  outputs.push_back(without_rule_id(result_.violation));
  return outputs;
}

void History::compare_outputs(const std::string& who, const std::vector<std::string>& other) {
  const std::vector<std::string> own = outputs();
  if (!other.back().empty()) {
    fail(kSameState, size(), "only " + who + " fails: " + other.back());
  } else if (const auto [one, another] = std::ranges::mismatch(own, other); one != own.end()) {
    const auto place = static_cast<std::size_t>(one - own.begin());
    fail(kSameState, place / kOutputVerbs.size() + 1,
         contrast("this process", *one, kOutputVerbs[place % kOutputVerbs.size()], who, *another));
  }
}

}  // namespace quorate::library::simulated
