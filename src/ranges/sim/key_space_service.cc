#include "ranges/sim/key_space_service.h"

#include "base/assert.h"

namespace quorate::ranges::simulated {
namespace {

KeySpaceService* find_key_space(const Server& member, KeySpaceKind kind) {
  return static_cast<KeySpaceService*>(member.find_service(kind == KeySpaceKind::raw ? "ranges" : "transactions"));
}

}  // namespace

KeySpaceService::KeySpaceService(node::Node& node, const KeySpaceOptions& options,
                                 const TransactionOptions& transaction_options)
    : key_space(node, *this, options) {
  if (options.kind == KeySpaceKind::transactional) {
    transactions.emplace(key_space, transaction_options);
  }
}

std::vector<KeySpace*> key_spaces_of(const Server& member) {
  std::vector<KeySpace*> found;
  for (const KeySpaceKind kind : {KeySpaceKind::raw, KeySpaceKind::transactional}) {
    if (KeySpaceService* const service = find_key_space(member, kind)) {
      found.push_back(&service->key_space);
    }
  }
  return found;
}

KeySpace& key_space_of(const Server& member, KeySpaceKind kind) {
  KeySpaceService* const service = find_key_space(member, kind);
  QUORATE_ASSERT(service != nullptr, "the run has this key space", member.id());
  return service->key_space;
}

Transactions& transactions_of(const Server& member) {
  return *find_key_space(member, KeySpaceKind::transactional)->transactions;
}

std::vector<const RangeStateMachine*> state_machines_of(const Server& member) {
  std::vector<const RangeStateMachine*> state_machines;
  for (const KeySpace* one : key_spaces_of(member)) {
    for (const RangeId range : one->local_ranges()) {
      state_machines.push_back(one->state_machine_of(range));
    }
  }
  return state_machines;
}

const RangeStateMachine* state_machine_of(const Server& member, RangeId range) {
  return key_space_of(member, kind_of(range)).state_machine_of(range);
}

std::optional<consensus::CoreStatus> status_of(const Server& member, RangeId range) {
  return state_machine_of(member, range) == nullptr ? std::nullopt
                                                    : std::optional(member.host().status(group_of(range)));
}

}  // namespace quorate::ranges::simulated
