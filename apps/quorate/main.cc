// The main program of Quorate: selects the sub-command.

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#ifdef QUORATE_MIMALLOC
#include <mimalloc.h>
#endif

#include "base/injected_bug.h"
#include "bench/command.h"
#include "cluster/member_command.h"
#include "cluster/status_command.h"
#include "consensus/protocols/protocols.h"
#include "data/export_command.h"
#include "data/import_command.h"
#include "data/snapshot_command.h"
#include "dev/command.h"
#include "doctor/command.h"
#include "etcd_command.h"
#include "page/command.h"
#include "paxos_command.h"
#include "products.h"
#include "range/command.h"
#include "server/command_line/command_line.h"
#include "server/serve.h"
#include "simulator_program.h"

namespace {

constexpr const char* kHelp =
    "quorate: consensus that you can run, in place of etcd or ZooKeeper, and watch\n"
    "         Raft, Multi-Paxos, Basic Paxos and ZAB\n"
    "\n"
    "  quorate dev      three nodes on this machine, ready to try (start here)\n"
    "  quorate serve    one member of a cluster, with the APIs of etcd and ZooKeeper; takes etcd's flags or a zoo.cfg\n"
    "  quorate status   the state of all members, the leader, alarms and disks\n"
    "  quorate doctor   problems of a cluster, or of the data of stopped members, and what to do\n"
    "  quorate ui       the page of a cluster in your browser, with your certificate\n"
    "  quorate member   the members of a cluster, and how to change them, several at once\n"
    "  quorate range    the ranges for TiKV's clients: list, split, merge, move, drain a node, back up\n"
    "  quorate paxos propose|learn\n"
    "                   keys that are written once, in a cluster with --consensus paxos\n"
    "  quorate snapshot save|status|restore\n"
    "                   back up a running cluster, check a backup, restore it into a new cluster\n"
    "  quorate import etcd|zookeeper\n"
    "                   take over the data of a stopped etcd cluster or ZooKeeper ensemble\n"
    "  quorate export zookeeper\n"
    "                   give ZooKeeper's tree back to a ZooKeeper ensemble\n"
    "  quorate sim      simulate a whole cluster with faults, and check what its clients saw\n"
    "  quorate explore  check every schedule of a small cluster\n"
    "  quorate bench    measure how long a client's requests take, and in which stage\n"
    "  quorate check-history FILE\n"
    "                   check a recorded history of what clients saw\n"
    "  quorate protocols\n"
    "                   list the consensus protocols that serve etcd's API; the first is the default\n"
    "                   (--all: also the one that serves a register)\n"
    "  quorate version  version and build\n"
    "\n"
    "`quorate COMMAND --help` tells more.\n";

int list_protocols(std::span<const std::string> words) {
  if (std::ranges::find(words, "--help") != words.end()) {
    std::puts(
        "quorate protocols: lists the consensus protocols that serve etcd's API; the first is the default\n\n"
        "  --all   also the one that serves a register");
    return 0;
  }
  const bool all = words.size() == 1 && words[0] == "--all";
  if (!words.empty() && !all) {
    std::fprintf(stderr, "quorate protocols: unexpected `%s`; the only flag is --all\n", words.back().c_str());
    return 2;
  }
  for (const quorate::consensus::Protocol* protocol : all ? quorate::protocols::all() : quorate::protocols::ordered()) {
    std::puts(std::string(protocol->name()).c_str());
  }
  return 0;
}

int print_version(std::span<const std::string> /*words*/) {
  std::puts(quorate::server::version_text().c_str());
  return 0;
}

int serve(std::span<const std::string> words) { return quorate::serve_command(words, ".quorate"); }

struct Command {
  std::string_view name;
  int (*run)(std::span<const std::string> words);
};

constexpr Command kCommands[] = {
    {"serve", serve},
    {"dev", quorate::dev::dev_main},
    {"status", quorate::status_command},
    {"doctor", quorate::doctor_command},
    {"ui", quorate::ui_command},
    {"member", quorate::member_command},
    {"range", quorate::range_cli::range_main},
    {"paxos", quorate::paxos_command},
    {"snapshot", quorate::snapshot_command},
    {"import", quorate::import_command},
    {"export", quorate::export_command},
    {"bench", quorate::bench_command},
    {"protocols", list_protocols},
    {"version", print_version},
    {"--version", print_version},
};

constexpr std::string_view kOfSimulator[] = {"sim", "explore", "check-history"};

const Command* find_command(std::string_view name) {
  const auto* found = std::ranges::find(kCommands, name, &Command::name);
  return found == std::end(kCommands) ? nullptr : found;
}

bool is_command_of_etcdctl(const std::string& word) {
  static constexpr std::string_view kTheirs[] = {"get",    "put",      "del",   "txn",        "watch",
                                                 "lease",  "endpoint", "alarm", "compact",    "compaction",
                                                 "defrag", "lock",     "elect", "move-leader"};
  return std::ranges::find(kTheirs, word) != std::end(kTheirs);
}

int unknown_command(const std::string& word) {
  std::vector<std::string> names{"help"};
  std::ranges::transform(kCommands, std::back_inserter(names), [](const Command& c) { return std::string(c.name); });
  names.insert(names.end(), std::begin(kOfSimulator), std::end(kOfSimulator));
  const std::string near = quorate::nearest_name(word, names);
  std::string text = "unknown command `" + word + "`" + (near.empty() ? "" : "; did you mean `" + near + "`?");
  if (word.starts_with('-')) {
    text = "the command comes before its flags, as in quorate serve " + word;
  } else if (is_command_of_etcdctl(word)) {
    text = "`" + word + "` is a command of etcdctl, which works with Quorate: etcdctl " + word;
  }
  std::fprintf(stderr, "quorate: %s (`quorate --help` lists the commands)\n", text.c_str());
  return 2;
}

/// QUORATE_INJECTED_BUG=name activates an injected bug, if the build has injected bugs. Tests with real processes use
/// this to prove that they find the bug.
void choose_injected_bug_of_environment() {
#ifdef QUORATE_INJECTED_BUGS
  if (const char* injected_bug = std::getenv("QUORATE_INJECTED_BUG")) {
    quorate::activate_injected_bug(injected_bug);
  }
#endif
}

}  // namespace

int main(int argc, char** argv) {
#ifdef QUORATE_MIMALLOC
  // Freed pages go back to the system soon, but not at once: large blocks are freed and needed again all the time.
  mi_option_set(mi_option_decommit_delay, 10);  // ms
#endif
  std::vector<std::string> words(argv + 1, argv + argc);
  if (argc > 0 && quorate::is_called_etcd(argv[0])) {
    choose_injected_bug_of_environment();
    return quorate::etcd_command(words);
  }
  if (words.size() == 2 && words[0] == "help") {
    words = {words[1], "--help"};
  }
  if (words.empty() || words[0] == "--help" || words[0] == "-h" || words[0] == "help") {
    std::fputs(kHelp, words.empty() ? stderr : stdout);
    return words.empty() ? 2 : 0;
  }
  const std::span<const std::string> rest = std::span(words).subspan(1);
  choose_injected_bug_of_environment();
  if (const Command* command = find_command(words[0]); command != nullptr) {
    return command->run(rest);
  }
  if (std::ranges::find(kOfSimulator, words[0]) != std::end(kOfSimulator)) {
    return quorate::run_simulator(words);
  }
  return unknown_command(words[0]);
}
