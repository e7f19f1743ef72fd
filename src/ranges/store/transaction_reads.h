#pragma once
// The reads of transactions, for the RangeReader: which cursor each needs, and how its pages become the reply.
//
// Pure functions, on the loop.

#include <cstddef>
#include <memory>

#include "base/result.h"
#include "env/record_store.h"
#include "ranges/mvcc/reply.h"
#include "ranges/store/range_records.h"
#include "ranges/store/range_state.h"

namespace quorate::ranges {

/// `read` is one that `state` does not refuse.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_transaction_read(const mvcc::Operation& read,
                                                                       const RangeState& state,
                                                                       const RangeRecords& records);
/// True if a client waits for it. The others get one large page, from the thread for long scans.
[[nodiscard]] bool is_for_client(const mvcc::Operation& read);
/// Adds a page of that cursor to the reply. Returns about the bytes that this adds.
[[nodiscard]] Result<std::size_t> add_page(const mvcc::Operation& read, env::RecordPage page, mvcc::Reply& reply);

}  // namespace quorate::ranges
