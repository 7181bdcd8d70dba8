"""The quickstart and the check compile several sources as one, which makes their builds three times as fast.

Nothing else would notice if they did not: the programs are the same."""

import json
import re
from typing import Any

PRESETS = "CMakePresets.json"
TARGETS = "cmake/QuorateTargets.cmake"
CONFIGURE = "cmake/configure"
BUILDERS = ("tools/quickstart_lib/building.py", "tools/check", CONFIGURE)
KNOB = "QUORATE_TOGETHER"
LEAST = 8

_MAKER = re.compile(r"^function\((quorate_(?:library|binary|test)) .*?^endfunction\(\)", re.MULTILINE | re.DOTALL)
_GATHERED = re.compile(r"quorate_together\((\w+) .*add_(?:library|executable)\([^)]*\$\{\1\}", re.DOTALL)
_CMAKE = re.compile(r"""^[^#\n]*?\bcmake["',]*\s+["']?(-[\w-]*|\.+)""", re.MULTILINE)


def _setting(name: str, presets: dict[str, Any]) -> Any:
    """As CMake has it: a preset's own value, or that of the first parent that has one."""
    preset = presets.get(name, {})
    if KNOB in preset.get("cacheVariables", {}):
        return preset["cacheVariables"][KNOB]
    parents = preset.get("inherits", [])
    values = (_setting(parent, presets) for parent in ([parents] if isinstance(parents, str) else parents))
    return next((value for value in values if value is not None), None)


def _faults(files: dict[str, str]) -> list[tuple[str, str]]:
    faults = []
    presets = {preset["name"]: preset for preset in json.loads(files.get(PRESETS, "{}")).get("configurePresets", [])}
    for name, preset in presets.items():
        value = str(_setting(name, presets))
        if not preset.get("hidden") and not (value.isdigit() and int(value) >= LEAST):
            faults.append((PRESETS, f"preset {name} has {KNOB} {value}, at least {LEAST}"))
    for maker in _MAKER.finditer(files.get(TARGETS, "")):
        if not _GATHERED.search(maker.group(0)):
            faults.append((TARGETS, f"{maker.group(1)} does not compile what quorate_together gives it"))
    for path in BUILDERS:
        ways = set(_CMAKE.findall(files.get(path, "")))
        uses_preset = "--preset" in ways or (path != CONFIGURE and CONFIGURE in files.get(path, ""))
        if not uses_preset or ways - {"--preset", "--build", "--install"}:
            faults.append((path, f"configure by `cmake --preset` or {CONFIGURE} alone"))
        if re.search(r"-D\s*[\"']?QUORATE_(TOGETHER|ALONE)", files.get(path, "")):
            faults.append((path, "leave it to the preset which sources are compiled together"))
    return faults


def check(files: dict[str, str]) -> list[str]:
    return [f"{path}:1: together: {fault}" for path, fault in _faults(files)]
