"""Sends well-formed requests, and checks their responses against the description.

Random requests rarely meet the preconditions of a change. The arguments name the stages to run.
"""

import json
import os
import sys

import jsonschema
import schemathesis
from schemathesis.specs.openapi.checks import (
    content_type_conformance,
    response_headers_conformance,
    response_schema_conformance,
    status_code_conformance,
)

from recording import record

CHECKS = [
    status_code_conformance,
    content_type_conformance,
    response_headers_conformance,
    response_schema_conformance,
]
HEADERS = {"Authorization": "Bearer " + os.environ["QUORATE_TOKEN"]}
SHOP = {"context": "/shop"}
ROLLOUT = {**SHOP, "to_workers": ["w3"], "manual": True, "steps": [10, 50, 100]}

schema = schemathesis.openapi.from_url(os.environ["QUORATE_URL"] + "/api/v1/openapi.json")


def call(operation, route=None, status=200, headers=HEADERS, **parts):
    if route:
        parts["path_parameters"] = {"route": route}
    if "body" in parts:
        parts.setdefault("media_type", "application/json")
    case = schema.find_operation_by_id(operation).Case(**parts)
    response = case.call_and_validate(headers=headers, checks=CHECKS)
    record(operation, response.status_code)
    assert response.status_code == status, f"{operation}: {response.status_code} {response.text}"
    return response


def populate():
    """Creates the things that the responses to queries describe."""
    call("addWorker", body={"name": "static", "url": "http://127.0.0.1:9", "contexts": ["/static"]})
    application = {"context": "/api", "min_workers": 5, "session_timeout": "30m", "concurrency": {"total": 100}}
    call("changeSettings", body={"shared": {"no_context_status": 410, "applications": [application]}})
    call("addToken", body={"name": "alice", "role": "view", "lifetime": 3600})
    call("setWorkerWeight", "w2", body={"percent": 50})
    call("holdWorker", "w1", body={"context": "/api", "reason": "maintenance"})
    call("drainApplication", body={"context": "/static"})
    call("startRollout", body=ROLLOUT)


def read():
    """Sends the queries that need valid parameters."""
    for operation in ("getStatus", "listWorkers", "getSettings"):
        call(operation)
        call(operation, query={"at": "now"})
    call("explainRouting", query={"url": "http://localhost/shop/"})
    call("getChanges", query={"from": call("getHistory").json()["events"][-1]["at"]})
    call("getSettingsHistory", query={"diff": "true"})
    call("getWorkerDrain", "w1", query={"context": "/api"})
    call("getWorkerReadiness", "w2")
    call("getApplicationDrain", query=SHOP)
    call("searchRequests", query={"top": "count"})
    request = call("searchRequests").json()["requests"][0]
    call("getRequest", path_parameters={"id": request["id"]})
    check_events(call("streamEvents", query={"since": "1", "follow": "false", "seen": "true"}).text)


def check_events(stream):
    """Validates the data of each event, because validators need not enforce contentSchema."""
    validator = jsonschema.Draft202012Validator(schema.raw_schema["components"]["schemas"]["Event"])
    events = [line.removeprefix("data: ") for line in stream.split("\n") if line.startswith("data: ")]
    assert events, "the stream has no events"
    for event in events:
        validator.validate(json.loads(event))


def change():
    """Makes the remaining changes, and leaves a rollout for the generated requests."""
    backup = call("getBackup").content
    call("forgetOutage", body={"context": "/gone"})
    call("forgetHosts", body={"hosts": ["gone.example"]})
    for action in ("pause", "resume", "promote", "rollBack", "finish"):
        call(action + "Rollout", body=SHOP)
    call("setLiveVersion", body={**SHOP, "all": True})
    call("releaseWorker", "w3")
    roll = {**SHOP, "run": 1}
    call("startRoll", body={**roll, "workers": [{"route": "w2", "host": "127.0.0.1", "port": 9, "stage": "pending"}]})
    call("updateRoll", body={**roll, "failure": "interrupted"})
    call("endRoll", body=roll)
    call("drainWorker", "w2", query={"dry_run": "true"})
    call("drainWorker", "w2")
    call("releaseWorker", "w2")
    call("holdApplication", body={"context": "/static", "page": "Back soon"})
    call("releaseApplication", body={"context": "/static"})
    call("removeWorker", "static")
    call("revokeToken", body={"name": "alice"})
    call("restoreBackup", body=backup, media_type="application/octet-stream")
    if not call("listRollouts").json()["rollouts"]:
        call("startRollout", body=ROLLOUT)
    call("transferLeadership", query={"to": "lb1"})


def restart():
    call("restartReplica")
    call("getRestart")


def shrink():
    """Removes the replica that the test has stopped."""
    call("removeReplica", path_parameters={"replica": "lb3"})


def fail():
    """Provokes the errors that the generated requests do not. The cluster has lost its quorum."""
    call("getStatus", status=401, headers={"Authorization": "Bearer unknown"})
    assert call("drainWorker", "w2", status=503).json()["code"] == "no_quorum"
    call("checkJoined", status=503)
    call("getStatus")


STAGES = {"populate": populate, "read": read, "change": change, "restart": restart, "shrink": shrink, "fail": fail}
for stage in sys.argv[1:]:
    STAGES[stage]()
