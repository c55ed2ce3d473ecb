"""A bot that obeys "deploy N", and acknowledges as Bolt for Python does: only what its one listener matches, and before
that listener runs. Neither conda-forge nor Debian has Bolt. It keeps no memory, and prints what it does."""

import os
import re
import sys
import threading

from slack_sdk import WebClient
from slack_sdk.socket_mode import SocketModeClient

web = WebClient(os.environ["TOKEN"], base_url=os.environ["PAGE"] + "/api/")
socket = SocketModeClient(os.environ["TOKEN"], web_client=web)


def say(line):
    sys.stdout.write(line + "\n")  # one write, because listeners run in several threads
    sys.stdout.flush()


def dispatch(_, request):
    event = request.payload.get("event", {})  # clicks and slash commands have none
    command = event.get("type") == "message" and re.search(r"deploy (\d+)", event["text"])
    if not command:
        say(f"ignored attempt {request.retry_attempt} {request.retry_reason}")
        return
    socket.send_socket_mode_response({"envelope_id": request.envelope_id})
    say(f"obeyed {command[1]}.")
    web.chat_postMessage(channel=event["channel"], text=f"deployed {command[1]}")


socket.socket_mode_request_listeners.append(dispatch)
socket.connect()
threading.Event().wait()
