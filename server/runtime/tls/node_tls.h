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

// A snapshot of the TLS files that was valid when read: a node certificate and its key, which the
// node's own CAs trust as both server and client.
struct NodeKeys {
  TlsTexts texts;
  TlsMaterial material;
  TlsContext serving;
  WallSeconds valid_until;
};

// A node's TLS mode and last valid TLS files, shared by all its ports. New connections use keys();
// a reload does not affect open ones.
//
// Owned by main(), and outlives the ports. Call Refresh from one thread; the rest is thread-safe.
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

  // Reloads changed files. If they are invalid, it reports that and keeps the old keys: three files
  // cannot be replaced atomically, and a mistake in one must not cut the node off.
  void Refresh() ABSL_LOCKS_EXCLUDED(mutex_);

  // Counts a new TLS or plaintext connection to `port` in the metrics.
  void Count(std::string_view port, Opening opening);

 private:
  NodeTls(TlsMode mode, TlsPaths paths, const Clock* clock, MetricsRegistry* metrics);
  absl::Status Reload() ABSL_LOCKS_EXCLUDED(mutex_);

  const TlsMode mode_;
  const TlsPaths paths_;
  const Clock* const clock_;
  MetricFamily<Counter>& connections_;
  Gauge& files_refused_;
  absl::Status refusal_;  // why the current files are invalid

  mutable Mutex mutex_;
  std::shared_ptr<const NodeKeys> keys_ ABSL_GUARDED_BY(mutex_);
  // Declared last, because it reads the other members.
  std::shared_ptr<void> collector_;
};

// Treats null as kOff.
inline TlsMode ModeOf(const NodeTls* tls) { return tls == nullptr ? TlsMode::kOff : tls->mode(); }

}  // namespace quorate

#endif  // SERVER_RUNTIME_TLS_NODE_TLS_H_
