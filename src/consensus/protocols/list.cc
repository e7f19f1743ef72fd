#include <algorithm>
#include <array>
#include <iterator>
#include <vector>

#include "consensus/multipaxos/multipaxos.h"
#include "consensus/paxos/paxos.h"
#include "consensus/protocols/protocols.h"
#include "consensus/raft/raft.h"
#include "consensus/zab/zab.h"

namespace quorate::protocols {
namespace {

std::vector<const consensus::Protocol*> those_of(std::span<const consensus::Protocol* const> list, auto condition) {
  std::vector<const consensus::Protocol*> result;
  std::ranges::copy_if(list, std::back_inserter(result), condition);
  return result;
}

}  // namespace

std::span<const consensus::Protocol* const> all() {
  static const std::array kAll = {&raft::protocol(), &multipaxos::protocol(), &zab::protocol(), &paxos::protocol()};
  return kAll;
}

std::span<const consensus::Protocol* const> ordered() {
  static const auto kOrdered = those_of(all(), &consensus::Protocol::keeps_log);
  return kOrdered;
}

const consensus::Protocol& default_protocol() { return *all().front(); }

const consensus::Protocol* find(std::string_view name, std::span<const consensus::Protocol* const> list) {
  const auto found = std::ranges::find(list, name, &consensus::Protocol::name);
  return found == list.end() ? nullptr : *found;
}

std::string validate_name(std::string_view name) {
  return find(name) == nullptr ? "unknown protocol; this version has " + names() : std::string();
}

std::string names(std::span<const consensus::Protocol* const> list) {
  std::string text;
  for (std::size_t i = 0; i < list.size(); ++i) {
    if (i > 0) {
      text += i + 1 == list.size() ? " and " : ", ";
    }
    text += list[i]->name();
  }
  return text;
}

}  // namespace quorate::protocols
