#include "zookeeper/api/auth/kerberos_names.h"

#include <optional>
#include <regex>
#include <utility>

namespace quorate::zookeeper {

struct KerberosPattern {
  explicit KerberosPattern(const std::string& text) : regex(text) {}
  std::regex regex;
};

namespace {

struct Principal {
  std::string realm;
  std::string user;
  std::string host;  ///< empty if the principal has no host component
};

/// Parses "name[/host]@REALM". Like ZooKeeper, rejects any other form, such as "a/b/c@REALM".
std::optional<Principal> parse_principal(const std::string& text) {
  static const std::regex kForm("([^/@\\\\]+)(?:/([^/@\\\\]+))?@([^/@\\\\]+)");
  std::smatch parts;
  if (!std::regex_match(text, parts, kForm)) {
    return std::nullopt;
  }
  return Principal{.realm = parts[3], .user = parts[1], .host = parts[2]};
}

std::string expand(std::string_view form, const Principal& principal) {
  std::string text;
  for (std::size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '$' || i + 1 == form.size()) {
      text += form[i];
      continue;
    }
    const char number = form[++i];
    if (number == '0') {
      text += principal.realm;
    } else if (number == '1') {
      text += principal.user;
    } else if (number == '2') {
      text += principal.host;
    }
  }
  return text;
}

std::optional<std::string> apply(const KerberosRule& rule, const Principal& principal, std::string_view own_realm) {
  if (rule.is_default) {
    return principal.realm == own_realm ? std::optional(principal.user) : std::nullopt;
  }
  if (rule.components != (principal.host.empty() ? 1 : 2)) {
    return std::nullopt;
  }
  std::string name = expand(rule.form, principal);
  if (rule.condition && !std::regex_match(name, rule.condition->regex)) {
    return std::nullopt;
  }
  if (rule.replaced) {
    const auto how = rule.replaces_all ? std::regex_constants::format_default : std::regex_constants::format_first_only;
    name = std::regex_replace(name, rule.replaced->regex, rule.replacement, how);
  }
  return name;
}

}  // namespace

Result<std::vector<KerberosRule>> parse_kerberos_rules(const std::string& text) {
  static const std::regex kRule(
      R"(\s*(?:DEFAULT|RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?)\s*)");
  std::vector<KerberosRule> rules;
  std::smatch parts;
  for (auto at = text.cbegin(); at != text.cend(); at = parts[0].second) {
    if (!std::regex_search(at, text.cend(), parts, kRule, std::regex_constants::match_continuous)) {
      return fail(ErrorCode::invalid, "not a rule: '" + std::string(at, text.cend()) + "'");
    }
    KerberosRule rule{.is_default = !parts[1].matched, .form = parts[2], .replacement = parts[5]};
    // With any other component count, the rule never matches.
    if (parts[1] == "1") {
      rule.components = 1;
    } else if (parts[1] == "2") {
      rule.components = 2;
    } else {
      rule.components = 0;
    }
    rule.replaces_all = parts[6].matched;
    try {
      if (parts[3].matched) {
        rule.condition = std::make_shared<KerberosPattern>(parts[3].str());
      }
      if (parts[4].matched) {
        rule.replaced = std::make_shared<KerberosPattern>(parts[4].str());
      }
    } catch (const std::regex_error& error) {
      return fail(ErrorCode::invalid, "'" + parts[0].str() + "' has a bad pattern: " + error.what());
    }
    rules.push_back(std::move(rule));
  }
  return rules;
}

std::string KerberosNames::user_of(const std::string& client, std::string_view own_realm) const {
  const std::optional<Principal> principal = parse_principal(client);
  if (!principal) {
    return client;
  }
  std::optional<std::string> name;
  for (const KerberosRule& rule : rules) {
    if (name = apply(rule, *principal, own_realm); name) {
      break;
    }
  }
  if (!name || name->empty() || name->find_first_of("/@") != std::string::npos) {
    return client;
  }
  return *name + (removes_host || principal->host.empty() ? "" : "/" + principal->host) +
         (removes_realm ? "" : "@" + principal->realm);
}

}  // namespace quorate::zookeeper
