"""Calls the admin API through the client that the test has generated, and prints the result."""

import os
import sys

from quorate_client import AuthenticatedClient, Client
from quorate_client.api.settings import change_settings
from quorate_client.api.worker import drain_worker, list_workers, release_worker
from quorate_client.models import ChangeSettingsJsonBody, ChangeSettingsJsonBodyShared, IntentRequest

url, token = os.environ["QUORATE_URL"], os.environ["QUORATE_TOKEN"]
client = AuthenticatedClient(url, token) if token else Client(url)

match sys.argv[1:]:
    case ["list"]:
        workers = list_workers.sync(client=client).workers
        print(*sorted(f"{worker.route}={worker.status}" for worker in workers))
    case ["drain", route, reason]:
        print(drain_worker.sync(route, client=client, body=IntentRequest(reason=reason)).hold.mode)
    case ["release", route]:
        print(release_worker.sync(route, client=client, body=IntentRequest()).hold)
    case ["set-status", status]:
        body = ChangeSettingsJsonBody(shared=ChangeSettingsJsonBodyShared(no_context_status=int(status)))
        print(*(f"{change.key}={change.to}" for change in change_settings.sync(client=client, body=body).changes))
    case arguments:
        sys.exit(f"unknown arguments: {arguments}")
