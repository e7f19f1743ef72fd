// Compares the lock service with a model in simulated clusters, with leases of seconds to days.

#include "locks.h"

#include <iostream>
#include <vector>

#include <quorate/simulate.h>

namespace {

/// Ignores "expire", and never removes a lease. So equal replies show that no reply depends on the timer.
struct Model {
  std::map<std::string, Locks::Lease> leases;
  std::int64_t last_token = 0;

  std::string operator()(quorate::Step step, std::string_view text) {
    const auto [verb, name, owner, ttl_seconds] = Command::parse(text).value();
    if (verb == "expire") return "ok";
    const std::int64_t now_ms = unix_ms(step.time);
    Locks::Lease& lease = leases[name];
    const bool is_free = lease.deadline_ms <= now_ms;
    if (is_free && verb == "acquire") {
      last_token = std::max(last_token + 1, now_ms * 1000);
      lease = {owner, last_token};
    } else if (is_free || lease.owner != owner) {
      return verb == "acquire" ? "busy" : "not held";
    }
    if (verb == "release") {
      lease.deadline_ms = 0;
      return "ok";
    }
    lease.deadline_ms = std::max(lease.deadline_ms, now_ms + ttl_seconds * 1000);
    return "token " + std::to_string(lease.token);
  }
};

std::string any_of(quorate::Random& random, const std::vector<std::string>& words) {
  return words[random.next() % words.size()];
}

std::string any_command(quorate::Random& random) {
  std::string command = any_of(random, {"acquire", "acquire", "renew", "release", "expire"});
  if (command == "expire") return command;
  const bool has_ttl = command != "release";
  command += " " + any_of(random, {"backup", "deploy", "report"});
  command += " " + any_of(random, {"alice", "bob", "carol"});
  if (has_ttl) command += " " + any_of(random, {"1", "2", "30", "3600", "86400", "604800"});
  return command;
}

}  // namespace

int main() {
  quorate::SimulateOptions<Locks> options;
  options.model = Model();
  options.on_coverage = [](const quorate::Coverage& coverage) { std::cout << coverage.description << '\n'; };
  const std::string failure = quorate::simulate<Locks>(any_command, options);
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
