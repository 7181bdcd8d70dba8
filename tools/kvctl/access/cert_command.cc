#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "common/address.h"
#include "common/clock.h"
#include "common/status_macros.h"
#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/access/cert_directory.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

struct CertFlags {
  std::string directory = "certs";
  std::string name;   // show: a file
  std::string hosts;  // with commas; empty: this machine's loopback
  std::string valid;  // empty: the default
  bool replace = false;
};

// `key` is the path of the private key, if known.
absl::Status ShowCertificates(Context& context, const std::string& path, const std::string& key) {
  ASSIGN_OR_RETURN(const auto text, ReadPemFile(path));
  const auto certificates = ParseCertificates(text);
  if (!certificates.ok()) {
    return InFile(path, certificates.status());
  }
  RowList rows({"file", "kind", "name", "issuer", "hosts", "valid until", "valid"});
  for (const Certificate& each : *certificates) {
    const char* const holder = CheckNamedNode(each).ok() ? "node" : "user";
    const char* const kind = each.is_authority() ? "authority" : holder;
    const bool valid = each.CheckTime(WallSecondsOf(KernelClock())).ok();
    rows.Add({{"kind", kind},
              {"name", each.name()},
              {"issuer", each.issuer()},
              {"hosts", each.hosts(), "hosts", fmt::format("{}", fmt::join(each.hosts(), ","))},
              {"valid_from", DateText(each.valid_from())},
              {"valid_until", DateText(each.valid_until()), "valid until"},
              {"valid", valid},
              TableOnly("file", path)});
  }
  Json json = {{"file", path}, {"certificates", rows.json()}};
  if (!key.empty()) {
    json["key_file"] = key;
  }
  context.Print(rows.table(), json, "certificates");
  return absl::OkStatus();
}

// --valid overrides `request.valid`.
absl::Status MakeCertificate(
    Context& context, const CertFlags& flags, CertDirectory::Request request,
    const std::function<absl::Status(const CertDirectory&, const CertDirectory::Request&)>& make) {
  if (!flags.valid.empty()) {
    const auto time = ParseTtl(flags.valid);
    if (!time.ok() || time->count() == 0) {
      return UsageError(fmt::format(
          "--valid: '{}' is not a time such as 12h or 90d, of 100 years at most", flags.valid));
    }
    request.valid = std::chrono::ceil<std::chrono::seconds>(*time);
  }
  request.replace = flags.replace;
  const CertDirectory directory(flags.directory);
  RETURN_IF_ERROR(make(directory, request));
  const TlsPaths paths = directory.PathsOf(request.name);
  return ShowCertificates(context, paths.cert, paths.key);
}

absl::Status RunCertCa(Context& context, const CertFlags& flags) {
  return MakeCertificate(context, flags, {.name = kAuthorityName, .valid = std::chrono::days(3650)},
                         [](const auto& directory, const auto& request) {
                           return directory.MakeAuthority(request.valid);
                         });
}

absl::Status RunCertNode(Context& context, const CertFlags& flags) {
  return MakeCertificate(context, flags, {.name = flags.name.empty() ? kNodeName : flags.name},
                         [&](const auto& directory, const auto& request) {
                           return directory.MakeNode(request, SplitList(flags.hosts));
                         });
}

absl::Status RunCertUser(Context& context, const CertFlags& flags) {
  return MakeCertificate(
      context, flags, {.name = flags.name},
      [](const auto& directory, const auto& request) { return directory.MakeUser(request); });
}

absl::Status RunCertShow(Context& context, const CertFlags& flags) {
  return ShowCertificates(context, flags.name, "");
}

}  // namespace

void AddCertCommand(Command& root) {
  auto& flags = root.NewFlags<CertFlags>();
  Command& cert = root.Add("cert", "Create and inspect TLS certificates, offline");
  Command& ca = cert.Add("ca", "Create a certificate authority (CA)", RunCertCa, flags);
  ca.examples = {{"kvctl cert ca", "distribute certs/ca.crt; keep certs/ca.key secret"}};

  Command& node = cert.Add("node", "Create a node's certificate and key", RunCertNode, flags);
  node.Argument("[NAME]", &flags.name, "base name of the files; default: node");
  node.Flag("--host HOST,…", &flags.hosts,
            "the node's host names and addresses, which curl and plain gRPC clients check")
      .Default("localhost,127.0.0.1,::1");
  node.examples = {
      {"kvctl cert node db1 --host db1.example.com,10.0.0.1", "certs/db1.crt and certs/db1.key"},
      {"kvctl cert node db1 --host db1.example.com --replace", "renew them"}};

  Command& user = cert.Add("user", "Create a user's certificate and key", RunCertUser, flags);
  user.Argument("NAME", &flags.name, "the user, and the base name of the files");
  user.examples = {{"kvctl cert user anna --valid 90d", "certs/anna.crt and certs/anna.key"}};

  Command& show = cert.Add("show", "Show the certificates in a file", RunCertShow, flags);
  show.Argument("FILE", &flags.name);
  show.examples = {{"kvctl cert show certs/db1.crt", "print name, issuer, hosts and expiry"}};
  for (Command* command : {&ca, &node, &user}) {
    command->Flag("--dir DIR", &flags.directory, "the directory of the CA and the new files")
        .Default(flags.directory);
    command->Flag("--valid TIME", &flags.valid, "validity period")
        .Default(command == &ca ? "3650d" : "365d");
    if (command != &ca) {
      command->Flag("--replace", &flags.replace, "overwrite existing files").NoEnvironment();
    }
  }
  ca.offline = node.offline = user.offline = show.offline = true;
}

}  // namespace quorate::kvctl
