#pragma once
// An in-memory state machine: a number, and commands that add to it.

#include <cstdlib>
#include <string>

#include <quorate/state_machine.h>

struct Counter {
  long value = 0;

  std::string apply(quorate::Step, std::string_view amount) {
    return std::to_string(value += std::atol(std::string(amount).c_str()));
  }
  void save(std::ostream& out) const { out << value; }
  void load(std::istream& in) { in >> value; }
};
