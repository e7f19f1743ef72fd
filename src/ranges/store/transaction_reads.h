#pragma once
// Helpers with which the RangeReader serves transactional reads: they open the right cursor for a read, and add the
// cursor's pages to the reply.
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

/// Opens the cursor for a transactional read. RangeState::refusal_of() must have accepted `read`.
[[nodiscard]] std::unique_ptr<env::RecordCursor> open_transaction_read(const mvcc::Operation& read,
                                                                       const RangeState& state,
                                                                       const RangeRecords& records);
/// True for a read on behalf of a client. Any other read returns a single large page, and runs on the thread that is
/// reserved for long scans.
[[nodiscard]] bool is_for_client(const mvcc::Operation& read);
/// Adds a page that was read from the cursor of open_transaction_read() to the reply. Returns the approximate number of
/// bytes added.
[[nodiscard]] Result<std::size_t> add_page(const mvcc::Operation& read, env::RecordPage page, mvcc::Reply& reply);

}  // namespace quorate::ranges
