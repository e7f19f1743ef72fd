#include "zookeeper/config/jaas_config.h"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kUser = "user_";

/// A punctuation mark such as `{`, a word, or a quoted string. An empty word marks the end of the file.
struct Token {
  std::string text;
  bool is_quoted = false;
  [[nodiscard]] bool is(std::string_view mark) const { return !is_quoted && text == mark; }
};

class Tokens {
 public:
  explicit Tokens(std::string_view text) : text_(text) {}

  Token next() {
    skip_spaces_and_comments();
    if (text_.empty()) {
      return {};
    }
    if (text_.front() == '"') {
      return quoted();
    }
    constexpr std::string_view kMarks = "{};=";
    std::size_t size = 1;
    if (!kMarks.contains(text_.front())) {
      size = std::min(text_.find_first_of("{};=\" \t\r\n"), text_.size());
    }
    const Token token{std::string(text_.substr(0, size))};
    text_.remove_prefix(size);
    return token;
  }

 private:
  void skip_spaces_and_comments() {
    while (true) {
      text_.remove_prefix(std::min(text_.find_first_not_of(" \t\r\n"), text_.size()));
      std::string_view end;
      if (text_.starts_with("//")) {
        end = "\n";
      } else if (text_.starts_with("/*")) {
        end = "*/";
      }
      if (end.empty()) {
        return;
      }
      const std::size_t at = text_.find(end, 2);
      text_.remove_prefix(at == std::string_view::npos ? text_.size() : at + end.size());
    }
  }

  Token quoted() {
    Token token{.text = {}, .is_quoted = true};
    std::size_t at = 1;
    for (; at < text_.size() && text_[at] != '"'; ++at) {
      at += text_[at] == '\\' && at + 1 < text_.size() ? 1 : 0;
      token.text += text_[at];
    }
    text_.remove_prefix(std::min(at + 1, text_.size()));
    return token;
  }

  std::string_view text_;
};

std::unexpected<Error> bad_section(std::string_view section) {
  return fail(ErrorCode::invalid, "section '" + std::string(section) + "' must have the form: " + std::string(section) +
                                      " { org.apache.zookeeper.server.auth.DigestLoginModule required "
                                      "user_NAME=\"PASSWORD\"; };");
}

/// Parses the NAME=VALUE options of one login module, up to and including its `;`.
Result<Properties> take_module(Tokens& tokens, std::string_view section) {
  Properties options;
  for (Token name = tokens.next(); !name.is(";"); name = tokens.next()) {
    const Token equals = tokens.next();
    Token value = tokens.next();
    if (name.text.empty() || !equals.is("=")) {
      return bad_section(section);
    }
    options[name.text] = std::move(value.text);
  }
  return options;
}

Result<KerberosKey> kerberos_key_of(const Properties& options, std::string_view section) {
  const auto option = [&options](std::string_view name) {
    const auto found = options.find(name);
    return found == options.end() ? std::string() : found->second;
  };
  if (!equals_ignore_case(option("useKeyTab"), "true")) {
    return fail(ErrorCode::invalid, "section '" + std::string(section) +
                                        "' is for Kerberos, so it needs useKeyTab=true, keyTab=\"FILE\" and "
                                        "principal=\"zookeeper/HOST@REALM\"");
  }
  const std::string principal = option("principal");
  return KerberosKey{.principal = principal == "*" ? "" : principal, .file = option("keyTab")};
}

/// Parses the body of a section, starting after its `{`. The syntax is: MODULE FLAG NAME=VALUE ... ; ... };
Result<JaasSection> take_section(Tokens& tokens, std::string_view section) {
  JaasSection jaas;
  for (Token module = tokens.next(); !module.is("}"); module = tokens.next()) {
    (void)tokens.next();  // skips the module's flag, such as `required`
    Result<Properties> options = take_module(tokens, section);
    QUORATE_TRY(options);
    if (module.text.ends_with(".Krb5LoginModule")) {
      Result<KerberosKey> key = kerberos_key_of(*options, section);
      QUORATE_TRY(key);
      jaas.kerberos = std::move(*key);
    }
    for (auto& [name, value] : *options) {
      if (name.starts_with(kUser)) {
        jaas.users[name.substr(kUser.size())] = std::move(value);
      }
    }
  }
  return jaas;
}

}  // namespace

Result<std::optional<JaasSection>> parse_jaas_config(std::string_view text, std::string_view section) {
  Tokens tokens(text);
  for (Token name = tokens.next(); !name.text.empty() || name.is_quoted; name = tokens.next()) {
    if (!tokens.next().is("{")) {
      return bad_section(name.text);
    }
    if (name.text == section) {
      Result<JaasSection> jaas = take_section(tokens, section);
      return jaas ? Result<std::optional<JaasSection>>(std::move(*jaas)) : std::unexpected(jaas.error());
    }
    Token token = tokens.next();
    while (!token.is("}")) {
      if (token.text.empty() && !token.is_quoted) {
        return bad_section(name.text);
      }
      token = tokens.next();
    }
    if (!tokens.next().is(";")) {
      return bad_section(name.text);
    }
  }
  return std::nullopt;
}

Result<std::optional<JaasSection>> read_jaas_config(const std::string& path, std::string_view section) {
  std::ifstream file(path, std::ios::binary);
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  if (!file) {
    return fail(ErrorCode::invalid, "cannot read '" + path + "'");
  }
  Result<std::optional<JaasSection>> jaas = parse_jaas_config(text, section);
  if (!jaas) {
    return std::unexpected(jaas.error().with_context("'" + path + "'"));
  }
  return jaas;
}

}  // namespace quorate::zookeeper
