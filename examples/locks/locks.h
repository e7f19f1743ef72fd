#pragma once
// An in-memory state machine: locks with leases and fencing tokens. docs/library/rules.md explains the design.
//
// Invariants:
//   1. A lease ends only when its owner releases it, or when Step::time reaches its deadline.
//   2. A deadline never moves backward, so a delayed retry cannot shorten a lease.
//   3. Each new lease has a higher token than all leases before it.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <quorate/state_machine.h>

#include "command.h"

inline std::int64_t unix_ms(std::chrono::system_clock::time_point time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

class Locks {
 public:
  struct Lease {
    std::string owner;
    std::int64_t token = 0;
    std::int64_t deadline_ms = 0;
  };

  static std::string check(std::string_view text) { return Command::parse(text) ? "" : Command::kUsage; }

  std::string apply(quorate::Step step, std::string_view text) {
    const std::int64_t now_ms = unix_ms(step.time);
    expire(now_ms);

    const auto command = Command::parse(text);
    if (!command) return "invalid";  // an exception would stop the group on all members
    if (command->verb == "acquire") return acquire(*command, now_ms);
    if (command->verb == "renew") return renew(*command, now_ms);
    if (command->verb == "release") return release(*command);
    return "ok";  // "expire" only advances the time
  }

  /// The lease on a lock, as of the last command.
  std::optional<Lease> find(const std::string& name) const {
    const auto found = leases_.find(name);
    return found == leases_.end() ? std::nullopt : std::optional(found->second);
  }

  /// True if a command at this time would expire a lease.
  bool is_due(std::int64_t now_ms) const { return !deadlines_.empty() && deadlines_.begin()->first <= now_ms; }

  void save(std::ostream& out) const {
    out << last_token_ << '\n';
    for (const auto& [name, lease] : leases_) {
      out << name << ' ' << lease.owner << ' ' << lease.token << ' ' << lease.deadline_ms << '\n';
    }
  }

  void load(std::istream& in) {
    in >> last_token_;
    std::string name;
    for (Lease lease; in >> name >> lease.owner >> lease.token >> lease.deadline_ms;) insert(name, lease);
  }

 private:
  void expire(std::int64_t now_ms) {
    while (is_due(now_ms)) remove(deadlines_.begin()->second);
  }

  std::string acquire(const Command& command, std::int64_t now_ms) {
    if (is_from_owner(command)) return renew(command, now_ms);  // a retry
    if (find(command.name)) return "busy";
    // A restore takes a counter back. The time in microseconds keeps new tokens above the lost ones.
    last_token_ = std::max(last_token_ + 1, now_ms * 1000);
    insert(command.name, {command.owner, last_token_, now_ms + command.ttl_seconds * 1000});
    return "token " + std::to_string(last_token_);
  }

  std::string renew(const Command& command, std::int64_t now_ms) {
    if (!is_from_owner(command)) return "not held";
    Lease lease = remove(command.name);
    lease.deadline_ms = std::max(lease.deadline_ms, now_ms + command.ttl_seconds * 1000);
    insert(command.name, lease);
    return "token " + std::to_string(lease.token);
  }

  std::string release(const Command& command) {
    if (!is_from_owner(command)) return "not held";
    remove(command.name);
    return "ok";
  }

  bool is_from_owner(const Command& command) const {
    const auto lease = find(command.name);
    return lease && lease->owner == command.owner;
  }

  void insert(const std::string& name, const Lease& lease) {
    leases_.emplace(name, lease);
    deadlines_.emplace(lease.deadline_ms, name);
  }

  Lease remove(const std::string& name) {
    const auto entry = leases_.extract(name);
    deadlines_.erase({entry.mapped().deadline_ms, entry.key()});
    return entry.mapped();
  }

  std::map<std::string, Lease> leases_;                       ///< by the lock's name
  std::set<std::pair<std::int64_t, std::string>> deadlines_;  ///< the deadline and name of each lease
  std::int64_t last_token_ = 0;
};
