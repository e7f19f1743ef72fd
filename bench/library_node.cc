// One of three nodes of the library with counters, for bench/library.py, which explains the arguments and the input.
// A last argument `loop` sets Options::apply_on_loop.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/node.h"

namespace {

using Clock = std::chrono::steady_clock;

struct Counter {
  std::uint64_t value = 0;
  std::string apply(quorate::Step, std::string_view) { return std::to_string(++value); }
  void save(std::ostream& out) const { out << value; }
  void load(std::istream& in) { in >> value; }
};

/// Each reply submits the next command to its group, until `end`.
struct Load {
  Clock::time_point end;
  std::atomic<int> in_flight;
  std::atomic<int> commits = 0;
  std::promise<void> done{};

  void submit(const quorate::Group<Counter>& counter) {
    counter.submit(std::string(16, 'x')).then([this, &counter](const quorate::Result<std::string>& reply) {
      commits += reply ? 1 : 0;
      if (Clock::now() < end) {
        submit(counter);
      } else if (--in_flight == 0) {
        done.set_value();
      }
    });
  }
};

}  // namespace

int main(int count, char** words) {
  quorate::Options options{words[1], words[2], {{"1", words[3]}, {"2", words[4]}, {"3", words[5]}}};
  options.apply_on_loop = words[count - 1] == std::string_view("loop");
  auto node = quorate::Node::open(options).value();
  std::vector<quorate::Group<Counter>> counters;
  for (quorate::GroupNumber number = 1; number <= std::stoul(words[6]); ++number) {
    counters.push_back(node.group<Counter>(number).value());
  }
  for (int in_flight = 0, milliseconds = 0; std::cin >> in_flight >> milliseconds;) {
    std::vector<quorate::Group<Counter>> led;
    for (const quorate::GroupStatus& group : node.status().groups) {
      if (group.is_leader) led.push_back(counters[group.number - 1]);
    }
    Load load{Clock::now() + std::chrono::milliseconds(milliseconds), in_flight * static_cast<int>(led.size())};
    if (load.in_flight > 0) {
      for (const auto& counter : led) {
        for (int i = 0; i < in_flight; ++i) load.submit(counter);
      }
      load.done.get_future().wait();
    }
    std::cout << load.commits << ' ' << led.size() << std::endl;
  }
}
