#include "ranges/sim/transactions/table_client.h"

#include <chrono>

#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::simulated {

TableClient::TableClient(ClientContext& side, Instant end, const Table& table)
    : Session(side, end, ClientFaults::none), table_(table) {
  timestamp([this](Timestamp now) {
    // The backup may come from a cluster whose clock was ahead.
    const auto lead_ms = static_cast<std::uint64_t>(tenths(0, 10) / std::chrono::milliseconds(1));
    restore(0, now + mvcc::timestamp_at(lead_ms));
  });
}

void TableClient::restore(std::size_t index, Timestamp floor) {
  if (index == table_.keys.size()) {
    after(tenths(0, 10), [this] { destroy_any_interval(); });
    return;
  }
  const auto write = [=, this](Timestamp start_ts) {
    const std::string& key = table_.keys[index];
    const std::string value = "v" + std::to_string(++side().numbers);
    const bool leaves_lock = chance(1, 5);
    const mvcc::Prewrite prewrite{.mutations = {{.key = Buffer::copy_of(key), .value = Buffer::copy_of(value)}},
                                  .primary = Buffer::copy_of(key),
                                  .start_ts = start_ts,
                                  .ttl_ms = static_cast<std::uint64_t>(tenths(1, 15) / std::chrono::milliseconds(1)),
                                  .txn_size = 1,
                                  .commit_ts = leaves_lock ? 0U : 1U};
    side().checker.on_prepared(start_ts, {{.key = key, .value = value, .read_ts = start_ts}}, 0);
    send_to(mvcc::encode_key(key), prewrite, false,
            [=, this](const Descriptor&, const mvcc::Reply&) { restore(index + 1, 0); });
  };
  timestamp(write, floor);
}

void TableClient::destroy_any_interval() {
  const Keys& keys = table_.keys;
  const auto first = static_cast<std::size_t>(side().random.between(0, keys.size() - 1));
  const auto after_last = static_cast<std::size_t>(side().random.between(first + 1, keys.size()));
  destroy(keys[first], after_last < keys.size() ? keys[after_last] : table_.end);
}

void TableClient::destroy(const std::string& from, const std::string& to) {
  const auto end_in = [to](const Descriptor& range) {
    const std::string range_end = mvcc::decode_bound(range.end);
    return range_end.empty() || (!to.empty() && to < range_end) ? to : range_end;
  };
  const auto make = [=, this](const Descriptor& range) {
    // Sometimes ignore the end of the range, which must then refuse the request.
    return mvcc::EraseRange{Buffer::copy_of(from), Buffer::copy_of(!to.empty() && chance(1, 4) ? to : end_in(range))};
  };
  send_to_range(mvcc::encode_key(from), make, true, [=, this](const Descriptor& range, const mvcc::Reply&) {
    end_in(range) == to ? read() : destroy(end_in(range), to);
  });
}

void TableClient::read() {
  timestamp([this](Timestamp ts) { reader_.emplace(*this, ts).get(table_.keys, [this] { end(); }); });
}

}  // namespace quorate::ranges::simulated
