#include "zookeeper/hosting/usage_source.h"

#include <algorithm>
#include <string>

#include "base/prefix.h"
#include "group/state_machine/record_space.h"
#include "zookeeper/tree/record.h"

namespace quorate::zookeeper {

void UsageSource::read_slice(usage::Scan& scan, Callback<Status> done) {
  scan_ = &scan;
  done_ = done;
  if (scan.slices == 0 && scan.page.position.key.empty()) {
    // The tree defers its records. A pin waits until they have all changes that were applied before the scan.
    tree_.pin_records(Callback<group::PinnedRecords>::to<&UsageSource::on_written>(this));
  } else {
    read_records();
  }
}

void UsageSource::read_records() {
  const Buffer space = tree_.record_space().first();
  const Buffer first = tree::record_key(space, tree::RecordKind::node, scan_->prefix);
  const Buffer from = tree::record_key(space, tree::RecordKind::node, scan_->page.position.key);
  const std::string end = first_key_after(std::string(first.view()));
  records_.read_page_in_background(records_.scan(std::clamp<ByteView>(from.view(), first.view(), end), end),
                                   usage::kSliceBytes,
                                   Callback<Result<env::RecordPage>>::to<&UsageSource::on_records>(this));
}

void UsageSource::on_records(std::uint64_t, Result<env::RecordPage> records) {
  if (!records) {
    done_(std::unexpected(records.error()));
    return;
  }
  const std::int64_t recent_after_ms = clock_.wall().unix_ms - static_cast<std::int64_t>(1000 * usage::kRecentSeconds);
  ByteView rest = records->bytes;
  ByteView path;
  for (const env::RecordPage::Sizes& sizes : records->sizes) {
    path = rest.substr(0, sizes.key).substr(group::kSpaceBytes + 1);
    const ByteView record = rest.substr(sizes.key, sizes.value);
    rest.remove_prefix(sizes.key + sizes.value);
    const std::uint64_t bytes = path.size() + record.size();
    const bool is_recent = tree::mtime_ms_of(record) > recent_after_ms;
    scan_->tally.add(path, {.keys = 1, .live_bytes = bytes, .recent_bytes = is_recent ? bytes : 0});
  }
  scan_->page.position.key = std::string(path) + '\0';
  scan_->page.is_last = records->is_last;
  done_({});
}

}  // namespace quorate::zookeeper
