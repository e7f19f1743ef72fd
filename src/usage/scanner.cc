#include "usage/scanner.h"

#include <utility>

namespace quorate::usage {
namespace {

/// A page does not end at a longer key, because the next request might exceed --max-request-bytes.
constexpr std::size_t kMaxPositionBytes = 64U << 10;

std::string finish_page(Scan& scan) {
  if (scan.page.is_last) {
    scan.tally.finish();
  }
  scan.page.rows = scan.tally.take_rows();
  scan.page.tally = scan.tally.state();
  return encode(scan.page);
}

}  // namespace

Scanner::Scanner(Source& source, const env::Clock& clock, env::Loop& loop, std::function<env::Headroom()> headroom)
    : source_(source),
      clock_(clock),
      headroom_(std::move(headroom)),
      timer_(loop, Callback<>::to<&Scanner::read_slice>(this)) {}

service::OperatorCall Scanner::call() {
  return {.check_and_serve = std::bind_front(&Scanner::serve, this), .is_polled = true, .needs_operator = false};
}

Result<Scan> Scanner::admit(ByteView message, const service::OperatorCaller& caller) {
  QUORATE_TRY(source_.authorize(caller));
  if (calls_.size() >= kMaxCalls) {
    return fail(ErrorCode::busy, "this member already serves " + std::to_string(kMaxCalls) + " scans",
                "try again later");
  }
  std::optional<Request> request = decode_request(message);
  if (!request) {
    return fail(ErrorCode::invalid, "the request is malformed");
  }
  const std::size_t prefix_bytes = request->prefix.size();
  if (prefix_bytes > kMaxNameBytes) {
    return fail(ErrorCode::invalid, "the prefix has " + std::to_string(prefix_bytes) + " bytes, and the limit is " +
                                        std::to_string(kMaxNameBytes));
  }
  return Scan{.prefix = std::move(request->prefix),
              .user = std::string(caller.user),
              .accepts_follower = request->accepts_follower,
              .tally = Tally(prefix_bytes, std::move(request->tally)),
              .page = {.position = std::move(request->position)}};
}

void Scanner::serve(const Buffer& message, const service::OperatorCaller& caller, service::OperatorCall::Done done) {
  Result<Scan> scan = admit(message.view(), caller);
  if (!scan) {
    done(std::unexpected(scan.error()));
    return;
  }
  calls_.push_back({std::move(*scan), clock_.now() + kPageTime, std::move(done)});
  if (calls_.size() == 1) {
    timer_.arm(clock_.now());
  }
}

void Scanner::read_slice(std::uint64_t) {
  slice_began_ = clock_.now();
  source_.read_slice(calls_.front().scan, Callback<Status>::to<&Scanner::on_slice>(this));
  slice_began_.reset();
}

void Scanner::on_slice(std::uint64_t, Status status) {
  const Instant now = clock_.now();
  // The record store paces the slices that it reads.
  const Duration took = now - slice_began_.value_or(now);
  timer_.arm(now + env::pause_after(took, env::share_of(env::BackgroundWork::scan, headroom_())));
  Scan& scan = calls_.front().scan;
  ++scan.slices;
  const bool is_due = now >= calls_.front().deadline && scan.page.position.key.size() <= kMaxPositionBytes;
  if (status && !is_due && !scan.page.is_last && scan.page.next_member.is_none()) {
    return;
  }
  const Result<std::string> response = status.transform([&scan] { return finish_page(scan); });
  const service::OperatorCall::Done done = std::move(calls_.front().done);
  calls_.pop_front();
  if (calls_.empty()) {
    timer_.cancel();
  }
  done(response);
}

}  // namespace quorate::usage
