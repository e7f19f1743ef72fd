#pragma once
// The allow lists of a port, which the operator may replace while the port serves.
//
// Invariants:
//   1. All copies of a port's Settings share one ReloadableNames, so none keeps the names of the start.
//   2. Subscribers are called after the new names are in force.
// Thread-safe.

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "net/tls/settings.h"

namespace quorate::tls {

struct AllowedNames {
  std::vector<std::string> common_names{};
  std::vector<std::string> hostnames{};

  [[nodiscard]] std::size_t size() const { return common_names.size() + hostnames.size(); }
  friend bool operator==(const AllowedNames&, const AllowedNames&) = default;
};

class ReloadableNames {
 public:
  using Subscriber = std::function<void()>;

  explicit ReloadableNames(AllowedNames names) : names_(std::move(names)) {}

  [[nodiscard]] AllowedNames get() const;
  /// If the names differ, calls the subscribers on this thread. They must not use this object.
  void replace(AllowedNames names);
  /// The subscription ends when `subscriber` is destroyed.
  void subscribe(const std::shared_ptr<const Subscriber>& subscriber);

 private:
  mutable std::mutex mutex_;
  AllowedNames names_;
  std::vector<std::weak_ptr<const Subscriber>> subscribers_;
};

/// The names that are in force.
[[nodiscard]] AllowedNames allowed_names_of(const Settings& settings);

/// Sets Settings::reloadable_names to the lists of `settings`. Call it before they are copied.
void make_names_reloadable(Settings& settings);

/// A copy that has `names`, and that no reload changes.
[[nodiscard]] Settings with_fixed_names(Settings settings, AllowedNames names);

}  // namespace quorate::tls
