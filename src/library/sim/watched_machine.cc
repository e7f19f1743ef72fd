#include "library/sim/watched_machine.h"

#include <exception>
#include <iterator>
#include <limits>
#include <locale>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "library/sim/examiner.h"

namespace quorate::library::simulated {
namespace {

/// Like the library's streams.
void prepare_like_library(std::ios& stream) {
  stream.imbue(std::locale::classic());
  stream.precision(std::numeric_limits<double>::max_digits10);
}

/// The ordinal, the size of the user's bytes, and those bytes.
std::string saved_by(Examiner& examiner, MachineHost& host, std::uint64_t ordinal,
                     const std::function<void(std::ostream&)>& write) {
  std::ostringstream out;
  prepare_like_library(out);
  examiner.call(host, "save()", ordinal, [&] { write(out); });
  if (!out) {
    examiner.history().fail("LB-5", ordinal, "save() leaves its stream in a failed state");
  }
  return with_number(ordinal, with_number(out.view().size(), out.view()));
}

}  // namespace

WatchedMachine::WatchedMachine(Examiner& examiner, std::shared_ptr<MachineHost> host, const v1::Path& directory)
    : examiner_(examiner), host_(std::move(host)), who_(host_->name) {
  History& history = examiner_.history();
  const v1::detail::MachineType& type = examiner_.kinds()[kind()].type;
  examiner_.call(*host_, "the constructor", 0, [&] { machine_ = type.make(directory); });
  if (type.is_on_disk) {
    const std::uint64_t index = committed();
    const std::optional<std::uint64_t> ordinal = history.position_of_commit(index);
    if (!ordinal) {
      history.fail(
          "LB-5", history.size(),
          "later, committed() of " + who_ + " returns " + std::to_string(index) + ", which no commit() has got");
    }
    ordinal_ = ordinal.value_or(0);
    who_ += index == 0 ? "" : " (which has opened its commit " + std::to_string(index) + ")";
    history.count(index == 0 ? "sim.empty_machine" : "sim.state_loaded");
    if (history.wants_state(ordinal_)) {
      compare_state();
    }
  }
}

void WatchedMachine::maybe_throw() const {
  if (host_->throws && host_->throws()) {
    throw std::runtime_error(std::string(kSimulatedException));
  }
}

std::string WatchedMachine::apply(const v1::Step& step, std::string_view command) {
  maybe_throw();
  History& history = examiner_.history();
  if (history.has_failed()) {
    return {};
  }
  const bool is_first = ordinal_ == history.size();
  const std::string before = is_first ? examiner_.bytes_of(*this) : std::string();
  std::string reply;
  std::exception_ptr thrown;
  examiner_.call(*host_, "apply()", ordinal_, [&] {
    try {
      reply = machine_->apply(step, command.substr(kNumberBytes));
    } catch (...) {
      thrown = std::current_exception();
    }
  });
  if (!thrown || is_first) {
    history.on_applied(who_, ordinal_ + 1, step, number_before(command), reply);
  }
  ++ordinal_;
  if (thrown) {  // reported only now, when the history knows the command
    examiner_.call(*host_, "apply()", ordinal_, [&] { std::rethrow_exception(thrown); });
  }
  if (!history.has_failed() && history.wants_state(ordinal_)) {
    compare_state();
  }
  if (!history.has_failed() && is_first) {
    examiner_.on_first(*this, before, step, command, reply);
  }
  return reply;
}

void WatchedMachine::compare_state() const {
  std::optional<std::string> state;
  examiner_.call(*host_, "digest()", ordinal_, [&] { state = machine_->digest(); });
  has_digest_ = state.has_value();
  if (!state && !examiner_.kinds()[kind()].type.is_on_disk) {
    state = saved().substr(2 * kNumberBytes);
  }
  if (state) {
    examiner_.history().on_state(who_, kind(), ordinal_, std::move(*state));
  }
}

// ---- in memory ------------------------------------------------------------------------------------------

std::string WatchedMachine::saved() const {
  return saved_by(examiner_, *host_, ordinal_, [this](std::ostream& out) { machine_->save(out); });
}

void WatchedMachine::save(std::ostream& out) {
  maybe_throw();
  out << saved();
}

std::function<void(std::ostream&)> WatchedMachine::freeze() {
  std::function<void(std::ostream&)> write;
  examiner_.call(*host_, "freeze()", ordinal_, [&] { write = machine_->freeze(); });
  if (!write) {
    return nullptr;
  }
  return [&examiner = examiner_, host = host_, ordinal = ordinal_, write = std::move(write)](std::ostream& out) {
    const std::string saved = saved_by(examiner, *host, ordinal, write);
    examiner.load_twin(host->kind, saved);  // later commands must not have changed it
    out << saved;
  };
}

void WatchedMachine::load(std::istream& in) {
  // The user's load() gets only intact bytes, so that its exceptions are its own.
  const std::string saved(std::istreambuf_iterator<char>(in), {});
  if (saved.size() < 2 * kNumberBytes ||
      number_before(saved.substr(kNumberBytes, kNumberBytes)) != saved.size() - 2 * kNumberBytes) {
    throw std::runtime_error("the saved state has a wrong size");
  }
  std::istringstream whole(saved.substr(2 * kNumberBytes));
  prepare_like_library(whole);
  History& history = examiner_.history();
  ordinal_ = number_before(saved);
  if (ordinal_ > history.size()) {
    history.fail("LB-2", history.size(), "later, " + who_ + " loads a state that nobody has had");
    return;
  }
  who_ += " (which has loaded the state of index " + std::to_string(history.step_at(ordinal_).index) + ")";
  examiner_.call(*host_, "load()", ordinal_, [&] { machine_->load(whole); });
  if (history.wants_state(ordinal_)) {
    compare_state();
  }
  if (host_->throws) {
    history.count("sim.state_loaded");
  }
}

// ---- on disk --------------------------------------------------------------------------------------------

void WatchedMachine::commit(std::uint64_t index) {
  maybe_throw();
  examiner_.call(*host_, "commit()", ordinal_, [&] { machine_->commit(index); });
  examiner_.history().on_committed(index, ordinal_);
  if (const std::uint64_t told = committed(); told != index) {
    examiner_.history().fail(
        "LB-5", ordinal_,
        "committed() returns " + std::to_string(told) + " after commit(" + std::to_string(index) + ")");
  }
}

std::uint64_t WatchedMachine::committed() {
  std::uint64_t index = 0;
  examiner_.call(*host_, "committed()", ordinal_, [&] { index = machine_->committed(); });
  return index;
}

void WatchedMachine::copy_to(const v1::Path& directory) {
  examiner_.call(*host_, "copy_to()", ordinal_, [&] { machine_->copy_to(directory); });
}

}  // namespace quorate::library::simulated
