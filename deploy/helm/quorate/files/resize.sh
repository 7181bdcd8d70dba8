#!/usr/bin/env bash
# Prepares the cluster for PODS pods, before Helm changes anything. A failure stops the upgrade.
# The pods are named RELEASE-ORDINAL.DOMAIN. Kubernetes rewrites two dollar signs in a row: use none.
set -euo pipefail
: "${RELEASE:?}" "${DOMAIN:?}" "${PODS:?}"
export KVCTL_TIMEOUT=15s KVCTL_OUTPUT=plain
# As process 1, bash would ignore the signal, and go on draining beside the next upgrade's Job.
trap 'exit 143' TERM

addresses_of() { { getent ahostsv4 "$@" || true; } | awk '{ print $1 }' | sort -u; }

# Whether the Service has an address that belongs to none of the wanted pods.
removes_pods() {
  local ordinal wanted=()
  for ((ordinal = 0; ordinal < PODS; ordinal++)); do wanted+=("${RELEASE}-${ordinal}.${DOMAIN}"); done
  [[ -n $(comm -23 <(addresses_of "${DOMAIN}") <(addresses_of "${wanted[@]}")) ]]
}

# Turns `kvctl node list` into lines of "ID ACTION". Nodes outside this release get none.
plan() {
  awk -F '\t' -v prefix="${RELEASE}-" -v domain="${DOMAIN}" -v pods="${PODS}" '
    NR == 1 { next }
    {
      ordinal = substr($2, length(prefix) + 1) + 0
      if ($2 != prefix ordinal "." domain ":7400") next
      gone = $3 == "drained" && $4 == "-"  # It is empty and does not answer.
      # Ids ascend, so the last one at an address owns the volume.
      if (ordinal < pods + 0) returning[ordinal] = gone ? $1 : ""
      else if ($3 != "removed" && !gone) print $1, ($3 ~ /^drain/ ? "wait" : "drain")
    }
    END { for (ordinal in returning) if (returning[ordinal] != "") print returning[ordinal], "undo" }'
}

ids_to() { printf '%s\n' "${actions}" | awk -v action="^($1)" '$2 ~ action { print $1 }'; }

undo() { kvctl node drain "$1" --undo || echo "node $1 stays drained; later, run: kvctl node drain $1 --undo"; }

if ! actions=$(kvctl node list | plan); then
  if removes_pods; then
    echo "The cluster does not answer, so it cannot be drained down to ${PODS} pods."
    exit 1
  fi
  echo "The cluster does not answer. No pod is removed, so the upgrade goes on."
  echo "Nodes that an earlier upgrade drained stay drained; see kvctl node drain --undo."
  exit 0
fi

for id in $(ids_to undo); do undo "${id}"; done

# All drains begin before the first wait, so that no replica moves to a node that leaves too.
begun=()
for id in $(ids_to drain); do
  if ! kvctl node drain "${id}"; then
    for other in "${begun[@]}"; do undo "${other}"; done
    echo "The cluster cannot be drained down to ${PODS} pods."
    exit 1
  fi
  begun+=("${id}")
done
for id in $(ids_to 'drain|wait'); do
  # In the background, since bash runs a trap only between commands.
  kvctl node drain "${id}" --wait &
  wait $!
done
