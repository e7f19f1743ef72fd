#include "library/sim/replay.h"

#include <cstring>
#include <exception>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "library/service/state_machine_views.h"
#include "library/sim/scratch.h"
#include "library/sim/state_machine_checker.h"

namespace quorate::library::simulated {
namespace {

namespace fs = std::filesystem;

/// Many replicas, so that a rare random choice differs among them, and is not blamed on a later trial.
constexpr std::size_t kPlainReplicas = 16;
constexpr std::size_t kTwinsOfAReplay = 16;

std::vector<v1::detail::Subject> kinds_in(Trial trial, std::vector<v1::detail::Subject> kinds) {
  if (trial != Trial::upgrade) {
    kinds.erase(kinds.begin(), kinds.end() - 1);
  }
  if (trial != Trial::reads && trial != Trial::second_process) {
    kinds.back().read = nullptr;
  }
  return kinds;
}

class Replay {
 public:
  Replay(const Replayer& replayer, Trial trial, std::uint64_t seed)
      : trial_(trial),
        kinds_(kinds_in(trial, replayer.kinds)),
        random_(seed),
        checker_(kinds_, replayer.options, history_, random_.split("twins"),
                 trial == Trial::restore || trial == Trial::reads ? kTwinsOfAReplay : 0) {}

  ~Replay() {
    if (view_ != nullptr) {
      view_->close("the replay has ended");
    }
  }

  History& run(std::span<const AppliedCommand> commands) {
    std::size_t count = 2;
    if (trial_ == Trial::members) {
      count = kPlainReplicas;
    } else if (trial_ == Trial::second_process) {
      count = 1;
    }
    try {
      for (std::size_t i = 0; i < count; ++i) {  // the first is of the newest class, and the others of the oldest
        replicas_.push_back(open("n" + std::to_string(i + 1), i == 0 ? kinds_.size() - 1 : 0, new_directory()));
      }
      if (commands.empty() && trial_ == Trial::restore && is_on_disk()) {
        reopen(replicas_.back(), 1);  // the library may commit before the first command
      }
      for (std::size_t i = 0; i < commands.size() && !history_.has_failed(); ++i) {
        apply(commands[i]);
      }
    } catch (const std::exception& thrown) {
      history_.fail(kUsableOptions, history_.size(), thrown.what());
    }
    return history_;
  }

 private:
  struct Replica {
    v1::Path directory;
    std::unique_ptr<InstrumentedStateMachine> state_machine;
  };

  [[nodiscard]] bool is_on_disk() const { return kinds_.back().type.is_on_disk; }

  v1::Path new_directory() {
    const v1::Path directory = scratch_.path / std::to_string(++directories_);
    fs::create_directory(directory);
    return directory;
  }

  Replica open(const std::string& name, std::size_t kind, const v1::Path& directory) {
    return {directory, checker_.make_alone(name, kind, directory)};
  }

  Replica open_commit(const std::string& name, const v1::Path& directory, std::uint64_t index) {
    Replica opened = open(name, 0, directory);
    if (const std::uint64_t reported = opened.state_machine->committed(); reported != index) {
      history_.fail(
          kCommitted, history_.size(),
          "committed() of " + name + " returns " + std::to_string(reported) + " instead of " + std::to_string(index));
    }
    return opened;
  }

  void apply(const AppliedCommand& command) {
    const CommandId id = history_.add_command(command.bytes);
    history_.on_submitted(id);
    if (trial_ == Trial::upgrade && command.step.version > kinds_.front().type.version) {
      replicas_.resize(1);
    }
    const auto write_frozen =
        trial_ == Trial::freeze && !is_on_disk() ? replicas_.back().state_machine->freeze() : nullptr;
    for (const Replica& replica : replicas_) {
      replica.state_machine->apply(command.step, with_number(id, command.bytes));
    }
    if (history_.has_failed()) {
      return;
    }
    if (std::ostringstream ignored; write_frozen) {
      write_frozen(ignored);
    } else if (trial_ == Trial::freeze && kinds_.back().type.has_frozen_views) {
      check_frozen_view(replicas_.back(), command.step.index);
    } else if (trial_ == Trial::reads && is_on_disk() && kinds_.back().type.has_concurrent_reads) {
      for (const Replica& replica : replicas_) {
        replica.state_machine->commit(command.step.index);
      }
    } else if (trial_ == Trial::restore && is_on_disk()) {
      reopen(replicas_.back(), command.step.index);
    } else if (trial_ == Trial::upgrade && !is_on_disk() && replicas_.size() == 2) {
      checker_.load_twin(kinds_.size() - 1, replicas_.back().state_machine->saved());
      checker_.load_twin(0, replicas_.front().state_machine->saved());
    }
  }

