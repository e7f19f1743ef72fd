#include "zookeeper/api/front_end.h"

#include <algorithm>
#include <utility>

#include "zookeeper/api/connection.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {

FrontEnd::FrontEnd(ZnodeService& service, const ServerInfo& info, const env::Clock& clock, FrontEndConfig config)
    : service_(service),
      info_(info),
      clock_(clock),
      config_(std::move(config)),
      began_(clock.now()),
      connection_throttle_(config_.connection_throttle),
      request_throttle_(config_.request_throttle.max_requests) {}

FrontEnd::~FrontEnd() = default;

void FrontEnd::add_watches(admission::UsageTables& watches) const {
  for (const Connection* connection : connections_) {
    connection->add_watches(watches, 1 + admission::UsageTables::kSampledWatches / connections_.size());
  }
}

std::unique_ptr<rpc::Connection> FrontEnd::accept(rpc::Output& output) {
  return std::make_unique<Connection>(*this, output);
}

bool FrontEnd::add_connection(const std::string& address) {
  Address& known = addresses_[address];
  const std::size_t limit = config_.max_connections_per_address;
  if (++known.connections <= limit || limit == 0) {
    return true;
  }
  ++traffic_.rejected_connections;
  if (!std::exchange(known.is_reported, true) && config_.on_too_many_connections) {
    config_.on_too_many_connections(address, limit);
  }
  return false;
}

std::vector<std::string> FrontEnd::refused_addresses(std::size_t max) const {
  std::vector<std::string> refused;
  for (const auto& [address, known] : addresses_) {
    if (known.is_reported) {
      refused.push_back(address);
    }
  }
  std::ranges::sort(refused);
  refused.resize(std::min(refused.size(), max));
  return refused;
}

void FrontEnd::remove_connection(const std::string& address) {
  const auto known = addresses_.find(address);
  if (known->second.connections <= 1) {
    addresses_.erase(known);
    return;
  }
  --known->second.connections;
  known->second.is_reported &= known->second.connections >= config_.max_connections_per_address;
}

ServerReport FrontEnd::report() const {
  const auto list_connections = [this] {
    std::vector<ConnectionReport> list;
    list.reserve(connections_.size());
    for (const Connection* connection : connections_) {
      list.push_back(connection->report());
    }
    std::ranges::sort(list, {}, &ConnectionReport::number);
    return list;
  };
  return {.service = service_,
          .info = info_,
          .version = config_.version,
          .tree = service_.stats(),
          .traffic = traffic_,
          .refused_share = connection_throttle_.refused_share(),
          .connection_count = connections_.size(),
          .connections = list_connections,
          .now = clock_.wall(),
          .uptime = clock_.now() - began_,
          .trace_mask = trace_mask_};
}

void FrontEnd::reset_connections() {
  for (Connection* connection : connections_) {
    connection->reset_counters();
  }
}

std::size_t FrontEnd::shed_connections(std::size_t percentage) {
  constexpr std::size_t kAll = 100;
  std::size_t closed = 0;
  std::size_t share = kAll - 1;  // accumulator; starts nearly full, so that any percentage closes a connection
  for (Connection* connection : connections_) {
    share += percentage;
    if (share >= kAll) {
      share -= kAll;
      connection->leave();
      ++closed;
    }
  }
  return closed;
}

std::vector<tree::Identity> FrontEnd::identities_of(tree::Identity identity) const {
  std::vector<tree::Identity> identities;
  if (std::ranges::find(config_.super_users, identity) != config_.super_users.end()) {
    identities.push_back({.scheme = "super", .id = ""});
  }
  identities.push_back(std::move(identity));
  return identities;
}

std::string FrontEnd::rejection_for(std::string_view word) const {
  const ZnodeStats tree = service_.stats();
  return rejection_for_word(word, config_.allowed_words, tree.is_serving || tree.is_read_only);
}

std::string FrontEnd::execute_word(std::string_view word, std::string_view argument, Listing listing) {
  if (word == "stmk") {
    set_trace_mask(tree::JuteReader(argument).int64());
  } else if (word == "srst") {
    reset_traffic();
  } else if (word == "crst") {
    reset_connections();
  }
  ServerReport server = report();
  server.listing = std::move(listing);
  return word_response(word, server);
}

}  // namespace quorate::zookeeper
