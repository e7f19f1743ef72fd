#include "simulator/explore/symmetry.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace quorate::explore {

namespace {

constexpr std::uint32_t kNone = NumberMap::kNone;

std::uint32_t& slot(std::vector<std::uint32_t>& numbers, std::uint32_t at) {
  if (at >= numbers.size()) {
    numbers.resize(std::max<std::size_t>(at + 1U, numbers.size() * 2), kNone);
  }
  return numbers[at];
}

}  // namespace

Symmetry::Symmetry(Tables& tables) : tables_(tables) {
  const Bounds& bounds = tables.steps.model().bounds;
  const bool are_alike = bounds.reduced && bounds.targets.empty() && bounds.crashing == 0 &&
                         bounds.campaigners >= bounds.nodes && !tables.steps.model().protocol.cores.node_ids_break_ties;
  for (const Permutation& names : Permutation::all(are_alike ? bounds.nodes : 1)) {
    caches_.push_back({.names = names});
  }
}

const Permutation& Symmetry::normalise(State& state) {
  const RenameCache* used = &caches_.front();
  best_ = state;
  for (std::size_t i = 1; i < caches_.size(); ++i) {
    RenameCache& cache = caches_[i];
    rename_replicas(cache, state, other_);
    if (other_.replicas > best_.replicas) {
      continue;  // this renaming cannot give the smallest state, so skip renaming the history and the inbox
    }
    rename_rest(cache, state, other_);
    if (std::tie(other_.replicas, other_.history, other_.inbox) <
        std::tie(best_.replicas, best_.history, best_.inbox)) {
      std::swap(other_, best_);
      used = &cache;
    }
  }
  std::swap(state, best_);
  return used->names;
}

void Symmetry::rename_replicas(RenameCache& cache, const State& state, State& out) {
  for (std::size_t n = 0; n < tables_.steps.model().bounds.nodes; ++n) {
    out.replicas[cache.names.of_index(n)] = replica(cache, state.replicas[n]);
  }
}

void Symmetry::rename_rest(RenameCache& cache, const State& state, State& out) {
  out.budget = state.budget;
  out.history = history(cache, state.history);
  for (std::size_t n = 0; n < tables_.steps.model().bounds.nodes; ++n) {
    out.inbox[cache.names.of_index(n)] = inbox(cache, state.inbox[n]);
  }
}

Action Symmetry::renamed(const Action& action, const Permutation& names) {
  const auto cache = std::ranges::find(caches_, names, &RenameCache::names);
  QUORATE_ASSERT(cache != caches_.end(), "renamings of a search are closed under composition", caches_.size());
  return {.node = static_cast<std::uint8_t>(names.of_index(action.node)), .input = input(*cache, action.input)};
}

std::uint32_t Symmetry::replica(RenameCache& cache, std::uint32_t number) {
  if (const std::uint32_t known = slot(cache.replicas, number); known != kNone) {
    return known;
  }
  const StepTable::Origin origin = tables_.steps.origin_of_replica(number);
  std::uint32_t twin = 0;
  if (origin.replica == kNone) {
    // A replica in its initial state is numbered by its node's index, so its renamed number is the renamed index.
    twin = static_cast<std::uint32_t>(cache.names.of_index(number));
  } else {
    const std::uint32_t before = replica(cache, origin.replica);
    twin = tables_.steps.row(tables_.steps.step(before, input(cache, origin.input))).next;
  }
  return slot(cache.replicas, number) = twin;
}

std::uint32_t Symmetry::packet(RenameCache& cache, std::uint32_t number) {
  if (const std::uint32_t known = slot(cache.packets, number); known != kNone) {
    return known;
  }
  const StepTable::Origin origin = tables_.steps.origin_of_packet(number);
  const std::uint32_t before = replica(cache, origin.replica);
  const std::uint32_t twin = tables_.steps.step(before, input(cache, origin.input));
  const std::uint32_t original = tables_.steps.step(origin.replica, origin.input);
  // Find the renamed packet by its position among the packets to the same receiver, which a renaming preserves. Its
  // position among all packets may change, because a core sends to its receivers in the order of their names.
  const NodeId to = tables_.steps.packet(number).to;
  const auto sent = tables_.steps.sent(tables_.steps.row(original));
  std::size_t before_it = 0;
  for (std::uint32_t place = 0; place < origin.place; ++place) {
    before_it += tables_.steps.packet(sent[place]).to == to ? 1U : 0U;
  }
  for (const std::uint32_t candidate : tables_.steps.sent(tables_.steps.row(twin))) {
    if (tables_.steps.packet(candidate).to == cache.names.of(to) && before_it-- == 0) {
      return slot(cache.packets, number) = candidate;
    }
  }
  QUORATE_ASSERT(false, "a renamed step sends as much to the renamed receiver", number, to);
  return kNone;
}

std::uint32_t Symmetry::inbox(RenameCache& cache, std::uint32_t number) {
  if (const std::uint32_t known = slot(cache.inbox, number); known != kNone) {
    return known;
  }
  std::vector<std::uint32_t> packets;
  for (const std::uint32_t one : tables_.inbox.all(number)) {
    packets.push_back(packet(cache, one));
  }
  std::ranges::sort(packets);
  return slot(cache.inbox, number) = tables_.inbox.intern(std::move(packets));
}

std::uint32_t Symmetry::history(RenameCache& cache, std::uint32_t number) {
  if (const std::uint32_t known = slot(cache.histories, number); known != kNone) {
    return known;
  }
  const std::uint32_t twin = tables_.histories.intern(tables_.histories.at(number).renamed(cache.names));
  return slot(cache.histories, number) = twin;
}

StepInput Symmetry::input(RenameCache& cache, const StepInput& input) {
  StepInput twin = input;
  if (input.kind == InputKind::deliver) {
    twin.argument = packet(cache, input.argument);
  }
  return twin;
}

}  // namespace quorate::explore
