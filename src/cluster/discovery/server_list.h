#pragma once
// The servers that an operator has listed in a file, such as the lines server.N of a zoo.cfg.
//
// A server is identified by its name. Its address may differ between files: its own file often has 0.0.0.0, and other
// files may be stale.
//
// A list from --members-file is authoritative: the members that it does not name are removed, and its servers create a
// cluster only on request (docs/internals/design/membership.md#the-members-file).
// Pure functions.

#include <string>
#include <string_view>
#include <vector>

namespace quorate::cluster {

struct ListedServer {
  std::string name;
  std::string urls;   ///< peer URLs, separated by commas
  bool votes = true;  ///< false: an observer
};

using ServerList = std::vector<ListedServer>;

/// True if two lists of URLs have a host and port in common. Schemes do not count, since a cluster may change to TLS.
[[nodiscard]] bool has_common_url(std::string_view one, std::string_view other);
/// True if the first URL is a wildcard address, which peers cannot connect to.
[[nodiscard]] bool is_wildcard(std::string_view urls);
/// True if a join request carries a server name rather than URLs. A server without data sends its name to look up its
/// own URLs, and sends its URLs to ask to be added.
[[nodiscard]] bool is_name(std::string_view question);

/// These two return null if no listed server matches.
[[nodiscard]] const ListedServer* find_by_name(const ServerList& servers, std::string_view name);
[[nodiscard]] const ListedServer* find_by_url(const ServerList& servers, std::string_view urls);
/// The URLs of the server `name`; empty if it is not listed.
[[nodiscard]] std::string urls_of(const ServerList& servers, std::string_view name);

/// The name of the list's file in messages.
[[nodiscard]] std::string name_of_list(bool is_authoritative);

// A deployment's jobs send the next two questions to the servers of an authoritative list, in place of a name. The
// response is JoinStatus::member if the server has data and its cluster has no members other than `servers`. It is
// JoinStatus::awaited while there are others, and JoinStatus::no_data if the server is empty.

/// Also permits an empty server that has exactly these servers in its list to create a cluster with them.
[[nodiscard]] std::string bootstrap_request(const ServerList& servers);
[[nodiscard]] std::string removal_query(const ServerList& servers);
[[nodiscard]] bool is_from_job(std::string_view question);
/// True if a job's question has the names of all these servers.
[[nodiscard]] bool names_all_of(std::string_view question, const ServerList& servers);

}  // namespace quorate::cluster
