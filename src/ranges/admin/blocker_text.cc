#include "ranges/admin/blocker_text.h"

#include <array>
#include <utility>

namespace quorate::ranges {
namespace {

struct BlockerWords {
  std::string_view name;
  std::string_view text;  ///< for a cause, the names of the nodes follow
  std::string_view advice{};
};

// Both by the number of the enumerator.
constexpr auto kGoalWords = std::to_array<BlockerWords>({
    {"unknown", "reach a goal"},
    {"replication", "replace a replica"},
    {"free_space", "relieve a nearly full disk"},
    {"isolation", "spread the replicas over zones and hosts"},
    {"even_counts", "balance the replica counts"},
    {"even_load", "balance the load"},
    {"even_sizes", "balance the sizes"},
});
constexpr auto kCauseWords = std::to_array<BlockerWords>({
    {"unknown", "this command does not know the cause ", "use the command of the cluster's version"},
    {"too_few_nodes", "no other node can take the replica", "add a node with `quorate serve --join`"},
    {"node_down", "there is no heartbeat from ", "start the nodes that are down, or wait for --range-dead-after"},
    {"disk_slow", "the disk is slow on ", "repair the disk, or add a node in the same zone"},
    {"node_full", "there is no room on ", "free disk space, inodes or memory there, or add a node in the same zone"},
    {"node_lags", "replicas lag on ", "no action is needed while they catch up. Otherwise check the CPU and the links"},
    {"set_aside", "an earlier replica is set aside on ", "see `quorate range list-set-aside`"},
    {"balancing_off", "balancing is disabled", "remove --range-balance=false, or use `quorate range move`"},
    {"single_key", "most requests go to one key", "`quorate top` shows the key. Spread its requests over several keys"},
});

template <class Table, class Enum>
const BlockerWords& words_of(const Table& table, Enum value) {
  return table[std::to_underlying(value) < table.size() ? std::to_underlying(value) : 0];
}

}  // namespace

std::string_view name_of(Blocker::Goal goal) { return words_of(kGoalWords, goal).name; }
std::string_view name_of(Blocker::Cause cause) { return words_of(kCauseWords, cause).name; }

std::string blocker_text(Blocker::Goal goal, Blocker::Cause cause, const std::string& nodes) {
  return "cannot " + std::string(words_of(kGoalWords, goal).text) + ": " +
         std::string(words_of(kCauseWords, cause).text) + nodes;
}

std::string_view advice_for(Blocker::Cause cause) { return words_of(kCauseWords, cause).advice; }

}  // namespace quorate::ranges
