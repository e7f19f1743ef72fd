#pragma once
// Answers the questions of a cluster's page (src/server/ui) by asking the members, as any client does. So the members
// decide what a user may see.
//
// Blocking; used by several threads at once.

#include <string>

#include "cluster/client.h"
#include "net/client/security.h"
#include "server/ui/question.h"

namespace quorate {

struct PageSource {
  std::string endpoints;  ///< as for ClusterClient; keys are read at the first one
  /// A question without a token gets the rights of these credentials, if they include a login or `certificate_counts`
  /// is set. Otherwise the question is sent without a login.
  client::Security security;
  bool certificate_counts = false;
  bool may_write = false;  ///< the page may offer changes; a member's own page decides this itself
};

class PageAnswers {
 public:
  explicit PageAnswers(PageSource source) : source_(std::move(source)) {}

  [[nodiscard]] ui::Answer answer(const ui::Question& question) const;

 private:
  [[nodiscard]] client::Security security_for(const ui::Question& question) const;
  [[nodiscard]] ui::Answer change(const ui::Question& question) const;
  [[nodiscard]] ui::Answer describe_page() const;
  [[nodiscard]] ui::Answer collect_messages(const ui::Question& question) const;
  [[nodiscard]] std::string first_endpoint() const { return source_.endpoints.substr(0, source_.endpoints.find(',')); }

  const PageSource source_;
};

}  // namespace quorate
