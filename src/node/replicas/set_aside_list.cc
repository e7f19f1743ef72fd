#include "node/replicas/set_aside_list.h"

#include <memory>
#include <utility>

#include "group/state_machine/record_space.h"

namespace quorate::node {
namespace {

/// No group has this id. A record's key has the id of the listed group in place of a generation.
constexpr GroupId kSetAsideSpace{810'000};

Buffer set_aside_key_of(GroupId group) { return group::RecordSpace{kSetAsideSpace, Generation(group.value())}.first(); }

}  // namespace

Status SetAsideList::open(const std::function<bool(GroupId)>& is_own) {
  const std::unique_ptr<env::RecordCursor> cursor = node_.environment().records.scan(
      group::RecordSpace::first_of(kSetAsideSpace).view(), group::RecordSpace::after_all(kSetAsideSpace).view());
  for (; cursor->valid(); cursor->next()) {
    if (const GroupId group(group::RecordSpace::generation_of(cursor->key())->value()); is_own(group)) {
      groups_.insert(group);
    }
  }
  return cursor->status();
}

void SetAsideList::add(GroupId group) {
  if (groups_.insert(group).second) {
    node_.environment().traces.trace({"replica.set_aside", group.value(), node_.identity().self.value()});
    env::RecordBatch batch;
    batch.put(set_aside_key_of(group), Buffer());
    write(std::move(batch));
  }
}

void SetAsideList::remove(GroupId group) {
  if (groups_.erase(group) != 0) {
    env::RecordBatch batch;
    batch.erase(set_aside_key_of(group));
    write(std::move(batch));
  }
}

void SetAsideList::write(env::RecordBatch batch) {
  env::RecordStore& records = node_.environment().records;
  const Status written = records.write(std::move(batch));
  written ? records.flush(Callback<Status>::to<&SetAsideList::on_flushed>(this)) : on_flushed(0, written);
}

void SetAsideList::on_flushed(std::uint64_t, Status flushed) {
  if (!flushed) {
    node_.stop_with(flushed.error());
  }
}

}  // namespace quorate::node
