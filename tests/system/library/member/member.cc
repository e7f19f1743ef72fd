// A member with groups of Store or Blob, by default two, for tests. Its arguments are NAME=VALUE (options_of). Each
// line of its input is a call (call_group, call_node). It answers with one line: `ok` and the value, or the error's
// code and text.

#include <algorithm>
#include <deque>
#include <iostream>
#include <map>
#include <sstream>
#include <string>

#include <quorate/node.h>

#include "blob.h"
#include "store.h"

namespace {

using Arguments = std::map<std::string, std::string>;

template <class T = std::string>
T next(std::istream& words) {
  T word{};
  words >> word;
  return word;
}

std::string rest(std::istream& words) {
  std::string text;
  std::getline(words >> std::ws, text);
  return text;
}

std::string one_line(std::string text) {
  std::replace(text.begin(), text.end(), '\n', ';');
  return text;
}

std::string line_of(const quorate::Error& error) {
  const char* const codes[] = {"not_done", "unknown", "refused", "session_expired", "stopped", "io"};
  return codes[static_cast<int>(error.code)] + (" " + error.text);
}
std::string line_of(const quorate::Result<void>& result) { return result ? "ok" : line_of(result.error()); }
std::string line_of(const quorate::Result<std::string>& result) {
  return result ? "ok " + *result : line_of(result.error());
}
std::string line_of(const quorate::Result<std::uint64_t>& result) {
  return result ? "ok " + std::to_string(*result) : line_of(result.error());
}

/// Submits `count` commands through one session, with 32 in flight. Returns their replies.
template <class M>
std::string pipeline(const quorate::Group<M>& group, std::uint64_t session, std::uint64_t count,
                     const std::string& command) {
  std::deque<quorate::Pending<std::string>> in_flight;
  std::string line = "ok";
  for (std::uint64_t number = 1; number <= count || !in_flight.empty(); ++number) {
    if (number <= count) in_flight.push_back(group.submit(command, {session, number}));
    if (number < 32) continue;
    const quorate::Result<std::string> reply = in_flight.front().get();
    if (!reply) return line_of(reply.error());
    in_flight.pop_front();
    line += " " + *reply;
  }
  return line;
}

/// Fills the queue behind a busy state machine, and submits a small, a large and a small command through the session.
/// Returns their results, or what they get when they are retried in order.
template <class M>
std::string overflow(const quorate::Group<M>& group, std::uint64_t session) {
  const std::string commands[] = {"add", "add" + std::string((1 << 20) - 3, ' '), "add"};
  std::unique_lock busy(gate);
  group.submit("wait");
  for (int i = 0; i < 63; ++i) {
    group.submit(commands[1]);
    (void)group.status();  // lets the loop take the command
  }
  std::vector<quorate::Pending<std::string>> calls;
  for (const std::string& command : commands) calls.push_back(group.submit(command, {session, calls.size() + 1}));
  (void)group.status(), (void)group.status();
  busy.unlock();
  std::vector<quorate::Result<std::string>> replies;
  for (auto& call : calls) replies.push_back(call.get());
  std::string line = "ok";
  for (std::uint64_t i = 0; i < 3; ++i) {
    line += replies[i] ? " " + *replies[i] : " retried:" + group.submit(commands[i], {session, i + 1}).get().value();
  }
  return line;
}

/// Names of voters, and of learners after a "+".
quorate::Placement placement_in(std::istream& words) {
  quorate::Placement placement;
  for (std::string name; words >> name;) {
    name[0] == '+' ? placement.learners.push_back(name.substr(1)) : placement.voters.push_back(name);
  }
  return placement;
}

template <class M>
std::string call_group(const quorate::Group<M>& group, const std::string& verb, std::istream& words) {
  if (verb == "submit") return line_of(group.submit(rest(words)).get());
  if (verb == "once") {
    const quorate::Once once{next<std::uint64_t>(words), next<std::uint64_t>(words)};
    return line_of(group.submit(rest(words), once).get());
  }
  if (verb == "large") {
    const quorate::Once once{next<std::uint64_t>(words), next<std::uint64_t>(words)};
    return line_of(group.submit(std::string(next<std::size_t>(words), 'x'), once).get());
  }
  if (verb == "burst") {
    const auto count = next<int>(words);
    const std::string command = rest(words);
    for (int i = 0; i < count; ++i) group.submit(command);
    return "ok";
  }
  if (verb == "within") {
    const auto timed = group.with_timeout(std::chrono::milliseconds(next<int>(words)));
    return call_group(timed, next(words), words);
  }
  if (verb == "read") return line_of(group.read(&M::describe).get());
  if (verb == "read_local") return line_of(group.read_local(&M::describe).get());
  if (verb == "read_stale") return line_of(group.read_stale(&M::describe).get());
  if (verb == "open_session") return line_of(group.open_session().get());
  if (verb == "close_session") return line_of(group.close_session(next<std::uint64_t>(words)).get());
  if (verb == "transfer") return line_of(group.transfer_leadership(next(words)).get());
  if (verb == "backup") return line_of(group.backup(rest(words)).get());
  if (verb == "save") return line_of(group.save().get());
  if (verb == "overflow") return overflow(group, next<std::uint64_t>(words));
  if (verb == "pipeline") {
    const auto session = next<std::uint64_t>(words);
    const auto count = next<std::uint64_t>(words);
    return pipeline(group, session, count, rest(words));
  }
  const quorate::GroupStatus status = group.status();
  if (status.stopped) return line_of(*status.stopped);
  if (verb == "leader") return "ok " + status.leader;
  if (verb == "timeline") return "ok " + std::to_string(status.timeline);
  if (verb == "hosts") {
    std::string line = status.is_moving ? "ok moving" : "ok";
    for (const std::string& name : status.placement.value_or(quorate::Placement()).voters) line += " " + name;
    return line;
  }
  if (verb == "term") return "ok " + std::to_string(status.term);
  throw std::invalid_argument("no call " + verb);
}

std::string call_node(const quorate::Node& node, const std::string& verb, std::istream& words) {
  if (verb == "add_member") return line_of(node.add_member({next(words), next(words)}).get());
  if (verb == "remove_member") return line_of(node.remove_member(next(words)).get());
  if (verb == "add_learner") return line_of(node.add_learner({next(words), next(words)}).get());
  if (verb == "update_member") return line_of(node.update_member({next(words), next(words)}).get());
  if (verb == "can_stop") return line_of(node.can_stop(next(words)).get());
  if (verb == "delete_group") return line_of(node.delete_group(next<quorate::GroupNumber>(words)).get());
  if (verb == "metrics") return "ok " + one_line(node.metrics());
  if (verb == "cancel_move") return line_of(node.cancel_move(next<quorate::GroupNumber>(words)).get());
  if (verb == "move_progress") {
    const auto move = node.move_progress(next<quorate::GroupNumber>(words)).get();
    return move ? "ok " + one_line(move->description) : line_of(move.error());
  }
  if (verb == "plan_recovery") {
    const auto plan = node.plan_recovery(next<quorate::GroupNumber>(words)).get();
    return plan ? "ok " + std::to_string(plan->id) + " " + one_line(plan->description) : line_of(plan.error());
  }
  if (verb == "recover_group")
    return line_of(node.recover_group({next<quorate::GroupNumber>(words), next<std::uint64_t>(words)}).get());
  if (verb == "place_group" || verb == "begin_move") {
    const auto number = next<quorate::GroupNumber>(words);
    auto placed = node.place_group(number, placement_in(words));
    return verb == "begin_move" ? "ok" : line_of(placed.get());
  }
  const quorate::NodeStatus status = node.status();
  if (status.stopped) return line_of(*status.stopped);
  if (verb == "ready") return status.is_ready ? "ok yes" : "ok no";
  if (verb != "voters") throw std::invalid_argument("no call " + verb);
  std::string line = "ok";
  for (const quorate::MemberStatus& member : status.members) line += member.is_voter ? " " + member.name : "";
  return line;
}

/// A line begins with the number of a group, or with 0 for the node.
template <class M>
void serve(quorate::Node node, bool is_broken, quorate::GroupNumber count) {
  std::vector<quorate::Group<M>> groups;
  for (quorate::GroupNumber number = 1; number <= count; ++number)
    groups.push_back(node.group<M>(number, is_broken).value());
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    const auto number = next<int>(words);
    const std::string verb = next(words);
    std::cout << (number == 0 ? call_node(node, verb, words) : call_group(groups[number - 1], verb, words))
              << std::endl;
  }
}

