#include "server/runtime/tls/node_tls.h"

#include <utility>

#include "common/status_macros.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

absl::StatusOr<NodeKeys> JudgeNodeKeys(TlsTexts texts, const TlsPaths& paths, WallSeconds now) {
  ASSIGN_OR_RETURN(auto material, ParseTlsTexts(texts, paths));
  const Certificates& chain = material.chain;
  const auto until = VerifyChain(chain, material.authorities, TlsSide::kServer, now);
  const auto serving = ServingContext(material);
  absl::Status status = CheckNamedNode(chain.front());
  status.Update(until.status());
  status.Update(VerifyChain(chain, material.authorities, TlsSide::kClient, now).status());
  status.Update(serving.status());
  if (!status.ok()) {
    return InFile(paths.cert, status);
  }
  return NodeKeys{.texts = std::move(texts),
                  .material = std::move(material),
                  .serving = *serving,
                  .valid_until = *until};
}

}  // namespace

absl::StatusOr<std::unique_ptr<NodeTls>> NodeTls::Open(TlsMode mode, TlsPaths paths,
                                                       const Clock* clock,
                                                       MetricsRegistry* metrics) {
  if (mode != TlsMode::kOff && paths.cert.empty()) {
    return absl::InvalidArgumentError("a node with TLS needs a certificate");
  }
  std::unique_ptr<NodeTls> tls(new NodeTls(mode, std::move(paths), clock, metrics));
  RETURN_IF_ERROR(tls->Reload());
  return tls;
}

NodeTls::NodeTls(TlsMode mode, TlsPaths paths, const Clock* clock, MetricsRegistry* metrics)
    : mode_(mode),
      paths_(std::move(paths)),
      clock_(clock),
      connections_(metrics->CounterFamily(
          {.name = "quorate_tls_connections_total",
           .help = "Connections accepted while TLS is configured, by kind: tls or plaintext.",
           .labels = {"port", "kind"}})),
      files_refused_(metrics->GetGauge(
          {.name = "quorate_tls_files_refused",
           .help = "1 while the TLS files are invalid and the previous ones stay in use."})) {
  collector_ = metrics->AddCollector(
      {.name = "quorate_tls_valid_seconds",
       .help = "Time until the earliest expiry among the certificates of the chain in use."},
      "gauge", [this] {
        std::vector<Sample> samples;
        if (const auto used = keys()) {
          const std::chrono::seconds left = used->valid_until - WallSecondsOf(*clock_);
          samples.push_back({.label_values = {}, .value = static_cast<double>(left.count())});
        }
        return samples;
      });
}

std::shared_ptr<const NodeKeys> NodeTls::keys() const {
  MutexLock lock(&mutex_);
  return keys_;
}

absl::Status NodeTls::Reload() {
  if (mode_ == TlsMode::kOff) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(auto texts, ReadTlsTexts(paths_));
  const WallSeconds now = WallSecondsOf(*clock_);
  if (const auto used = keys();
      used != nullptr && used->texts == texts && now < used->valid_until) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(auto judged, JudgeNodeKeys(std::move(texts), paths_, now));
  LogInfo("tls/files_taken", {{"mode", kTlsModeNames.at(static_cast<size_t>(mode_))},
                              {"issuer", judged.material.chain.front().issuer()},
                              {"valid_until", DateText(judged.valid_until)},
                              {"authorities", judged.material.authorities.size()}});
  MutexLock lock(&mutex_);
  keys_ = std::make_shared<const NodeKeys>(std::move(judged));
  return absl::OkStatus();
}

void NodeTls::Refresh() {
  absl::Status status = Reload();
  if (!status.ok() && status != refusal_) {
    LogWarning("tls/files_refused", {{"cause", std::string(status.message())}});
  }
  files_refused_.Set(status.ok() ? 0 : 1);
  refusal_ = std::move(status);
}

void NodeTls::Count(std::string_view port, Opening opening) {
  connections_.With({std::string(port), opening == Opening::kTls ? "tls" : "plaintext"}).Add();
}

}  // namespace quorate
