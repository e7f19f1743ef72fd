#include "ranges/sim/transactions/snapshot_reader.h"

#include <cstdint>
#include <string>
#include <utility>

#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/transactions/lock_resolver.h"

namespace quorate::ranges::simulated {

void SnapshotReader::get(Keys keys, Action then) {
  const auto make = [this](const Keys& batch) { return mvcc::Get{buffers_of(batch), snapshot_}; };
  const auto on_reply = [this](const Keys&, const mvcc::Reply& reply, const Session::Batches::Next& next) {
    const mvcc::Lock* const lock = lock_in(reply);
    lock == nullptr ? next.done() : resolve_lock(session_, {*lock, snapshot_.ts, &snapshot_}, next.again);
  };
  session_.send(std::move(keys), {make, on_reply, std::move(then)});
}

void SnapshotReader::scan(mvcc::Scan scan, const Action& then) {
  scan.snapshot = snapshot_;
  std::string bound = mvcc::encode_bound((scan.is_backward ? scan.to : scan.from).view());
  if (scan.is_backward) {
    bound.pop_back();  // just before `to`
  }
  session_.send_to(bound, scan, false, [=, this](const Descriptor& range, const mvcc::Reply& reply) {
    if (const mvcc::Lock* const lock = lock_in(reply)) {
      resolve_lock(session_, {*lock, snapshot_.ts, &snapshot_}, [=, this] { this->scan(scan, then); });
      return;
    }
    mvcc::Scan rest = scan;
    rest.limit -= static_cast<std::uint32_t>(reply.rows.size());
    const std::string edge = mvcc::decode_bound(scan.is_backward ? range.start : range.end);
    (scan.is_backward ? rest.to : rest.from) = Buffer::copy_of(edge);
    const bool is_over = !reply.errors.empty() || rest.limit == 0 || edge.empty() || rest.from.view() >= rest.to.view();
    is_over ? then() : this->scan(rest, then);
  });
}

}  // namespace quorate::ranges::simulated
