// What one user of the data has seen, so that no later answer shows an earlier state.
//
//   quorate::client::Session session;
//   keyspace.Put("k", "v", {.session = session});
//   keyspace.Get("k", {.session = session});  // from any replica: "v", or something newer
//   const std::string cookie = session.Export();
//   // Another process goes on with Session::Restore(cookie).
#ifndef QUORATE_SESSION_H_
#define QUORATE_SESSION_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace quorate::client {

class SessionTokens;

// Gives read-your-writes and monotonic reads, across all raft keyspaces and Clients of one cluster.
// The guarantees cover calls that start after earlier ones complete, not concurrent calls. Scans,
// batches and quorum keyspaces do not support sessions; quorum reads see all acknowledged writes if
// read_quorum + write_quorum > replicas.
//
// Copies share one session. Thread-safe.
class Session {
 public:
  Session();
  // Resumes an exported session. Returns INVALID_ARGUMENT if `text` did not come from Export.
  static absl::StatusOr<Session> Restore(const std::string& text);

  // Letters, digits, "-", "_" and "."; about 80 bytes for each partition that the session has used.
  [[nodiscard]] std::string Export() const;

  // For the library's internal use.
  [[nodiscard]] const std::shared_ptr<SessionTokens>& tokens() const { return tokens_; }

 private:
  std::shared_ptr<SessionTokens> tokens_;
};

}  // namespace quorate::client

#endif  // QUORATE_SESSION_H_
