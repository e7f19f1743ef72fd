#pragma once
// etcd's feature gates, set with --feature-gates.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::etcd {

struct Feature {
  std::string_view name;
  std::string_view stage;  ///< "ALPHA" or "BETA", as shown in etcd's feature metric
  bool is_on_by_default = false;
  std::string_view substitute;  ///< what Quorate does instead; empty if the gate works as in etcd
};

/// All feature gates of etcd 3.7, sorted by name.
[[nodiscard]] std::span<const Feature> all_features();

class FeatureGates {
 public:
  /// Sets gates from a list of the form "Name=true,Name=false". An unknown name is an error, as in etcd.
  [[nodiscard]] Status parse(std::string_view text);
  void set(std::string_view name, bool is_on) { set_.insert_or_assign(std::string(name), is_on); }

  [[nodiscard]] bool is_on(std::string_view name) const;
  [[nodiscard]] bool checks_at_start() const { return is_on("InitialCorruptCheck"); }
  [[nodiscard]] bool compares_compacted() const { return is_on("CompactHashCheck"); }
  /// Lists the gates that were set but have no effect here, each with Quorate's behaviour instead.
  [[nodiscard]] std::string without_effect() const;

 private:
  std::map<std::string, bool, std::less<>> set_;
};

}  // namespace quorate::etcd
