// The lock service's program: one member that answers each line of its input. README.md shows its use.

#include <atomic>
#include <chrono>
#include <exception>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <quorate/node.h>

#include "locks.h"

namespace {

/// The local clock decides only when to submit. Step::time decides which leases expire.
void expire_if_due(const quorate::Group<Locks>& locks) {
  const std::int64_t now_ms = unix_ms(std::chrono::system_clock::now());
  const auto is_due = locks.read_local([now_ms](const Locks& state) { return state.is_due(now_ms); }).get();
  // After an error the lease is still due, so the next call retries.
  if (is_due && *is_due) (void)locks.submit("expire").get();
}

quorate::Result<std::string> handle_line(const quorate::Group<Locks>& locks, const std::string& line) {
  if (line == "leader") return locks.status().leader;
  if (line.substr(0, 5) != "show ") return locks.submit(line).get();
  const auto show = [name = line.substr(5)](const Locks& state) {
    const auto lease = state.find(name);
    return lease ? lease->owner + " has token " + std::to_string(lease->token) : "free";
  };
  return locks.read(show).get();
}

void serve(quorate::Options options) {
  std::atomic<bool> is_leader = false;  // must outlive the node, which calls on_leader when it closes
  options.on_leader = [&](quorate::GroupNumber, std::string_view leader) { is_leader = leader == options.name; };
  auto node = quorate::Node::open(options).value();
  const auto locks = node.group<Locks>(1).value();

  std::atomic<bool> is_closing = false;
  std::thread timer([&] {
    while (!is_closing) {
      if (is_leader) expire_if_due(locks);
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  });

  for (std::string line; std::getline(std::cin, line);) {
    const auto reply = handle_line(locks, line);
    std::cout << (reply ? *reply : "error: " + reply.error().text) << std::endl;
  }
  is_closing = true;
  node.close();  // fails the timer's pending call
  timer.join();
}

}  // namespace

int main(int count, char** arguments) try {
  if (count < 3) {
    std::cerr << "usage: locks NAME MEMBER=HOST:PORT...\n";
    return 2;
  }
  quorate::Options options{arguments[1], std::string("locks-") + arguments[1], {}};
  for (const std::string& member : std::vector<std::string>(arguments + 2, arguments + count)) {
    const std::size_t sign = member.find('=');
    options.members.push_back({member.substr(0, sign), member.substr(sign + 1)});
  }
  serve(options);
} catch (const std::exception& error) {
  std::cerr << "locks: " << error.what() << "\n";
  return 1;
}
