// A cluster of one member in a program that misbehaves on command: guest ADDRESS [SWITCH...]. Each line of its input is
// a call (Guest::call). It answers with one line: `ok` and the value, or `error` and the text.

#include <atomic>
#include <future>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <quorate/node.h>
#include <unistd.h>

namespace {

std::promise<void> release;
const std::shared_future<void> released = release.get_future();
std::atomic<int> hanging = 0;
std::atomic<int> applied = 0;

/// Counts its commands. The command `hang` returns only after the call `release`.
struct Machine {
  std::string apply(quorate::Step, std::string_view command) {
    if (command == "hang") {
      ++hanging;
      released.wait();
    }
    ++applied;
    return std::to_string(++count);
  }
  void save(std::ostream& out) const { out << count; }
  void load(std::istream& in) { in >> count; }
  int count = 0;
};

struct MachineWithThread : Machine {
  static constexpr bool own_thread = true;
};

template <class T>
std::string line_of(const quorate::Result<T>& result) {
  return result ? "ok" : "error " + result.error().text;
}

void retry(const quorate::Group<Machine>& group) {
  group.submit("add").then([group](const quorate::Result<std::string>& reply) {
    if (reply || !reply.error().may_be_applied()) retry(group);
  });
}

class Guest {
 public:
  Guest(const std::string& address, const std::set<std::string>& switches) : options_{"a", "a", {{"a", address}}} {
    const bool throws = switches.count("throwing") != 0;
    options_.timeout = std::chrono::minutes(1);
    options_.election_timeout = std::chrono::milliseconds(200);
    options_.apply_on_loop = switches.count("on_loop") != 0;
    if (switches.count("full") != 0) options_.disk_reserve_bytes = std::uint64_t{1} << 60;
    if (switches.count("impatient") != 0) options_.close_timeout = std::chrono::milliseconds(100);
    if (switches.count("two_threads") != 0) options_.state_machine_threads = 2;
    options_.frees_space = [](quorate::GroupNumber, std::string_view) -> bool {
      throw std::runtime_error("frees_space");
    };
    options_.on_log = [throws](quorate::Severity, std::string_view line) {
      std::cerr << std::string(line) + "\n";
      if (throws) throw std::runtime_error("on_log");
    };
    options_.on_leader = [this, throws](quorate::GroupNumber, std::string_view leader) {
      if (throws) throw std::runtime_error("on_leader");
      const std::lock_guard lock(mutex_);
      leaders_ += " '" + std::string(leader) + "'@" + std::to_string(applied);
    };
    node_ = quorate::Node::open(options_).value();
  }

  std::string call(const std::string& verb, quorate::GroupNumber number, const std::string& command) {
    if (verb == "submit") return line_of(group(number).submit(command).get());
    if (verb == "submit_to_all") return submit_to_all(number);
    if (verb == "submit_with_thread") return line_of(node_->group<MachineWithThread>(number)->submit(command).get());
    if (verb == "is_leader") return group(number).status().is_leader ? "ok" : "error";
    if (verb == "hanging") return "ok " + std::to_string(hanging);
    if (verb == "close") return line_of(node_->close());
    if (verb == "open_again") return line_of(quorate::Node::open(options_));
    if (verb == "fork") return "ok " + std::to_string(fork_helper());
    if (verb == "leaders") {
      const std::lock_guard lock(mutex_);
      return "ok" + leaders_;
    }
    if (verb == "begin") {
      group(number).submit(command);
    } else if (verb == "begin_and_throw") {
      group(number).submit(command).then([](const auto&) { throw std::runtime_error("then"); });
    } else if (verb == "retry") {
      retry(group(number));
    } else if (verb == "release") {
      release.set_value();
    } else if (verb == "destroy") {
      node_.reset();
    } else {
      throw std::invalid_argument("no call " + verb);
    }
    return "ok";
  }

 private:
  const quorate::Group<Machine>& group(quorate::GroupNumber number) {
    if (groups_.count(number) == 0) groups_.emplace(number, node_->group<Machine>(number).value());
    return groups_.at(number);
  }

  std::string submit_to_all(quorate::GroupNumber last) {
    std::vector<quorate::Pending<std::string>> replies;
    for (quorate::GroupNumber number = 1; number <= last; ++number) replies.push_back(group(number).submit("add"));
    for (auto& reply : replies) reply.get().value();
    return "ok";
  }

  /// The helper never calls exec(). It destroys its copy of the node, as a return from main() would, and stays.
  pid_t fork_helper() {
    int started[2];
    if (::pipe(started) != 0) throw std::runtime_error("no pipe");
    const pid_t helper = ::fork();
    if (helper == 0) node_.reset();
    ::close(started[1]);
    while (helper == 0) ::pause();
    char none = 0;
    return ::read(started[0], &none, 1) == 0 ? helper : -1;
  }

  quorate::Options options_;
  std::mutex mutex_;
  std::string leaders_;  ///< each call of on_leader, with the number of commands that were applied by then
  std::optional<quorate::Node> node_;
  std::map<quorate::GroupNumber, quorate::Group<Machine>> groups_;
};

}  // namespace

int main(int count, char** words) {
  Guest guest(words[1], {words + 2, words + count});
  for (std::string line; std::getline(std::cin, line);) {
    std::string verb;
    quorate::GroupNumber number = 0;
    std::string command;
    std::istringstream(line) >> verb >> number >> command;
    std::cout << guest.call(verb, number, command) << std::endl;
  }
}
