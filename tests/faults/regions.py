"""A run with the nemesis `region`: its nodes are in three regions, and its keyspaces name them."""

import random
from collections.abc import Sequence
from typing import Any

import network
from victims import names_of

NAMES = ("eu", "us", "ap")
NODES_MIN = 6
RAFT = (("--regions", "eu=2,us=1", "--read-replicas", "ap=1"), ("--regions", "eu=2,us=2,ap=1"))
OWNERS = ("--regions", "eu=1,us=1,ap=1")
LOCAL = ("--regions", "eu=2,us=2,ap=2", "--read", "local", "--write", "local")


def region_of(node: Any, nodes: Sequence[Any]) -> str:
    return NAMES[nodes.index(node) % len(NAMES)]


def give_zone(node: Any, nodes: Sequence[Any]) -> None:
    zone, command = f"{region_of(node, nodes)}/{node.name}", node.command
    node.command = lambda *more: command("--zone", zone, *more)


def flags_for(policy: Sequence[str], rng: random.Random) -> Sequence[str]:
    """Returns what places a keyspace with these other flags."""
    if "--replication" not in policy:
        return rng.choice(RAFT)
    return OWNERS if {"--read", "--atomic", "--on-partition"} & set(policy) else LOCAL


def cut_off(run: Any) -> dict[str, Any]:
    name = run.rng.choice(NAMES)
    inside = [node for node in run.nodes if region_of(node, run.nodes) == name]
    outside = [node for node in run.nodes if node not in inside]
    return dict(network.cut_between(f"cut off: region {name}, {names_of(inside)}", (inside, outside)))
