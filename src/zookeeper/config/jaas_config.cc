#include "zookeeper/config/jaas_config.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "env/posix/input/text_file.h"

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
  explicit Tokens(std::string_view text) : whole_(text), text_(text) {}

  /// The line in which the last token ends.
  [[nodiscard]] std::ptrdiff_t line() const { return 1 + std::count(whole_.data(), text_.data(), '\n'); }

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
      size = std::min({text_.find_first_of("{};=\" \t\r\n"), text_.find("//"), text_.find("/*"), text_.size()});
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

  /// A string whose line lacks the closing quote counts as the end of the file.
  Token quoted() {
    Token token{.text = {}, .is_quoted = true};
    for (text_.remove_prefix(1); !text_.empty() && text_.front() != '\n';) {
      const char letter = take_letter();
      if (letter == '"') {
        return token;
      }
      token.text += letter == '\\' && !text_.empty() ? take_escaped() : letter;
    }
    text_ = text_.substr(0, 0);
    return {};
  }

  char take_letter() {
    const char letter = text_.front();
    text_.remove_prefix(1);
    return letter;
  }

  /// The escapes of java.io.StreamTokenizer.
  char take_escaped() {
    constexpr std::string_view kNames = "abfnrtv";
    constexpr std::string_view kControls = "\a\b\f\n\r\t\v";
    const std::size_t max_digits = text_.front() <= '3' ? 3 : 2;
    const std::string_view digits = text_.substr(0, std::min(text_.find_first_not_of("01234567"), max_digits));
    if (!digits.empty()) {
      text_.remove_prefix(digits.size());
      return static_cast<char>(*parse_number(digits, 8));
    }
    const char letter = take_letter();
    return kNames.contains(letter) ? kControls[kNames.find(letter)] : letter;
  }

  const std::string_view whole_;
  std::string_view text_;  ///< what has not been read yet
};

std::unexpected<Error> bad_section(std::string_view section) {
  if (section.starts_with('#')) {
    return fail(ErrorCode::invalid, "`#` begins no comment in a JAAS file", "use `//`");
  }
  return fail(ErrorCode::invalid, "section '" + std::string(section) + "' must have the form: " + std::string(section) +
                                      " { org.apache.zookeeper.server.auth.DigestLoginModule required "
                                      "user_NAME=\"PASSWORD\"; };");
}

/// Replaces each ${name} in the value of `option`. As in Java, ${{...}} and an unclosed ${ stay as they are.
Result<std::string> expand_properties(const std::string& option, std::string_view value, const Properties& properties) {
  const bool was_empty = value.empty();
  std::string expanded;
  while (true) {
    const std::size_t open = value.find("${");
    const bool is_double = open != std::string_view::npos && value.substr(open).starts_with("${{");
    const std::size_t close = value.find(is_double ? "}}" : "}", open);
    if (close == std::string_view::npos) {
      break;
    }
    const std::string_view name = value.substr(open + 2, close - open - 2);
    const auto found = properties.find(name);
    if (is_double) {
      expanded += value.substr(0, close + 1);
    } else if (found != properties.end() || name == "/") {
      expanded.append(value.substr(0, open)).append(name == "/" ? "/" : found->second);
    } else {
      return fail(ErrorCode::invalid, option + " refers to a system property that is not set",
                  "add -DNAME=VALUE to JVMFLAGS for each ${NAME}");
    }
    value.remove_prefix(close + 1);
  }
  if (expanded.append(value).empty() && !was_empty) {
    return fail(ErrorCode::invalid, option + " refers to a system property that is empty");
  }
  return expanded;
}

/// Parses the NAME=VALUE options of one login module, up to and including its `;`.
Result<Properties> take_module(Tokens& tokens, std::string_view section, const Properties& properties) {
  Properties options;
  for (Token name = tokens.next(); !name.is(";"); name = tokens.next()) {
    const Token equals = tokens.next();
    const Token value = tokens.next();
    if (name.text.empty() || !equals.is("=") || value.is("") || value.is(";")) {
      return bad_section(section);
    }
    if (!value.is_quoted && value.text.contains('\'')) {
      return fail(ErrorCode::invalid, name.text + " has single quotes", "put its value in double quotes");
    }
    Result<std::string> text = expand_properties(name.text, value.text, properties);
    QUORATE_TRY(text);
    options[name.text] = std::move(*text);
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
Result<JaasSection> take_section(Tokens& tokens, std::string_view section, const Properties& properties) {
  JaasSection jaas;
  for (Token module = tokens.next(); !module.is("}"); module = tokens.next()) {
    (void)tokens.next();  // skips the module's flag, such as `required`
    Result<Properties> options = take_module(tokens, section, properties);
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

/// Skips the rest of a section that is not wanted, including its `};`.
Status skip_section(Tokens& tokens, std::string_view section) {
  Token token = tokens.next();
  while (!token.is("}") && !token.is("")) {
    token = tokens.next();
  }
  return tokens.next().is(";") ? Status() : bad_section(section);
}

Result<std::optional<JaasSection>> find_section(Tokens& tokens, std::string_view section,
                                                const Properties& properties) {
  std::optional<JaasSection> found;
  for (Token name = tokens.next(); !name.is(""); name = tokens.next()) {
    if (name.is(";") && found) {
      continue;
    }
    if (!tokens.next().is("{")) {
      return bad_section(name.text);
    }
    if (name.text != section) {
      QUORATE_TRY(skip_section(tokens, name.text));
      continue;
    }
    if (found) {
      return fail(ErrorCode::invalid, "section '" + name.text + "' is repeated", "merge the two");
    }
    Result<JaasSection> jaas = take_section(tokens, section, properties);
    QUORATE_TRY(jaas);
    found = std::move(*jaas);
  }
  return found;
}

}  // namespace

Result<std::optional<JaasSection>> parse_jaas_config(std::string_view text, std::string_view section,
                                                     const Properties& properties) {
  Tokens tokens(text);
  const Result<std::optional<JaasSection>> jaas = find_section(tokens, section, properties);
  return jaas ? jaas : std::unexpected(jaas.error().with_context("line " + std::to_string(tokens.line())));
}

Result<std::optional<JaasSection>> read_jaas_config(const std::string& path, std::string_view section,
                                                    Properties properties) {
  const Result<std::string> text = posix::read_text_file(path);
  if (!text) {
    return fail(ErrorCode::invalid, text.error().text);
  }
  std::error_code ignored;
  properties.emplace("user.dir", std::filesystem::current_path(ignored).string());
  properties.emplace("file.separator", "/");
  if (const char* const home = std::getenv("HOME"); home != nullptr) {
    properties.emplace("user.home", home);
  }
  const Result<std::optional<JaasSection>> jaas = parse_jaas_config(*text, section, properties);
  return jaas ? jaas : std::unexpected(jaas.error().with_context("'" + path + "'"));
}

}  // namespace quorate::zookeeper
