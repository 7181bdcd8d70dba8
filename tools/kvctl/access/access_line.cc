#include "tools/kvctl/access/access_line.h"

#include <string>

#include "tools/kvctl/access/access_text.h"

namespace quorate::kvctl {
namespace {

void AddCertCommands(CLI::App& app, CommandLine& line) {
  CertFlags& flags = line.cert;
  CLI::App* cert = Noun(app, "cert", "Certificates for TLS; asks no cluster");
  const auto add = [&](const std::string& verb, const std::string& help,
                       int (*run)(Context&, const CertFlags&)) {
    line.offline.insert("cert " + verb);
    return Command(*cert, line, verb, help,
                   [run, &flags](Context& context) { return run(context, flags); });
  };
  CLI::App* ca = add("ca", "Makes an authority: ca.crt, and ca.key, which signs", RunCertCa);
  CLI::App* node = add("node", "Makes a node's certificate and key", RunCertNode);
  CLI::App* user = add("user", "Makes a user's certificate and key", RunCertUser);
  CLI::App* show = add("show", "Whose the certificates in a file are, and until when", RunCertShow);
  node->add_option("NAME", flags.name, "of its files; default: node");
  node->add_option("--host", flags.hosts,
                   "names and addresses by which it is asked, for curl and gRPC's own clients")
      ->type_name("HOST,…")
      ->default_str("localhost,127.0.0.1,::1");
  user->add_option("NAME", flags.name, "of the user, and of the files")->required();
  show->add_option("FILE", flags.name)->required();
  for (CLI::App* command : {ca, node, user}) {
    command->add_option("--dir", flags.folder, "the directory of the CA and the new files")
        ->type_name("DIR")
        ->capture_default_str();
    command->add_option("--valid", flags.valid, "for how long")
        ->type_name("TIME")
        ->default_str(command == ca ? "3650d" : "365d");
    if (command != ca) {
      NotFromEnvironment(line, command->add_flag("--replace", flags.replace, "files of that name"));
    }
  }
}

CLI::App* AccessCommand(CLI::App& parent, CommandLine& line, const std::string& name,
                        const std::string& help, int (*run)(Context&, const AccessFlags&)) {
  CLI::App* command = Command(parent, line, name, help,
                              [run, &line](Context& context) { return run(context, line.access); });
  command->add_flag("--dry-run", line.access.dry_run, "only say whether it would be done");
  return command;
}

void AddPattern(CLI::App* command, AccessFlags& flags) {
  command->add_option("KEYSPACES", flags.keyspaces, "a name, 'beginning*', or '*' for all")
      ->required();
}

void AddUserCommands(CLI::App& app, CommandLine& line) {
  AccessFlags& flags = line.access;
  Command(app, line, "whoami", "Who the cluster takes you for, and what you may", RunWhoAmI);
  CLI::App* user = Noun(app, "user", "Who may ask");
  Command(*user, line, "list", "Users with their grants and tokens", RunUserList);
  CLI::App* create =
      AccessCommand(*user, line, "create", "Makes one, and shows its token once", RunUserCreate);
  CLI::App* drop = AccessCommand(*user, line, "drop",
                                 "Removes one; its certificates are refused too", RunUserDrop);
  CLI::App* token = Noun(app, "token", "The secrets that prove a user's name");
  CLI::App* add = AccessCommand(*token, line, "create", "Makes a further one, and shows it once",
                                RunTokenCreate);
  CLI::App* remove =
      AccessCommand(*token, line, "drop", "Has one refused from now on", RunTokenDrop);
  CLI::App* grant = AccessCommand(app, line, "grant", "Sets a user's right on keyspaces", RunGrant);
  CLI::App* revoke = AccessCommand(app, line, "revoke",
                                   "Takes a grant away, and waits until that holds", RunRevoke);
  for (CLI::App* command : {create, drop, add, remove, grant, revoke}) {
    command->add_option("USER", flags.user)->required();
  }
  for (CLI::App* command : {create, add}) {
    NotFromEnvironment(
        line, NotEmpty(command->add_option("--save", flags.save,
                                           "put the token there, for its owner alone, instead"))
                  ->type_name("FILE"));
  }
  NotFromEnvironment(
      line, create->add_flag("--no-token", flags.no_token, "it comes with certificates alone")
                ->excludes("--save"));
  remove->add_option("ID", flags.token_id, "as `kvctl user list` shows it")->required();
  OneOf(line,
        grant->add_option("RIGHT", flags.right, "read, write or admin; each includes those before")
            ->required(),
        {kRightNames.begin() + 1, kRightNames.end()}, "RIGHT");
  AddPattern(grant, flags);
  AddPattern(revoke, flags);
  CLI::App* names = Noun(app, "names", "Whether who has no name or no grant is refused");
  AccessCommand(*names, line, "require", "From now on; all nodes must run with --tls require",
                RunNamesRequire);
  AccessCommand(*names, line, "waive", "No longer: anybody may do everything with data",
                RunNamesWaive);
}

void AddRuleCommands(CLI::App& app, CommandLine& line) {
  AccessFlags& flags = line.access;
  CLI::App* quota = Noun(app, "quota", "How much keyspaces may take");
  Command(*quota, line, "list", "Rules, and what holds for each keyspace", RunQuotaList);
  CLI::App* set = AccessCommand(
      *quota, line, "set", "Limits each keyspace that matches; 0 takes this pattern's limit away",
      RunQuotaSet);
  AddPattern(set, flags);
  const auto add = [&](const char* name, std::optional<uint64_t>& value, const char* help,
                       bool is_size) {
    const auto take = [name, is_size, &value](const std::string& text) {
      value = ParseAmount(text, is_size);
      if (!value) {
        throw CLI::ValidationError(
            name, is_size ? "must be a size such as 500KB or 20GiB" : "must be a whole number");
      }
    };
    NotFromEnvironment(
        line,
        set->add_option_function<std::string>(name, take, help)->type_name(is_size ? "SIZE" : "N"));
  };
  add("--operations", flags.operations, "a second, at each node", false);
  add("--bytes", flags.bytes, "a second in requests and answers, at each node", true);
  add("--stored", flags.stored, "keys and values of one copy", true);
  CLI::App* audit = AccessCommand(app, line, "audit",
                                  "Which requests for keys go to the nodes' audit logs", RunAudit);
  AddPattern(audit, flags);
  OneOf(line, audit->add_option("WHICH", flags.audit, "none, writes or all")->required(),
        {kAuditNames.begin(), kAuditNames.end()}, "WHICH");
}

}  // namespace

void AddAccessCommands(CLI::App& app, CommandLine& line) {
  AddCertCommands(app, line);
  AddUserCommands(app, line);
  AddRuleCommands(app, line);
}

}  // namespace quorate::kvctl
