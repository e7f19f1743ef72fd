#include "backup/archiver.h"

#include <algorithm>
#include <ranges>

namespace quorate::backup {
namespace {

constexpr std::size_t kSegmentBytes = 8U << 20;

/// In a cluster that began under 0.4, some members know only the cluster's id, and name the timeline "ID-0".
bool may_be(std::string_view vague, std::string_view timeline) {
  return vague.ends_with("-0") && timeline.starts_with(vague.substr(0, vague.size() - 1));
}

}  // namespace

Result<Response> Archiver::call(Request request) {
  Result<Response> response = members_.call(member_, part_.service, std::move(request));
  if (response && part_.timeline.empty()) {
    part_.timeline = response->timeline;
  } else if (response && response->timeline != part_.timeline && !may_be(response->timeline, part_.timeline)) {
    response = fail(ErrorCode::foreign, "a member has the timeline " + response->timeline + ", not " + part_.timeline);
  }
  has_member_failed_ = !response;
  return response;
}

Status Archiver::with_any_member(const std::function<Status()>& attempt) {
  Error all{ErrorCode::busy, "no member can provide " + part_.service};
  has_gap_ = false;
  for (std::size_t tried = 0; tried < members_.size(); ++tried) {
    const Status done = attempt();
    if (done || !has_member_failed_ || part_.lacks_quorum) {
      has_gap_ = false;
      return done;
    }
    const Error& error = done.error();
    has_gap_ = has_gap_ || error.code == ErrorCode::not_found || error.code == ErrorCode::foreign;
    const bool is_permanent = error.code == ErrorCode::invalid || error.lacks_rights();
    all = {is_permanent ? error.code : all.code, all.text + "; " + error.text};
    member_ = (member_ + 1) % members_.size();
  }
  return std::unexpected(all);
}

Result<Response> Archiver::head() {
  const bool is_first = part_.timeline.empty();
  LogIndex most;
  for (std::size_t member = 0; part_.lacks_quorum && member < members_.size(); ++member) {
    const Result<Response> own = members_.call(member, part_.service, {.kind = Request::Kind::local_head});
    if (own && own->position.index > most) {
      most = own->position.index;
      member_ = member;
    }
  }
  Result<Response> response;
  const auto read_head = [&]() -> Status {
    response = call({.kind = part_.lacks_quorum ? Request::Kind::local_head : Request::Kind::head,
                     .backup = part_.is_continuous ? part_.backup : ""});
    QUORATE_TRY(response);
    return {};
  };
  QUORATE_TRY(with_any_member(read_head));
  for (std::size_t member = 0; is_first && part_.timeline.ends_with("-0") && member < members_.size(); ++member) {
    const Result<Response> own = members_.call(member, part_.service, {.kind = Request::Kind::local_head});
    part_.timeline = own && may_be(part_.timeline, own->timeline) ? own->timeline : part_.timeline;
  }
  response->timeline = part_.timeline;
  return response;
}

Result<Part> Archiver::save_snapshot(VersionIn version_in) {
  PartWriter out(store_, part_);
  QUORATE_TRY(with_any_member([&] { return copy_snapshot(out, version_in); }));
  return out.part;
}

Status Archiver::copy_snapshot(PartWriter& out, VersionIn version_in) {
  if (!part_.lacks_quorum) {
    QUORATE_TRY(call({.kind = Request::Kind::head}));
  }
  Result<Response> page = call({.kind = Request::Kind::open, .backup = part_.backup});
  QUORATE_TRY(page);
  out = PartWriter(store_, part_);
  out.part.position = page->position;
  out.part.time_ms = page->time_ms;
  for (std::uint64_t number = 0; !page->is_last; ++number) {
    page = call({.kind = Request::Kind::page, .backup = part_.backup, .number = number});
    QUORATE_TRY(page);
    for (codec::Reader in(page->bytes); !in.at_end();) {
      const ByteView key = in.sized_bytes();
      const ByteView value = in.sized_bytes();
      out.part.version = version_in(key, value).value_or(out.part.version);
      if (!in.ok()) {
        return fail(ErrorCode::corrupt, "a member sent a malformed page");
      }
      QUORATE_TRY(out.add(key, value));
    }
  }
  return out.flush();
}

Status Archiver::resume_log(const Window& window) {
  archived_ = window.part.position;
  for (const Segment& segment : std::views::reverse(window.segments)) {
    Buffer bytes;
    const Result<std::vector<Entry>> entries = read_segment(store_, part_, segment, bytes);
    QUORATE_TRY(entries);
    if (!entries->empty()) {
      archived_ = entries->back().position;
      break;
    }
  }
  return {};
}

Status Archiver::save_log(UploadPace* pace) {
  return with_any_member([&]() -> Status {
    const std::uint64_t busy_rounds = pace == nullptr ? 0 : pace->busy_rounds();
    const LogIndex before = archived_.index;
    const Result<Response> now = call({.kind = Request::Kind::head});
    QUORATE_TRY(now);
    const bool skips_empty =
        pace != nullptr && last_segment_ && !pace->is_due(now->time_ms - last_segment_->time_ms, busy_rounds_);
    do {
      QUORATE_TRY(copy_segment(*now, skips_empty));
    } while (archived_.index < now->position.index);
    busy_rounds_ = busy_rounds;
    if (pace != nullptr && archived_.index > before) {
      pace->note_busy_round();
    }
    return {};
  });
}

/// Asks for entries even if there are no new ones, so that the member compares the histories.
Status Archiver::copy_segment(const Response& head, bool skips_empty) {
  std::string bytes;
  LogPoint last = archived_;
  do {
    // Only a position that the repository has may move the hold on the log.
    const Result<Response> more =
        call({.kind = Request::Kind::log, .backup = bytes.empty() ? part_.backup : "", .position = last});
    QUORATE_TRY(more);
    if (more->bytes.empty() && last.index < head.position.index) {
      return fail(ErrorCode::busy, "the member has restarted");
    }
    bytes += more->bytes;
    last = more->position;
  } while (last.index < head.position.index && bytes.size() < kSegmentBytes);
  if (bytes.empty() && skips_empty) {
    return {};
  }

  Segment segment{archived_.index, last.index, head.time_ms};
  if (last.index < head.position.index) {  // the next command may be from the same millisecond as the last one here
    segment.time_ms = 0;
    for (codec::Reader in(bytes); in.ok() && !in.at_end();) {
      segment.time_ms = std::max(segment.time_ms, std::min(time_of(Entry::read(in)) - 1, head.time_ms));
    }
  }
  QUORATE_TRY(store_.put(segment.name(part_), bytes));
  archived_ = last;
  const std::optional<Segment> former = std::exchange(last_segment_, segment);
  if (former && former->after == former->last && former->time_ms < segment.time_ms) {
    static_cast<void>(store_.remove(former->name(part_)));  // a bucket may forbid deletions
  }
  return {};
}

Request Archiver::report() const {
  return {.kind = Request::Kind::report,
          .backup = part_.backup,
          .position = archived_,
          .service = part_.service,
          .time_ms = last_segment_->time_ms};
}

}  // namespace quorate::backup
