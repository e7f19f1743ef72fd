#include "library/sim/search.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include "base/hash.h"
#include "library/sim/run.h"

namespace quorate::library::simulated {
namespace {

/// A test state machine whose reply depends on all commands and steps so far. Its state fills a few blocks.
struct Journal {
  std::string apply(v1::Step step, std::string_view command) {
    Hasher hasher;
    hasher.add(text);
    hasher.add(step.random + step.version + static_cast<std::uint64_t>(step.time.time_since_epoch().count()));
    const std::string reply = std::to_string(hasher.value());
    text = (reply + "-" + std::string(command) + text).substr(0, 300);
    return command.empty() ? "" : reply;
  }
  void save(std::ostream& out) const { out << text; }
  void load(std::istream& in) { in >> text; }

  std::string text;
};

struct FrozenJournal : Journal {
  static constexpr std::uint32_t version = 3;
  [[nodiscard]] std::function<void(std::ostream&)> freeze() const {
    return [copy = text](std::ostream& out) { out << copy; };
  }
};

template <std::uint32_t kVersion>
class JournalOnDisk {
 public:
  static constexpr std::uint32_t version = kVersion;

  explicit JournalOnDisk(const v1::Path& directory) : file_(directory / "journal") {
    std::ifstream(file_) >> committed_ >> journal_.text;
  }
  /// Like a database's own log, the file "uncommitted" grows until the next commit.
  std::string apply(v1::Step step, std::string_view command) {
    std::ofstream(file_.parent_path() / "uncommitted", std::ios::app) << std::string(100, 'x');
    return journal_.apply(step, command);
  }
  void commit(std::uint64_t index) {
    std::ofstream(file_) << (committed_ = index) << ' ' << journal_.text;
    std::filesystem::remove(file_.parent_path() / "uncommitted");
  }
  [[nodiscard]] std::uint64_t committed() const { return committed_; }
  void copy_to(const v1::Path& directory) const {
    if (std::filesystem::exists(file_)) {
      std::filesystem::copy_file(file_, directory / "journal");
    }
    std::filesystem::create_directory(directory / "folder");
    std::ofstream(directory / "folder" / "empty").flush();
  }
  [[nodiscard]] std::string digest() const { return journal_.text; }

 protected:
  const v1::Path file_;
  std::uint64_t committed_ = 0;
  Journal journal_;
};

/// Its views hold the file in memory.
class FrozenJournalOnDisk : public JournalOnDisk<2> {
 public:
  static constexpr bool concurrent_reads = true;

  using JournalOnDisk::JournalOnDisk;
  [[nodiscard]] v1::FrozenView freeze() const {
    const std::string bytes = std::to_string(committed_) + ' ' + journal_.text;
    const auto read = [bytes](std::uint64_t offset, char* into, std::size_t size) { bytes.copy(into, size, offset); };
    return {.files = {{file_, bytes.size(), read}, {"folder/empty"}}};
  }
};

/// Keeps all commands, so that its snapshot is as large as the log.
struct Archive {
  std::string apply(v1::Step /*step*/, std::string_view command) { return std::to_string(text.append(command).size()); }
  void save(std::ostream& out) const { out << text; }
  void load(std::istream& in) { in >> text; }
  [[nodiscard]] std::string digest() const { return std::to_string(text.size()); }

  std::string text;
};

template <class Old, class New>
std::vector<v1::detail::Subject> draw_kinds(sim::Random& random) {
  std::vector<v1::detail::Subject> kinds = {v1::detail::subject<Old>({}), v1::detail::subject<New>({})};
  if (const std::uint64_t left_out = random.between(0, 2); left_out < kinds.size()) {
    kinds.erase(kinds.begin() + static_cast<std::ptrdiff_t>(left_out));
  }
  return kinds;
}

std::string draw_command(v1::Random& random) {
  // In two statements, because the order in which arguments are evaluated depends on the processor.
  const auto letter = static_cast<char>(random.between('a', 'z'));
  return std::string(static_cast<std::size_t>(random.between(0, random.chance(1, 30) ? 1000 : 8)), letter);
}

}  // namespace

sim::RunResult run_builtin_state_machine(std::uint64_t seed, std::string_view protocol,
                                         std::function<void(std::string_view)> print) {
  sim::Random random = sim::Random(seed).split("machine");
  v1::Protocol chosen_protocol = v1::Protocol::multi_paxos;
  if (protocol == "raft") {
    chosen_protocol = v1::Protocol::raft;
  } else if (protocol == "zab") {
    chosen_protocol = v1::Protocol::zab;
  }
  Plan plan = draw_plan(seed, chosen_protocol, random.chance(1, 3) ? 3 : 1);
  plan.min_block_bits = 6;
  const auto kinds = random.chance(1, 2) ? draw_kinds<Journal, FrozenJournal>(random)
                                         : draw_kinds<JournalOnDisk<1>, FrozenJournalOnDisk>(random);
  const v1::Simulation options{.on_event = std::move(print)};
  sim::RunResult result = run(seed, plan, kinds, draw_command, options);
  if (result.violation.empty() && random.chance(1, 8)) {
    run_on_slow_network(seed, chosen_protocol, {v1::detail::subject<Archive>({})}, options, result);
  }
  return result;
}

std::vector<std::string> untested(std::uint64_t runs, const std::function<std::uint64_t(std::string_view)>& count_of) {
  // Each trace point must occur, on average, at least once in the given number of runs. The usual rates are several
  // times higher.
  static constexpr std::pair<std::string_view, std::uint64_t> kCases[] = {{"sim.reply_repeated", 1},
                                                                          {"sim.not_done", 1},
                                                                          {"sim.unknown", 1},
                                                                          {"sim.state_loaded", 1},
                                                                          {"sim.backup", 3},
                                                                          {"sim.saved", 3},
                                                                          {"sim.rolled_back_program", 100},
                                                                          {"sim.transfer", 3},
                                                                          {"sim.machine_replaced", 3},
                                                                          {"sim.session_expired", 5},
                                                                          {"sim.member_added", 10},
                                                                          {"sim.member_removed", 15},
                                                                          {"sim.job_interrupted", 15},
                                                                          {"sim.restored", 20},
                                                                          {"sim.exception", 20},
                                                                          {"sim.member_lost", 50},
                                                                          {"sim.damaged_state", 100},
                                                                          {"sim.address_moved", 30},
                                                                          {"sim.all_addresses_moved", 100},
                                                                          {"sim.group_placed", 20},
                                                                          {"sim.group_deleted", 30},
                                                                          {"sim.group_created", 20},
                                                                          {"sim.move_canceled", 100},
                                                                          {"sim.moved_to_slow_hosts", 50},
                                                                          {"sim.group_recovered", 50},
                                                                          {"sim.incomplete_copy", 200},
                                                                          {"sim.strangers_found", 100},
                                                                          {"sim.recovered", 40},
                                                                          {"sim.member_demoted", 50},
                                                                          {"sim.small_disk", 30},
                                                                          {"sim.failed_copy", 20},
                                                                          {"sim.slow_copy", 50}};
  std::vector<std::string> missing;
  for (const auto& [name, runs_for_one] : kCases) {
    if (count_of(name) < runs / runs_for_one) {
      missing.push_back(std::string(name) + " happened " + std::to_string(count_of(name)) + " times, at least " +
                        std::to_string(runs / runs_for_one) + " are needed");
    }
  }
  return missing;
}

}  // namespace quorate::library::simulated
