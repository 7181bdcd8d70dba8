// The result of a readiness or health check.
#ifndef SERVER_CLUSTER_NODE_READINESS_H_
#define SERVER_CLUSTER_NODE_READINESS_H_

#include <optional>
#include <string>
#include <vector>

namespace quorate {

struct NodeReadiness {
  struct Cause {
    std::string what;              // the problem
    std::string fix;               // empty if waiting is enough
    bool is_lost_contact = false;  // the node may still serve its own region

    [[nodiscard]] std::string Text() const { return fix.empty() ? what : what + "; " + fix; }
  };

  [[nodiscard]] bool ready() const { return causes.empty(); }
  // Returns all causes as one readable line, which is empty if the node is ready.
  [[nodiscard]] std::string Reason() const {
    std::string text;
    for (const Cause& cause : causes) {
      text += (text.empty() ? "" : ". ") + cause.Text();
    }
    return text;
  }

  std::vector<Cause> causes;
  // An earlier node at this address still has replicas. This one serves, but no other may stop.
  std::optional<Cause> predecessor{};
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_NODE_READINESS_H_
