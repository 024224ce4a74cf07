"""Lists the jobs of a landing. The cases, their commands and their properties come from ctest."""
import functools
import json
import os
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

# A core has two places, as in tools/test.
PLACES = 2 * len(os.sched_getaffinity(0))
# The labels that land in each build (tests/support/cluster_test.cmake).
LABELS = {"asan": "^land$", "optimised": "^(release|previous)$", "tsan": "^threads$"}
SOURCE_STEPS = ("changed", "includers", "headers")  # they share build/dev, and so take turns
STEPS = (*SOURCE_STEPS, "costs")
# The step of tools/test that makes a build, for the builds that wait until a case needs them.
DEFERRABLE_BUILDS = {"tsan": "tsan"}
# A property that changed a verdict unseen would let a failing case pass, so any other property is refused.
PROPERTIES = {"COST", "ENVIRONMENT", "LABELS", "PROCESSORS", "RUN_SERIAL", "SKIP_RETURN_CODE", "TIMEOUT",
              "WORKING_DIRECTORY"}


@dataclass(frozen=True)
class Job:
    name: str
    command: list[str]
    repeat: str  # the command with which a person runs it alone
    places: int = 1
    folder: str = "."
    environment: dict[str, str] = field(default_factory=dict)
    timeout_s: float | None = None
    skip_status: int | None = None


@functools.cache
def cases_of(preset: str) -> dict[str, Any]:
    """A case has no command until its program is built."""
    listing = subprocess.check_output(["ctest", "--preset", preset, "--show-only=json-v1", "-L", LABELS[preset]])
    cases = {test["name"]: test for test in json.loads(listing)["tests"]}
    if not cases:
        raise SystemExit(f"the build {preset} has no case with a label {LABELS[preset]}: run tools/packages land")
    return cases


@functools.cache
def environment_of(preset: str) -> dict[str, str]:
    presets = json.loads(Path("CMakePresets.json").read_text(encoding="utf-8"))["testPresets"]
    variables = next(entry for entry in presets if entry["name"] == preset).get("environment", {})
    return {name: value.replace("${sourceDir}", os.getcwd()) for name, value in variables.items()}


def names() -> list[str]:
    return [f"step/{step}" for step in STEPS] + [f"{preset}/{case}" for preset in LABELS for case in cases_of(preset)]


def build_of(name: str) -> str | None:
    """The name of the job that must first build this job's programs."""
    step = DEFERRABLE_BUILDS.get(name.partition("/")[0])
    return f"step/{step}" if step else None


def job_of(name: str) -> Job:
    preset, _, case = name.partition("/")
    if preset == "step":
        lock = ["flock", "build/dev.lock"] if case in SOURCE_STEPS else []
        return Job(name, [*lock, "tools/test", "--bare", case], f"tools/test {case}", places=2)
    if "command" not in cases_of(preset)[case]:
        cases_of.cache_clear()
    test = cases_of(preset)[case]
    properties = {entry["name"]: entry["value"] for entry in test["properties"]}
    if unknown := properties.keys() - PROPERTIES:
        raise SystemExit(f"{name} has the property {min(unknown)}, which tests/landing/jobs.py must learn to obey")
    own = dict(variable.split("=", 1) for variable in properties.get("ENVIRONMENT", []))
    return Job(name, test.get("command", [case]), f"ctest --preset {preset} -R '^{case}$'",
               places=PLACES if properties.get("RUN_SERIAL") else min(properties.get("PROCESSORS", 1), PLACES),
               folder=properties["WORKING_DIRECTORY"], environment=environment_of(preset) | own,
               timeout_s=properties.get("TIMEOUT"), skip_status=properties.get("SKIP_RETURN_CODE"))
