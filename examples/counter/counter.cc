// Run `counter a`, `counter b` and `counter c` in three terminals. Type a number to add it, or an empty line to read.

#include "counter.h"

#include <iostream>

#include <quorate/node.h>

int main(int count, char** words) {
  const std::string name = count > 1 ? words[1] : "";
  const quorate::Options options{
      name, name, {{"a", "localhost:7001"}, {"b", "localhost:7002"}, {"c", "localhost:7003"}}};
  auto node = quorate::Node::open(options).value();
  auto counter = node.group<Counter>(1).value();
  const auto show = [](const Counter& state) { return std::to_string(state.value); };
  for (std::string line; std::getline(std::cin, line);) {
    auto reply = (line.empty() ? counter.read(show) : counter.submit(line)).get();
    std::cout << (reply ? *reply : reply.error().text) << std::endl;
  }
}