quorate::Options options_of(Arguments& arguments) {
  quorate::Options options;
  options.name = arguments["name"];
  options.directory = arguments.emplace("directory", options.name).first->second;
  options.listen = arguments["listen"];
  options.max_cluster_version = arguments["max_cluster_version"];
  options.max_command_bytes = std::stoull(arguments.emplace("max_command_bytes", "1048576").first->second);
  std::istringstream members(arguments["members"]);
  for (quorate::Member member; members >> member.name >> member.address;) options.members.push_back(member);
  options.join = arguments["join"] == "True";
  options.bootstrap_with_majority = arguments["bootstrap_with_majority"] == "True";
  options.apply_on_loop = arguments["apply_on_loop"] == "True";
  if (arguments["protocol"] == "multi_paxos") options.protocol = quorate::Protocol::multi_paxos;
  if (arguments["protocol"] == "zab") options.protocol = quorate::Protocol::zab;
  if (arguments.count("key") != 0) options.tls = {arguments["certificate"], arguments["key"], arguments["authority"]};
  if (arguments.count("timeout_ms") != 0)
    options.timeout = std::chrono::milliseconds(std::stoi(arguments["timeout_ms"]));
  if (arguments.count("election_timeout_ms") != 0) {
    options.election_timeout = std::chrono::milliseconds(std::stoi(arguments["election_timeout_ms"]));
  }
  options.save_after_bytes = std::stoull(arguments.emplace("save_after_bytes", "65536").first->second);
  options.on_log = [](quorate::Severity, std::string_view line) { std::cerr << std::string(line) + "\n"; };
  return options;
}

}  // namespace

int main(int count, char** words) {
  Arguments arguments;
  for (int i = 1; i < count; ++i) {
    const std::string word = words[i];
    arguments[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  }
  const quorate::Options options = options_of(arguments);
  slow_marker = options.name + ".slow";
  if (arguments.count("restore") != 0) quorate::Node::restore(options, {{1, arguments["restore"]}}).value();
  if (arguments["recover"] == "True") {
    std::cout << line_of(quorate::Node::recover(options)) << std::endl;
    return 0;
  }
  auto run = arguments["version"] == "2" ? serve<Store<2>> : serve<Store<1>>;
  if (arguments["on_disk"] == "True") run = serve<Blob>;
  run(quorate::Node::open(options).value(), arguments["broken"] == "True",
      std::stoi(arguments.emplace("groups", "2").first->second));
}
