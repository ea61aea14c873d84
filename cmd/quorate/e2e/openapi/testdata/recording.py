"""Records the responses, so that the Go test can check which operations were covered."""

import json


def record(operation, status):
    with open("responses.jsonl", "a") as file:
        print(json.dumps({"operation": operation, "status": status}), file=file)
