"""Adapts the requests of schemathesis to the test cluster, and records the responses."""

import collections

import schemathesis

from recording import record

# A random name gets 404 before the rest of its request matters, so every second request uses these.
EXISTING = {"route": "w2", "context": "/shop"}

# These operations would take away the worker and the rollout that later requests need.
DESTRUCTIVE = {"removeWorker", "finishRollout"}

# The longest wait for a drain, in seconds, and the largest timeout that the API accepts.
SHORT_WAIT = 0.01
MAX_WAIT = 1e9

# These operations take as many seconds as their query says, up to MAX_RECORDING.
RECORDINGS = {"getCPUProfile", "getMutexProfile"}
MAX_RECORDING = 300

calls = collections.Counter()


def operation_id(case):
    return case.operation.definition.raw["operationId"]


def use_existing_names(values):
    if not isinstance(values, dict):
        return
    for name, existing in EXISTING.items():
        if isinstance(values.get(name), str):
            values[name] = existing


def shorten_wait(body):
    timeout = body.get("timeout") if isinstance(body, dict) else None
    if isinstance(timeout, (int, float)) and SHORT_WAIT < timeout <= MAX_WAIT:
        body["timeout"] = SHORT_WAIT


def shorten_recording(query):
    """Replaces a valid or absent duration with one second, and keeps an invalid one."""
    seconds = query.get("seconds")
    if isinstance(seconds, list):
        seconds = seconds[0] if seconds else None
    text = "" if seconds is None else str(seconds)
    if text == "" or (text.isascii() and text.isdigit() and 1 <= int(text) <= MAX_RECORDING):
        return {**query, "seconds": 1}
    return query


@schemathesis.hook
def before_call(context, case, kwargs):
    operation = operation_id(case)
    calls[operation] += 1
    if calls[operation] % 2 == 0 and operation not in DESTRUCTIVE:
        for values in (case.path_parameters, case.query, case.body):
            use_existing_names(values)
    shorten_wait(case.body)
    if operation == "streamEvents":
        case.query = {**(case.query or {}), "follow": "false"}
    if operation == "changeSettings":  # random settings could block the traffic or order certificates
        case.query = {**(case.query or {}), "dry_run": "true"}
    if operation in RECORDINGS:
        case.query = shorten_recording(case.query or {})


@schemathesis.hook
def after_call(context, case, response):
    record(operation_id(case), response.status_code)
