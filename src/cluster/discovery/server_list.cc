#include "cluster/discovery/server_list.h"

#include <algorithm>

#include "base/text.h"
#include "env/address.h"

namespace quorate::cluster {
namespace {

constexpr std::string_view kBootstrapRequest = "?bootstrap ";
constexpr std::string_view kRemovalQuery = "?removed ";

/// "host:port" of each URL.
std::vector<std::string_view> places_in(std::string_view urls) {
  std::vector<std::string_view> places = split(urls, ',');
  std::ranges::transform(places, places.begin(), env::without_scheme);
  return places;
}

std::string sorted_names(ServerList servers) {
  std::ranges::sort(servers, {}, &ListedServer::name);
  return join(servers, ",", &ListedServer::name);
}

}  // namespace

bool has_common_url(std::string_view one, std::string_view other) {
  const std::vector<std::string_view> places = places_in(one);
  return std::ranges::find_first_of(places, places_in(other)) != places.end();
}

bool is_wildcard(std::string_view urls) {
  const std::vector<std::string_view> places = places_in(urls);
  return !places.empty() && env::is_wildcard(env::host_of(places.front()));
}

bool is_name(std::string_view question) { return !question.contains("://"); }

const ListedServer* find_by_name(const ServerList& servers, std::string_view name) {
  const auto found = std::ranges::find(servers, name, &ListedServer::name);
  return found == servers.end() ? nullptr : &*found;
}

const ListedServer* find_by_url(const ServerList& servers, std::string_view urls) {
  const auto found = std::ranges::find_if(servers, [urls](const auto& one) { return has_common_url(one.urls, urls); });
  return found == servers.end() ? nullptr : &*found;
}

std::string urls_of(const ServerList& servers, std::string_view name) {
  const ListedServer* const server = find_by_name(servers, name);
  return server == nullptr ? std::string() : server->urls;
}

std::string name_of_list(bool is_authoritative) { return is_authoritative ? "the members file" : "zoo.cfg"; }

std::string bootstrap_request(const ServerList& servers) {
  return std::string(kBootstrapRequest) + sorted_names(servers);
}

std::string removal_query(const ServerList& servers) { return std::string(kRemovalQuery) + sorted_names(servers); }

bool is_from_job(std::string_view question) {
  return question.starts_with(kBootstrapRequest) || question.starts_with(kRemovalQuery);
}

bool names_all_of(std::string_view question, const ServerList& servers) {
  const std::vector<std::string_view> names = split(question.substr(question.find(' ') + 1), ',');
  return std::ranges::all_of(servers, [&](const ListedServer& one) { return std::ranges::count(names, one.name) > 0; });
}

}  // namespace quorate::cluster
