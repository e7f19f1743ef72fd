#include "group/replica/record_pins.h"

namespace quorate::group {

void RecordPins::serve(const RecordSpace& space, LogIndex written) {
  std::vector<Waiting> due;
  std::erase_if(waiting_, [&](const Waiting& each) {
    const bool is_due = each.min_index <= written;
    if (is_due) {
      due.push_back(each);
    }
    return is_due;
  });
  if (due.empty()) {
    return;
  }
  const Buffer from = space.first();
  const Buffer to = space.end_key();
  for (const Waiting& each : due) {
    each.to(PinnedRecords{.index = written,
                          .first = store_.scan(from.view(), to.view()),
                          .second = store_.scan(from.view(), to.view()),
                          .store = &store_});
  }
}

}  // namespace quorate::group
