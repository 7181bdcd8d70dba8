#include "tools/kvctl/admin/keyspace_line.h"

namespace quorate::kvctl {
namespace {

[[noreturn]] void RefuseYet(const std::string& name) {
  // Not a ValidationError, which CLI11 would name after the hidden flag: after nothing.
  throw CLI::ConversionError(name + " is not yet available in this version");
}

// What can be changed while the keyspace serves.
void AddPolicyFlags(CLI::App* create, KeyspaceFlags& flags, CommandLine& line) {
  std::vector<std::string> reads = ReadModeNames();
  reads.insert(reads.end(), QuorumNames().begin(), QuorumNames().end());
  OneOf(line,
        create->add_option("--read", flags.read,
                           "how old reads may be; with quorum: the fewest owners that must answer"),
        reads);
  create
      ->add_option("--staleness-bound", flags.staleness_bound,
                   "with --read bounded: how old, such as 500ms")
      ->type_name("TIME");
  OneOf(line,
        create->add_option("--write", flags.write_quorum,
                           "with quorum: the fewest owners that must answer"),
        QuorumNames());
  // Given the optional itself the parser sets it to no, whatever is typed.
  create->add_flag_function(
      "--atomic,!--no-atomic", [&flags](int64_t given) { flags.atomic = given > 0; },
      "with quorum: linearizable keys, or not");
  OneOf(line,
        create->add_option("--on-partition", flags.on_partition,
                           "with quorum, where too few owners are reached: refuse, or let others "
                           "stand in"),
        {"strict", "sloppy"});
  OneOf(line, create->add_option("--durability", flags.durability, "buffered: without fsync"),
        {"fsync", "buffered"});
  OneOf(line, create->add_option("--lease", flags.lease, "off: reads never trust clocks"),
        {"on", "off"});
  AsSize(
      create->add_option("--value-bytes-max", flags.value_bytes_max, "largest value, up to 16MiB"));
  NotFromEnvironment(
      line, TtlOption(create, flags.ttl, "later writes that name no ttl expire after this time"));
  OptionalText(create, "--changes", flags.changes,
               "watches can go on from this long ago; each write is stored twice for that time")
      ->type_name("TIME|off");
  // Told by name, instead of as unknown.
  for (const std::string name : {"--quota", "--zones"}) {
    create->add_option(name)->group("")->each([name](const std::string&) { RefuseYet(name); });
  }
  create->add_flag_callback("--require-fence", [] { RefuseYet("--require-fence"); })->group("");
}

}  // namespace

const std::vector<std::string>& ReadModeNames() {
  static const std::vector<std::string> names = {"linearizable", "bounded", "session", "any"};
  return names;
}

const std::vector<std::string>& QuorumNames() {
  static const std::vector<std::string> names = {"one", "quorum", "all", "1", "2",
                                                 "3",   "4",      "5",   "6", "7"};
  return names;
}

void AddKeyspaceCommands(CLI::App& app, CommandLine& line) {
  KeyspaceFlags& flags = line.keyspace;
  CLI::App* keyspace = Noun(app, "keyspace", "Named sets of keys, each with its own policy");
  CLI::App* create = Command(
      *keyspace, line, "create", "Creates one; done as well when it exists with an equal policy",
      [&line](Context& context) { return RunKeyspaceCreate(context, line.keyspace); });
  create->add_option("NAME", flags.name, "1..64 of a-z A-Z 0-9 - _ .")->required();
  OneOf(line,
        create->add_option("--replication", flags.replication, "raft (linearizable) or quorum"),
        {"raft", "quorum"});
  create->add_option("--replicas", flags.replicas, "copies: 1, 3, 5 or 7; with quorum 1 to 7")
      ->default_str("3");
  AddPolicyFlags(create, flags, line);
  // Not of `alter`, where it stays as it is.
  create->get_option("--value-bytes-max")->default_str("1048576");
  create->add_option("--partitions", flags.partitions, "a power of two, 1..4096; fixed")
      ->default_str("16");
  OneOf(
      line,
      create->add_option("--routing", flags.routing, "what of a key decides its partition; fixed"),
      {"tag", "whole"});
  OneOf(line,
        create->add_option("--conflict", flags.conflict,
                           "with quorum: of concurrent writes the later one stays, or all; fixed"),
        {"lww", "siblings"});
  create->add_flag("--dry-run", flags.dry_run, "only say what would be created");
  CLI::App* alter =
      Command(*keyspace, line, "alter", "Changes its policy while it serves",
              [&line](Context& context) { return RunKeyspaceAlter(context, line.keyspace); });
  Meaning(line, alter->add_option("NAME", flags.name)->required(), "KEYSPACE");
  AddPolicyFlags(alter, flags, line);
  alter->add_flag("--dry-run", flags.dry_run, "only say what clients would gain and lose");
  alter->add_flag("--wait", flags.wait, "until it is through, however long");
  CLI::App* describe =
      Command(*keyspace, line, "describe", "Its policy, and what the policy means",
              [&line](Context& context) { return RunKeyspaceDescribe(context, line.keyspace); });
  Meaning(line, describe->add_option("NAME", flags.name)->required(), "KEYSPACE");
  Command(*keyspace, line, "list", "All keyspaces", RunKeyspaceList);
  CLI::App* stats =
      Command(*keyspace, line, "stats", "How many keys and bytes each holds; cheap at any size",
              [&line](Context& context) { return RunKeyspaceStats(context, line.keyspace); });
  Meaning(line, stats->add_option("NAME", flags.name, "default: all"), "KEYSPACE");
  CLI::App* drop =
      Command(*keyspace, line, "drop", "Removes one and all its data",
              [&line](Context& context) { return RunKeyspaceDrop(context, line.keyspace); });
  Meaning(line, drop->add_option("NAME", flags.name)->required(), "KEYSPACE");
  drop->add_flag("--yes", flags.yes, "do not ask for the name to be typed");
  drop->add_flag("--dry-run", flags.dry_run, "only say what would be dropped");
}

}  // namespace quorate::kvctl
