#include "ranges/service/merger.h"

#include <utility>

namespace quorate::ranges {

Merger::Merger(Context& context, RangeTableService& range_table, RequestHandler& requests, RequestRouter& router,
               const LocalRange& target)
    : context_(context),
      range_table_(range_table),
      requests_(requests),
      router_(router),
      target_(target),
      merge_(*target.state().merge),
      timer_(context.loop, Callback<>::to<&Merger::begin>(this)) {
  timer_.arm_no_later_than(context_.now());
}

/// Seals the source range. If the source no longer exists, releases the target's reservation instead. That is harmless
/// if the source is gone because this merge completed: the target is then no longer reserved.
void Merger::begin(std::uint64_t) {
  if (range_table_.table().gone.contains(merge_.source)) {
    write(Release{merge_});
    return;
  }
  // Allow twice the size limit, because the source range may have grown since it was chosen for the merge.
  const Seal seal{merge_, 2 * context_.options.placement.merge_max_bytes};
  call_ = router_.route({merge_.source, merge_.source_version, seal}, Instant::max(),
                        ReplyCallback::to<&Merger::on_sealed>(this));
}

void Merger::on_sealed(std::uint64_t, const Reply& reply) {
  if (reply.code == ReplyCode::done) {
    recording_ = range_table_.record_end(merge_.source, std::string(reply.records.view()),
                                         service::ResponseCallback::to<&Merger::on_recorded>(this));
    if (!recording_) {
      export_from(Buffer::copy_of(target_.state().absorbed_to));
    }
  } else if (reply.code == ReplyCode::mismatch || reply.code == ReplyCode::version_mismatch) {
    context_.trace("ranges.seal_refused", merge_.source);
    write(Release{merge_});
  } else {
    restart_merge();
  }
}

void Merger::on_recorded(std::uint64_t, const service::Response& response) {
  recording_.reset();
  if (response.outcome == service::Outcome::ok) {
    export_from(Buffer::copy_of(target_.state().absorbed_to));
  } else {
    restart_merge();
  }
}

void Merger::export_from(Buffer from) {
  exporting_from_ = from;
  call_ = router_.route({merge_.source, merge_.source_version, Export{std::move(from)}}, Instant::max(),
                        ReplyCallback::to<&Merger::on_exported>(this));
}

void Merger::on_exported(std::uint64_t, const Reply& reply) {
  if (reply.code != ReplyCode::done) {
    restart_merge();
    return;
  }
  write(Absorb{merge_, exporting_from_, reply.records, reply.next});
  if (!reply.next.empty()) {
    export_from(reply.next);
  }
}

void Merger::write(Operation operation) {
  writes_.push_back(requests_.submit({merge_.target, target_.descriptor().version, std::move(operation)},
                                     Instant::max(), ReplyCallback::to<&Merger::on_written>(this)));
}

/// Restarts the merge if a write failed. Success needs no action: the merge's last write clears the target's merge
/// state, and the owner then destroys this object.
void Merger::on_written(std::uint64_t, const Reply& reply) {
  if (reply.code != ReplyCode::done) {
    restart_merge();
  }
}

void Merger::restart_merge() {
  abandon_all();
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / 20);
}

void Merger::abandon_all() {
  context_.pending_calls.abandon(call_);
  if (recording_) {
    range_table_.abandon(*std::exchange(recording_, std::nullopt));
  }
  for (const Ticket ticket : std::exchange(writes_, {})) {
    context_.pending_calls.abandon(ticket);
  }
}

}  // namespace quorate::ranges