  /// Opens the files as a crash would leave them now.
  void check_crash(const Replica& replica) {
    const v1::Path at_crash = new_directory();
    fs::copy(replica.directory, at_crash, fs::copy_options::recursive | fs::copy_options::copy_symlinks);
    open_commit("n2 after a crash", at_crash, replica.state_machine->committed());
    fs::remove_all(at_crash);
  }

  /// An error becomes an exception, which run() reports.
  template <class T>
  static T value_of(Result<T> result) {
    return result ? std::move(*result) : throw std::runtime_error(result.error().text);
  }

  std::shared_ptr<FileView> freeze(const Replica& replica) {
    const auto fail = [this](const Error& error) { history_.fail(kNoFailure, history_.size(), error.text); };
    return value_of(frozen_view_of(*replica.state_machine, replica.directory, {}, fail));
  }

  /// Writes the files of the view into `directory`, and closes it.
  static void write_view(FileView& view, const v1::Path& directory) {
    for (std::size_t position = 0; position < view.entries().size(); ++position) {
      const FileView::Entry& entry = view.entries()[position];
      if (entry.is_directory) {
        fs::create_directory(directory / entry.path);
      } else {
        std::ofstream(directory / entry.path) << value_of(view.read(position, 0, SIZE_MAX));
      }
    }
    view.close("it was read");
  }

  /// Commits, checks the view of the commit before, and makes the next one.
  void check_frozen_view(const Replica& replica, std::uint64_t index) {
    replica.state_machine->commit(index);
    if (view_ != nullptr) {
      const v1::Path copy = new_directory();
      write_view(*std::exchange(view_, nullptr), copy);
      open_commit("a frozen view", copy, view_index_);
      fs::remove_all(copy);
    }
    view_ = freeze(replica);
    view_index_ = index;
  }

  /// Commits, and goes on with a snapshot of the files.
  void reopen(Replica& replica, std::uint64_t index) {
    check_crash(replica);
    replica.state_machine->commit(index);
    check_crash(replica);
    const v1::Path copy = new_directory();
    if (kinds_.back().type.has_frozen_views) {
      write_view(*freeze(replica), copy);
    } else {
      replica.state_machine->copy_to(copy);
    }
    const v1::Path former = std::exchange(replica, open_commit("a copy", copy, index)).directory;
    fs::remove_all(former);
  }

  const Trial trial_;
  const std::vector<v1::detail::Subject> kinds_;
  const Scratch scratch_;
  std::size_t directories_ = 0;
  sim::Random random_;
  sim::RunResult result_;
  History history_{result_};
  StateMachineChecker checker_;
  std::vector<Replica> replicas_;
  std::shared_ptr<FileView> view_;
  std::uint64_t view_index_ = 0;
};

/// The rule that is broken if replicas differ in `trial`, but in no earlier one.
const Rule& rule_of(Trial trial, bool is_on_disk) {
  switch (trial) {
    case Trial::members: return kDeterministic;
    case Trial::restore: return is_on_disk ? kCommitted : kRestorable;
    case Trial::freeze: return is_on_disk ? kFrozenFiles : kFrozen;
    case Trial::reads: return kReadOnly;
    case Trial::upgrade: return kCompatible;
    case Trial::second_process: return kSameInAllProcesses;
  }
  std::unreachable();
}

/// A request has a part for each command: its Step, and its bytes. The response is History::outputs().
void compare_with(const SecondProcess& second_process, std::span<const AppliedCommand> commands, History& history) {
  SecondProcess::Message request;
  for (const auto& [step, bytes] : commands) {
    request.push_back(std::string(reinterpret_cast<const char*>(&step), sizeof step) + bytes);
  }
  if (const std::optional<SecondProcess::Message> outputs = second_process.ask(request)) {
    history.compare_outputs("a second process", *outputs);
  } else {
    history.fail(kSecondProcess, 0, "the second process has ended");
  }
}

}  // namespace

Outcome Replayer::replay(Trial trial, std::span<const AppliedCommand> commands) const {
  Replay here(*this, trial, seed);
  History& history = here.run(commands);
  if (trial == Trial::second_process && !history.has_failed()) {
    compare_with(*second_process, commands, history);
  }
  Outcome outcome = history.outcome();
  const bool is_other_commit = trial == Trial::freeze && outcome.broken == &kCommitted;
  if (outcome.broken == &kSameReplies || outcome.broken == &kSameState || is_other_commit) {
    outcome.broken = &rule_of(trial, kinds.back().type.is_on_disk);
  }
  return outcome;
}

SecondProcess::Message Replayer::answer(const SecondProcess::Message& request) const {
  std::vector<AppliedCommand> commands;
  for (const std::string& part : request) {
    commands.push_back({.bytes = part.substr(sizeof(v1::Step))});
    std::memcpy(static_cast<void*>(&commands.back().step), part.data(), sizeof(v1::Step));
  }
  return Replay(*this, Trial::second_process, 0).run(commands).outputs();
}

}  // namespace quorate::library::simulated
