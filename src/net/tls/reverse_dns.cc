#include "net/tls/reverse_dns.h"

#include <array>
#include <cstring>
#include <fstream>
#include <ranges>
#include <sstream>

#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include "base/text.h"

namespace quorate::tls {
namespace {

void add_from_hosts_file(const posix::SocketAddress& address, std::vector<std::string>& names) {
  std::ifstream file(_PATH_HOSTS);
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string word;
    words >> word;
    const auto listed = posix::look_up({word, 0}, posix::Lookup::numeric_only);
    while (listed && listed->front().text() == address.text() && words >> word) {
      names.push_back(word);
    }
  }
}

/// The name under which DNS keeps the PTR records of an address (RFC 1035, section 3.5, and RFC 3596, section 2.5).
std::string pointer_name_of(const posix::SocketAddress& address) {
  std::string name;
  if (address.get()->sa_family == AF_INET) {
    std::array<unsigned char, sizeof(in_addr)> bytes{};
    std::memcpy(bytes.data(), &reinterpret_cast<const sockaddr_in*>(address.get())->sin_addr, bytes.size());
    for (const unsigned char byte : std::views::reverse(bytes)) {
      name += std::to_string(byte) + ".";
    }
    return name + "in-addr.arpa";
  }
  const in6_addr& bytes = reinterpret_cast<const sockaddr_in6*>(address.get())->sin6_addr;
  const std::string digits = bytes_to_hex({reinterpret_cast<const char*>(&bytes), sizeof bytes});
  for (const char digit : std::views::reverse(digits)) {
    name += {digit, '.'};
  }
  return name + "ip6.arpa";
}

/// Appends the names in the address's PTR records to `names`. It parses the DNS response by hand, so that programs that
/// link the Quorate library need no libresolv.
void add_from_dns(const posix::SocketAddress& address, std::vector<std::string>& names) {
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size = ::res_query(pointer_name_of(address).c_str(), ns_c_in, ns_t_ptr, response.data(), NS_MAXMSG);
  if (size < NS_HFIXEDSZ || size > NS_MAXMSG) {
    return;
  }
  const unsigned char* const begin = response.data();
  const unsigned char* const end = begin + size;
  const auto number_at = [](const unsigned char* place) { return place[0] << 8 | place[1]; };
  const int questions = number_at(begin + 4);
  const unsigned char* at = begin + NS_HFIXEDSZ;
  for (int i = 0; i < questions + number_at(begin + 6); ++i) {
    const int owner = ::dn_skipname(at, end);
    const int fixed = i < questions ? NS_QFIXEDSZ : NS_RRFIXEDSZ;
    if (owner < 0 || end - at < owner + fixed) {
      return;
    }
    const int type = number_at(at + owner);
    at += owner + fixed;
    const int data = i < questions ? 0 : number_at(at - 2);
    if (end - at < data) {
      return;
    }
    std::array<char, NS_MAXDNAME> name{};
    if (data > 0 && type == ns_t_ptr && ::dn_expand(begin, end, at, name.data(), name.size()) > 0) {
      names.emplace_back(name.data());
    }
    at += data;
  }
}

}  // namespace

std::vector<std::string> names_of_address(const posix::SocketAddress& address) {
  std::array<char, NI_MAXHOST> first{};
  if (::getnameinfo(address.get(), address.size, first.data(), first.size(), nullptr, 0, NI_NAMEREQD) != 0) {
    return {};
  }
  std::vector<std::string> names;
  add_from_hosts_file(address, names);
  if (names.empty()) {  // as in Go, the hosts file wins: a host that relies on it may have no name server
    add_from_dns(address, names);
  }
  names.emplace_back(first.data());
  for (std::string& name : names) {
    name.resize(name.size() - (name.ends_with('.') ? 1 : 0));
  }
  return names;
}

}  // namespace quorate::tls
