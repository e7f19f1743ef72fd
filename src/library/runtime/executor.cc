#include "library/runtime/executor.h"

#include <csignal>
#include <deque>

#include <pthread.h>

#include "library/service/state_machine_exceptions.h"

namespace quorate::library {
namespace {

/// A callback that is posted by a callback, which was posted by a callback, and so on this often, counts as a retry.
constexpr std::size_t kLongChain = 10;

thread_local const NodeExecutor* executor_of_this_thread = nullptr;
thread_local std::size_t chain_length = 0;

/// Blocks signals in this scope, so that a thread created here inherits the mask. Fault signals such as SIGSEGV stay
/// unblocked: if blocked, they would kill the process without running the program's handler.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

/// Runs `job` on this thread. A job that it posts in turn runs after it, so that retries cannot overflow the stack.
void run_on_this_thread(Job job) {
  thread_local std::deque<Job>* outer_jobs = nullptr;
  if (outer_jobs != nullptr) {
    outer_jobs->push_back(std::move(job));
    return;
  }
  std::deque<Job> jobs;
  jobs.push_back(std::move(job));
  for (outer_jobs = &jobs; !jobs.empty(); jobs.pop_front()) {
    jobs.front()();
  }
  outer_jobs = nullptr;
}

}  // namespace

std::thread start_library_thread(const std::string& name, Job body) {
  const BlockedSignals blocked;
  return std::thread([name = name.substr(0, 15), body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    body();
  });
}

void NodeExecutor::become_current() const { executor_of_this_thread = this; }

bool NodeExecutor::is_current() const { return executor_of_this_thread == this; }

bool NodeExecutor::is_on_thread_of(const CallbackRules& rules) {
  return executor_of_this_thread != nullptr && executor_of_this_thread->rules_.get() == &rules;
}

void NodeExecutor::call(const CallbackRules& rules, const std::function<void()>& callback) {
  if (const Status called = call_state_machine("a callback", callback); !called && is_on_thread_of(rules)) {
    rules.report(called.error().text);
  }
}

void NodeExecutor::post(std::function<void()> callback) {
  if (chain_length >= kLongChain && is_on_thread_of(*rules_) &&
      CallbackRules::Clock::now() > rules_->retries_end.load()) {
    return;
  }
  Job job = [rules = rules_, callback = std::move(callback), length = chain_length + 1] {
    const std::size_t outer_length = std::exchange(chain_length, length);
    call(*rules, callback);
    chain_length = outer_length;
  };
  if (!add(std::move(job))) {
    run_on_this_thread(std::move(job));  // NOLINT(bugprone-use-after-move)
  }
}

}  // namespace quorate::library

bool quorate::v1::detail::is_library_thread() { return library::executor_of_this_thread != nullptr; }
