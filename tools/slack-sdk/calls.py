"""Tries the Web API with Python's slack_sdk, in #ops. The library raises an error for each answer that is not ok."""

import os
import time

from slack_sdk import WebClient
from slack_sdk.errors import SlackApiError

url = os.environ["PAGE"] + "/api/"
assert url.startswith("http://127.0.0.1:"), "PAGE must be on loopback"
web = WebClient(os.environ["TOKEN"], base_url=url)

me = web.auth_test()
assert "chat:write" in me.headers["x-oauth-scopes"]
assert web.team_info()["team"]["id"] == me["team_id"]
assert web.bots_info(bot=me["bot_id"])["bot"]["user_id"] == me["user_id"]
people = {user["name"]: user["id"] for page in web.users_list(limit=1) for user in page["members"]}
assert web.users_info(user=people["echo"])["user"]["is_bot"]
ops = next(c["id"] for c in web.users_conversations()["channels"] if c["name"] == "ops")

ts = web.chat_postMessage(channel=ops, text="93% full", attachments=[{"text": "details"}])["ts"]
web.chat_postMessage(channel=ops, thread_ts=ts, text="a reply")
web.chat_postMessage(channel=ops, text="a later one")
web.chat_update(channel=ops, ts=ts, text="resolved")
web.reactions_add(channel=ops, timestamp=ts, name="eyes")
web.pins_add(channel=ops, timestamp=ts)
(message,) = web.conversations_history(channel=ops, oldest=ts, inclusive=True, limit=1)["messages"]
assert "resolved" in message["text"] and "details" in str(message), message
assert len(web.conversations_replies(channel=ops, ts=ts)["messages"]) == 2
assert web.chat_postEphemeral(channel=ops, user=people["ada"], text="only for you")["message_ts"]

later = web.chat_scheduleMessage(channel=ops, post_at=int(time.time()) + 3600, text="later")["scheduled_message_id"]
assert [m["id"] for m in web.chat_scheduledMessages_list(channel=ops)["scheduled_messages"]] == [later]
web.chat_deleteScheduledMessage(channel=ops, scheduled_message_id=later)
assert web.usergroups_list()["usergroups"] == [] and web.emoji_list()["emoji"] == {}

try:
    web.chat_postMessage(channel="nowhere", text="lost")
    raise AssertionError("a post to no room is taken")
except SlackApiError as error:
    assert error.response["error"] == "channel_not_found"

upload = web.files_upload_v2(channel=ops, filename="a.txt", content="bytes", initial_comment="the graph")
assert web.files_info(file=upload["file"]["id"])["file"]["permalink"]
