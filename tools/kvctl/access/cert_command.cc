// cert ca, node, user, show.
#include <functional>
#include <string>
#include <utility>

#include "common/address.h"
#include "common/clock.h"
#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/access/cert_directory.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

int FailCert(Context& context, std::string_view command, const absl::Status& status) {
  const std::string message(status.message());
  return absl::IsInvalidArgument(status)
             ? context.FailUsage(command, message)
             : context.FailAs(command, kExitRefused, "refused", message);
}

// `key`: its file, where that is known.
int ShowCertificates(Context& context, std::string_view command, const std::string& path,
                     const std::string& key) {
  const auto text = ReadPemFile(path);
  if (!text.ok()) {
    return FailCert(context, command, text.status());
  }
  const auto certificates = ParseCertificates(*text);
  if (!certificates.ok()) {
    return FailCert(context, command, InFile(path, certificates.status()));
  }
  Table table({"file", "kind", "name", "issuer", "hosts", "valid until", "valid"});
  auto rows = nlohmann::ordered_json::array();
  for (const Certificate& each : *certificates) {
    const char* const holder = CheckNamedNode(each).ok() ? "node" : "user";
    const char* const kind = each.is_authority() ? "authority" : holder;
    const bool valid = each.CheckTime(WallSecondsOf(KernelClock())).ok();
    table.Add({path, kind, each.name(), each.issuer(),
               fmt::format("{}", fmt::join(each.hosts(), ",")), DateText(each.valid_until()),
               valid ? "yes" : "no"});
    rows.push_back({{"kind", kind},
                    {"name", each.name()},
                    {"issuer", each.issuer()},
                    {"hosts", each.hosts()},
                    {"valid_from", DateText(each.valid_from())},
                    {"valid_until", DateText(each.valid_until())},
                    {"valid", valid}});
  }
  nlohmann::ordered_json json = {{"file", path}, {"certificates", std::move(rows)}};
  if (!key.empty()) {
    json["key_file"] = key;
  }
  context.Print(table, json, "certificates");
  return kExitDone;
}

// `wish` has the time that is usual.
int MakeCertificate(
    Context& context, std::string_view command, const CertFlags& flags, CertFolder::Wish wish,
    const std::function<absl::Status(const CertFolder&, const CertFolder::Wish&)>& make) {
  if (!flags.valid.empty()) {
    const auto time = ParseTtl(flags.valid);
    if (!time.ok() || time->count() == 0) {
      return context.FailUsage(
          command,
          fmt::format("--valid: '{}' is not a time such as 12h or 90d, of 100 years at most",
                      flags.valid));
    }
    wish.valid = std::chrono::ceil<std::chrono::seconds>(*time);
  }
  wish.replace = flags.replace;
  const CertFolder folder(flags.folder);
  if (const absl::Status status = make(folder, wish); !status.ok()) {
    return FailCert(context, command, status);
  }
  const TlsPaths paths = folder.PathsOf(wish.name);
  return ShowCertificates(context, command, paths.cert, paths.key);
}

}  // namespace

int RunCertCa(Context& context, const CertFlags& flags) {
  return MakeCertificate(
      context, "cert ca", flags, {.name = kAuthorityName, .valid = std::chrono::days(3650)},
      [](const auto& folder, const auto& wish) { return folder.MakeAuthority(wish.valid); });
}

int RunCertNode(Context& context, const CertFlags& flags) {
  return MakeCertificate(context, "cert node", flags,
                         {.name = flags.name.empty() ? kNodeName : flags.name},
                         [&](const auto& folder, const auto& wish) {
                           return folder.MakeNode(wish, SplitList(flags.hosts));
                         });
}

int RunCertUser(Context& context, const CertFlags& flags) {
  return MakeCertificate(
      context, "cert user", flags, {.name = flags.name},
      [](const auto& folder, const auto& wish) { return folder.MakeUser(wish); });
}

int RunCertShow(Context& context, const CertFlags& flags) {
  return ShowCertificates(context, "cert show", flags.name, "");
}

}  // namespace quorate::kvctl
