#include "register/sim/history.h"

#include <algorithm>
#include <map>

namespace quorate::sim {
namespace {

using Outcome = CellOperation::Outcome;

struct Key {
  std::vector<const CellOperation*> all;
  const CellOperation* first_reported = nullptr;  ///< the first response with a value
};

std::string check_key(const std::string& name, const Key& key) {
  for (const CellOperation* one : key.all) {
    if (one->outcome == Outcome::decided) {
      if (one->value != key.first_reported->value) {
        return name + " was answered as " + key.first_reported->value + " and as " + one->value;
      }
    } else if (one->outcome == Outcome::not_decided && key.first_reported != nullptr &&
               key.first_reported->returned < one->invoked) {
      return name + " was answered as not decided to a request sent after an answer had said " +
             key.first_reported->value;
    }
  }
  if (key.first_reported == nullptr) {
    return {};
  }
  const bool is_proposed = std::ranges::any_of(key.all, [&key](const CellOperation* one) {
    return one->proposal == key.first_reported->value && one->outcome != Outcome::refused &&
           one->invoked <= key.first_reported->returned;
  });
  return is_proposed ? std::string()
                     : name + " was answered as " + key.first_reported->value + ", which no client had proposed";
}

}  // namespace

std::string check_cells(const std::vector<CellOperation>& history) {
  std::map<std::string, Key> keys;
  for (const CellOperation& one : history) {
    Key& key = keys[one.key];
    key.all.push_back(&one);
    if (one.outcome == Outcome::decided &&
        (key.first_reported == nullptr || one.returned < key.first_reported->returned)) {
      key.first_reported = &one;
    }
  }
  for (const auto& [name, key] : keys) {
    if (std::string wrong = check_key(name, key); !wrong.empty()) {
      return wrong;
    }
  }
  return {};
}

std::string describe_operation(const CellOperation& one) {
  std::string text = "client " + std::to_string(one.client) + " asked n" + std::to_string(one.node) + ": " +
                     (one.proposal ? "propose " + one.key + " = " + *one.proposal : "learn " + one.key) + " -> ";
  switch (one.outcome) {
    case Outcome::decided: return text + one.value;
    case Outcome::not_decided: return text + "nothing is decided";
    case Outcome::refused: return text + "refused";
    case Outcome::unknown: return text + "unknown";
  }
  return text;
}

}  // namespace quorate::sim
