#include "zookeeper/tree/quotas.h"

#include <charconv>

#include "zookeeper/tree/path.h"

namespace quorate::zookeeper::tree {
namespace {

constexpr std::string_view kLimits = "zookeeper_limits";
constexpr std::string_view kUsage = "zookeeper_stats";
constexpr std::string_view kReserved = "/zookeeper";

ByteView target(ByteView path, ByteView name) {
  if (!path.starts_with(kQuotaRoot) || name_of(path) != name) {
    return {};
  }
  const ByteView parent = parent_of(path);
  const ByteView target = parent.size() <= kQuotaRoot.size() ? ByteView() : parent.substr(kQuotaRoot.size());
  return target == kReserved || (target.starts_with(kReserved) && target[kReserved.size()] == '/') ? ByteView()
                                                                                                   : target;
}

}  // namespace

QuotaLimits QuotaLimits::parse(ByteView text) {
  const auto value_of = [text](ByteView name) {
    std::int64_t value = -1;
    if (const std::size_t found = text.find(name); found != ByteView::npos) {
      std::from_chars(text.data() + found + name.size(), text.data() + text.size(), value);
    }
    return value;
  };
  return {.hard = {.count = value_of("countHardLimit="), .bytes = value_of("byteHardLimit=")},
          .soft = {.count = value_of("count="), .bytes = value_of("bytes=")}};
}

ByteView Quotas::target_of_limits(ByteView path) { return target(path, kLimits); }
ByteView Quotas::target_of_usage(ByteView path) { return target(path, kUsage); }

std::string Quotas::usage_path(ByteView target) {
  return std::string(kQuotaRoot).append(target).append("/").append(kUsage);
}

std::string Quotas::usage_text(const Usage& usage) {
  return "count=" + std::to_string(usage.count) + ",bytes=" + std::to_string(usage.bytes);
}

Quotas::Quota* Quotas::find(ByteView target) {
  const auto found = quotas_.find(target);
  return found == quotas_.end() ? nullptr : &found->second;
}

std::pair<const std::string, Quotas::Quota>* Quotas::nearest(ByteView path) {
  for (; !quotas_.empty() && !path.empty(); path = parent_of(path)) {
    if (const auto found = quotas_.find(path); found != quotas_.end()) {
      return &*found;
    }
  }
  return nullptr;
}

}  // namespace quorate::zookeeper::tree
