// A node's TLS: its mode, and the last good state of its files.
#ifndef SERVER_RUNTIME_TLS_NODE_TLS_H_
#define SERVER_RUNTIME_TLS_NODE_TLS_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "common/tls/tls_material.h"
#include "common/tls/tls_socket.h"
#include "server/runtime/metrics.h"

namespace quorate {

// One state of the files that was good when it was read: a node's certificate, with its key, that
// the node's own authorities trust on both sides of a connection.
struct NodeKeys {
  TlsTexts texts;
  TlsMaterial material;
  TlsContext serving;
  WallSeconds valid_until;
};

// What all ports share. New connections are made with keys(); those that are open stay.
//
// Owned by main(), and outlives the ports. Refresh from one thread, all else from any.
class NodeTls {
 public:
  // An error names the file and what is wrong with it. With kOff no file is read. `clock` and
  // `metrics` outlive it.
  static absl::StatusOr<std::unique_ptr<NodeTls>> Open(TlsMode mode, TlsPaths paths,
                                                       const Clock* clock,
                                                       MetricsRegistry* metrics);

  [[nodiscard]] TlsMode mode() const { return mode_; }
  // Null with kOff only.
  [[nodiscard]] std::shared_ptr<const NodeKeys> keys() const ABSL_LOCKS_EXCLUDED(mutex_);

  // Takes up changed files if they are good. Else it goes on with what it has, and tells: three
  // files are not replaced at one instant, and a mistake in one must not cut the node off.
  void Refresh() ABSL_LOCKS_EXCLUDED(mutex_);

  // A connection to `port` has begun with TLS, or in plaintext.
  void Count(std::string_view port, Opening opening);

 private:
  NodeTls(TlsMode mode, TlsPaths paths, const Clock* clock, MetricsRegistry* metrics);
  absl::Status TakeUp() ABSL_LOCKS_EXCLUDED(mutex_);

  const TlsMode mode_;
  const TlsPaths paths_;
  const Clock* const clock_;
  MetricFamily<Counter>& connections_;
  Gauge& files_refused_;
  absl::Status refusal_;  // of the files as they are

  mutable Mutex mutex_;
  std::shared_ptr<const NodeKeys> keys_ ABSL_GUARDED_BY(mutex_);
  // Last: it reads what is above.
  std::shared_ptr<void> collector_;
};

// Ports take a pointer that may be null.
inline TlsMode ModeOf(const NodeTls* tls) { return tls == nullptr ? TlsMode::kOff : tls->mode(); }

}  // namespace quorate

#endif  // SERVER_RUNTIME_TLS_NODE_TLS_H_
