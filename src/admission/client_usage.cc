#include "admission/client_usage.h"

#include <algorithm>
#include <set>

#include "env/address.h"

namespace quorate::admission {
namespace {

constexpr std::size_t kMaxUsageNameBytes = 96;

/// Ranks rows. A watch counts like a millisecond of work.
std::uint64_t weight_of(const Usage& usage) { return usage.work_ns + usage.watches * 1'000'000; }

}  // namespace

std::string_view usage_prefix_of(std::string_view key) {
  key = key.substr(0, kMaxUsageNameBytes);
  const std::size_t first = key.find_first_of("/:", 1);
  if (first == std::string_view::npos) {
    return key.substr(0, std::min<std::size_t>(key.find_first_of("0123456789", 1), 16));
  }
  const std::size_t second = key.find_first_of("/:", first + 1);
  return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

bool UsageRights::allow_any() const {
  return is_root || std::ranges::any_of(own_rules, [](const auto& rule) { return rule.second; });
}

void UsageRights::apply_to(UsageReport& report) const {
  std::set<std::string> withheld;
  for (const UsageReport::Row& row : report.rows) {
    const auto rule = own_rules.find(row.service);
    const bool is_allowed = rule == own_rules.end() ? is_root : rule->second;
    if (!is_allowed) {
      withheld.insert(row.service);
    }
  }
  std::erase_if(report.rows, [&withheld](const UsageReport::Row& row) { return withheld.contains(row.service); });
  report.withheld.assign(withheld.begin(), withheld.end());
}

void UsageTables::add(const UsageSource& source, const Usage& usage) {
  const auto& [service, user, connection, key] = source;
  if (user.empty()) {
    add(UsageTable::clients, {service, " ", connection}, usage);
    add(UsageTable::users, {service, " anonymous@", env::host_of(connection)}, usage);
  } else {
    add(UsageTable::clients, {service, " ", user, "@", connection}, usage);
    add(UsageTable::users, {service, " ", user}, usage);
  }
  if (!key.empty()) {
    add(UsageTable::prefixes, {service, " ", usage_prefix_of(key)}, usage);
  }
}

void UsageTables::add(UsageTable table, std::initializer_list<std::string_view> parts, const Usage& usage) {
  key_.clear();
  for (const std::string_view part : parts) {
    key_.append(part.substr(0, kMaxUsageNameBytes));
  }
  Rows& rows = tables_[std::to_underlying(table)];
  rows[key_].add(usage);
  if (rows.size() > kMaxRows) {
    std::vector<Rows::iterator> ranked;
    for (auto row = rows.begin(); row != rows.end(); ++row) {
      ranked.push_back(row);
    }
    const auto median = ranked.begin() + kMaxRows / 2;
    std::ranges::nth_element(ranked, median, {}, [](Rows::iterator row) { return weight_of(row->second); });
    std::for_each(ranked.begin(), median, [&rows](Rows::iterator row) { rows.erase(row); });
  }
}

void UsageTables::append_to(std::vector<UsageReport::Row>& rows) const {
  for (std::size_t table = 0; table < kUsageTables; ++table) {
    for (const auto& [key, usage] : tables_[table]) {
      const std::size_t space = key.find(' ');
      rows.push_back({static_cast<UsageTable>(table), key.substr(0, space), key.substr(space + 1), usage});
    }
  }
}

void ClientUsage::record(const UsageSource& source, const Usage& usage) {
  rotate();
  current_.add(source, usage);
  // The number of samples grows with the square root of the rate. An irregular stride matches no pattern of requests.
  ++samples_;
  stride_ = 1 + (samples_ * 0x9E3779B97F4A7C15ULL >> 32) % (1 + samples_ / 16);
}

void ClientUsage::rotate() {
  if (const auto periods = (clock_.now() - began_) / kPeriod; periods > 0) {
    previous_ = periods == 1 ? std::move(current_) : UsageTables();
    current_ = {};
    began_ += periods * kPeriod;
    samples_ = skipped_ = 0;
    stride_ = 1;
  }
}

UsageReport ClientUsage::report(const UsageTables& watches) {
  rotate();
  UsageReport report;
  report.period_ms = static_cast<std::uint64_t>((kPeriod + (clock_.now() - began_)) / std::chrono::milliseconds(1));
  previous_.append_to(report.rows);
  current_.append_to(report.rows);
  watches.append_to(report.rows);
  return report;
}

}  // namespace quorate::admission
