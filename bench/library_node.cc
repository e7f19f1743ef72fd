// One of three nodes of the library with a counter, for bench/library.py, which explains the arguments and the input.
// A last argument `loop` sets Options::apply_on_loop.

#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <string>
#include <string_view>

#include "quorate/node.h"

namespace {

using Clock = std::chrono::steady_clock;

struct Counter {
  std::uint64_t value = 0;
  std::string apply(quorate::Step, std::string_view) { return std::to_string(++value); }
  void save(std::ostream& out) const { out << value; }
  void load(std::istream& in) { in >> value; }
};

/// Each reply submits the next command, until `end`.
struct Load {
  quorate::Group<Counter> counter;
  int in_flight;
  Clock::time_point end;
  int commits = 0;
  std::promise<void> done{};

  void submit() {
    counter.submit(std::string(16, 'x')).then([this](const quorate::Result<std::string>& reply) {
      commits += reply ? 1 : 0;
      if (Clock::now() < end) {
        submit();
      } else if (--in_flight == 0) {
        done.set_value();
      }
    });
  }
};

}  // namespace

int main(int count, char** words) {
  quorate::Options options{words[1], words[2], {{"1", words[3]}, {"2", words[4]}, {"3", words[5]}}};
  options.apply_on_loop = count > 6;
  auto node = quorate::Node::open(options).value();
  const auto counter = node.group<Counter>(1).value();
  for (int in_flight = 0, milliseconds = 0; std::cin >> in_flight >> milliseconds;) {
    Load load{counter, in_flight, Clock::now() + std::chrono::milliseconds(milliseconds)};
    if (counter.status().is_leader) {
      for (int i = 0; i < in_flight; ++i) load.submit();
      load.done.get_future().wait();
    }
    std::cout << load.commits << std::endl;
  }
}
