package released

// The chapters in which programs use webhooks, the Web API and Socket Mode.

// storyOpeningWithBot adds the room #ops, and the bot echo, which is not in it yet.
const storyOpeningWithBot = storyOpening + `
	ada room create: ops deploys and alarms
	bob room join: ops
	ada bot create: echo
	! keep echo ` + storyToken + `
`

const (
	storyToken  = `"token":"(\w+)"|^(\w+)$`
	storyBlocks = `[{"type":"section","text":{"type":"mrkdwn","text":"3 of 40 jobs have *failed*"}}]`
)

var webhooksChapter = chapter{"webhooks", storyOpeningWithBot + `
	bob hook create: ops alerts => 77
	ada hook create: ops alerts
	! keep HOOK ` + storyLink + `
	anybody POST: $HOOK {"text":"The *backup* is <https://example.com/log|done> &amp; checked, <!here> and @bob"}
	anybody POST: $HOOK payload={"text":"from a form"}
	anybody POST: $HOOK text=a+plain+form&username=other&channel=general
	anybody POST: $HOOK {"text":"replaced","blocks":[{"type":"header","text":{"type":"plain_text","text":"Nightly"}},
		{"type":"section","text":{"type":"mrkdwn","text":"all _green_"},"fields":[{"type":"mrkdwn","text":"*Jobs* 40"}]},
		{"type":"divider"}, {"type":"context","elements":[{"type":"plain_text","text":"npm install @acme/widgets"}]},
		{"type":"image","image_url":"https://example.com/graph.png","alt_text":"the graph"}]}
	anybody POST: $HOOK {"attachments":[{"color":"danger","pretext":"Alert","title":"Disk full","title_link":"https://example.com/a",
		"text":"n1 has 2% left","fields":[{"title":"Severity","value":"critical"}],"footer":"Alertmanager"}]}
	anybody POST: $HOOK {"blocks":[{"type":"section","text":{"type":"mrkdwn","text":"Deploy?"}},{"type":"actions","elements":[
		{"type":"button","text":{"type":"plain_text","text":"Approve"}},
		{"type":"button","text":{"type":"plain_text","text":"Log"},"url":"https://example.com/log"}]}]}
	! header Idempotency-Key nightly
	anybody POST: $HOOK {"text":"once"}
	! header Idempotency-Key nightly
	anybody POST: $HOOK {"text":"once"}
	anybody POST: $HOOK {} => 400
	anybody POST: $HOOK [1] => 400
	anybody GET: $HOOK => 405
	anybody POST: http://$PAGE/hooks/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa {"text":"unknown"} => 404
	bob history: #ops
	bob mentions
	ada hook list: ops

	bob hook take: ops alerts => 77
	ada room role: ops bob owner
	bob hook take: ops alerts
	bob hook take: ops alerts --new-url
	! set OLD $HOOK
	! keep HOOK ` + storyLink + `
	anybody POST: $OLD {"text":"the old URL"} => 404
	anybody POST: $HOOK {"text":"the new URL"}
	ada user suspend: bob
	anybody POST: $HOOK {"text":"stopped"} => 403
	ada user resume: bob
	bob login: bob --label desk
	ada user logout: bob
	anybody POST: $HOOK {"text":"paused"} => 403
	ada hook list: ops
	ada hook resume: ops alerts
	anybody POST: $HOOK {"text":"resumed"}
	! header X-GitHub-Event ping
	anybody POST: $HOOK {"zen":"hello","hook":{"events":["push"]},"repository":{"full_name":"example/rocket"}}
	ada hook revoke: ops nothing => 67
	ada hook revoke: ops alerts
	anybody POST: $HOOK {"text":"revoked"} => 404
	ada room create: old
	ada hook create: old
	! keep HOOK ` + storyLink + `
	ada room archive: old
	anybody POST: $HOOK {"text":"archived"} => 410

	// A bot's token works in a webhook's URL, and in place of a password.
	ada bot create: echo => 73
	anybody POST: http://$PAGE/hooks/$echo {"channel":"#ops","text":"early"} => 403
	ada room invite: ops echo
	anybody POST: http://$PAGE/hooks/$echo {"channel":"#ops","text":"from the bot"}
	anybody POST: http://$PAGE/hooks/$echo {"channel":"@ada","text":"for ada"}
	anybody POST: http://$PAGE/hooks/$echo {"channel":"#nowhere","text":"lost"} => 404
	ada history: echo
	ada bot token: echo
	! keep echo ` + storyToken + `
	! write token $echo
	echo login: echo --label job --password-file token
	echo send: #ops from its terminal
	ada history: #ops --limit 2
	ada bot revoke: echo
	echo whoami => 77
	ada bot token: nobody => 67
	parleyd bot create: relay --data n1
	parleyd bot create: relay --data n1 => 1
	parleyd bot token: relay --data n1
	! keep relay ` + storyToken + `
	anybody POST: http://$PAGE/hooks/$relay {"channel":"@ada","text":"from the relay"}
	parleyd bot revoke: relay --data n1
	anybody POST: http://$PAGE/hooks/$relay {"channel":"@ada","text":"revoked"} => 404
	ada bot set: echo repeat-window 2m
	ada bot set: echo repeat-window 2d => 64
	parleyd bot set: relay backlog 1h --data n1
	parleyd bot set: ada backlog 1h --data n1 => 1
	ada bot list
	parleyd bot list: --data n1

	// A bot is paused when the holder of its token is signed out.
	ada bot token: echo
	ada bot token: relay
	parleyd user logout: ada --data n1
	ada login: ada --label desk
	ada bot list
	ada bot resume: echo
	ada bot resume: nobody => 67
	parleyd bot resume: relay --data n1
`}

var webAPIChapter = chapter{"api", storyOpeningWithBot + `
	echo auth.test
	! keep ECHO "user_id":"(\w+)"
	anybody auth.test => not_authed
	anybody auth.test: token=xoxb-$echo
	anybody auth.test: token=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa => invalid_auth
	echo GET: http://$PAGE/api/auth.test
	echo dialog.open => unknown_method

	bob me: --name Bob --title Operations --status away
	echo users.list
	! keep BOB "id":"(\w+)"[^{]*"name":"bob"
	echo users.list: limit=1
	! keep CURSOR "next_cursor":"(.+?)"
	echo users.list: {"limit":1,"cursor":"$CURSOR"}
	echo users.list: cursor=nonsense => invalid_cursor
	echo users.info: user=$BOB
	echo users.info: user=U0 => user_not_found

	ada room create: secret --private
	echo chat.postMessage: channel=ops&text=early => not_in_channel
	echo conversations.join: channel=secret => channel_not_found
	echo conversations.join: channel=ops
	! keep OPS "id":"(\w+)"
	echo conversations.join: channel=$OPS
	ada room invite: secret echo
	echo conversations.list
	echo conversations.list: types=private_channel,im&exclude_archived=true
	echo conversations.list: types=nonsense => invalid_types
	echo conversations.info: channel=$OPS
	echo conversations.info: channel=nowhere => channel_not_found
	echo conversations.members: channel=$OPS
	echo conversations.members: channel=nowhere => channel_not_found
	echo conversations.open: users=$BOB
	! keep DIRECT "id":"(\w+)"
	echo conversations.open: users=U0 => user_not_found
	echo chat.postMessage: {"channel":"$DIRECT","text":"for <@$BOB> in <#$OPS>"}
	bob history: echo

	echo chat.postMessage: {"channel":"ops","text":"it *runs* <https://example.com|here>"}
	! keep ROOT "ts":"(.+?)"
	echo chat.postMessage: {"channel":"#ops","thread_ts":"$ROOT","markdown_text":"**12** GB"}
	echo chat.postMessage: {"channel":"$OPS","thread_ts":"$ROOT","reply_broadcast":true,"text":"hidden","blocks":` + storyBlocks + `}
	echo chat.postMessage: {"channel":"ops","text":"once","client_msg_id":"key","username":"other"}
	echo chat.postMessage: {"channel":"ops","text":"once","client_msg_id":"key"}
	! keep ONCE "ts":"(.+?)"
	echo chat.postMessage: channel=ops => no_text
	echo chat.postMessage: { => invalid_json
	echo chat.postMessage: channel=ops&blocks=[ => invalid_blocks
	echo chat.postMessage: channel=ops&text=lost&thread_ts=1.000099 => thread_not_found
	echo chat.getPermalink: channel=ops&message_ts=$ROOT
	echo chat.getPermalink: channel=ops&message_ts=1.000099 => message_not_found
	echo reactions.add: channel=ops&timestamp=$ROOT&name=tada
	echo reactions.add: channel=ops&timestamp=$ROOT&name=tada => already_reacted
	echo reactions.add: channel=ops&timestamp=$ROOT&name=eyes
	echo reactions.remove: channel=ops&timestamp=$ROOT&name=eyes
	echo reactions.remove: channel=ops&timestamp=$ROOT&name=eyes => no_reaction
	echo chat.delete: channel=ops&ts=$ONCE
	echo chat.delete: channel=ops&ts=$ONCE => message_not_found
	bob send: #ops thanks @echo
	echo conversations.history: channel=ops&limit=1
	! keep THANKS "ts":"(.+?)"
	echo chat.update: channel=ops&ts=$THANKS&text=mine => cant_update_message
	echo chat.delete: channel=ops&ts=$THANKS => cant_delete_message
	echo conversations.history: channel=ops
	echo conversations.history: channel=nowhere => channel_not_found
	echo conversations.replies: channel=ops&ts=$ROOT
	echo conversations.replies: channel=ops&ts=1.000099 => thread_not_found
	bob history: #ops

	// An update, and a history that begins at oldest.
	echo chat.postMessage: {"channel":"ops","text":"Deploy","attachments":[{"text":"still running"}]}
	! keep DEPLOY "ts":"(.+?)"
	echo chat.update: {"channel":"ops","ts":"$DEPLOY","text":"Deploy is done"}
	bob history: #ops --limit 1
	echo conversations.history: channel=ops&oldest=$ROOT&limit=2
	echo conversations.history: channel=ops&oldest=$ROOT&latest=$THANKS&inclusive=true

	echo files.getUploadURLExternal: filename=report.csv => invalid_arguments
	echo files.getUploadURLExternal: filename=report.csv&length=3
	! keep FILE "file_id":"(\w+)"
	! keep UPLOAD "upload_url":"(.+?)"
	echo files.completeUploadExternal: {"channel_id":"ops","files":[{"id":"$FILE"}]} => file_not_found
	anybody POST: $UPLOAD a,b
	echo files.completeUploadExternal: {"channel_id":"ops","files":[{"id":"$FILE"}],"initial_comment":"Nightly report",
		"blocks":` + storyBlocks + `}
	bob history: #ops --limit 1
	echo files.getUploadURLExternal: filename=plan.txt&length=8
	! keep FILE "file_id":"(\w+)"
	! keep UPLOAD "upload_url":"(.+?)"
	anybody POST: $UPLOAD the plan
	echo files.completeUploadExternal: {"channel_id":"$DIRECT","files":[{"id":"$FILE","title":"Plan"}],"initial_comment":"Read it"}
	bob history: echo --limit 1
	echo conversations.history: channel=$DIRECT&limit=1
	! keep DOWNLOAD "url_private":"(.+?)"
	echo GET: $DOWNLOAD
	anybody GET: $DOWNLOAD => 403

	echo files.info: file=$FILE
	echo files.info: file=F0 => file_not_found
	echo team.info
	echo team.info: team=T0 => team_not_found
	echo bots.info: bot=$ECHO
	echo bots.info: bot=$BOB => bot_not_found
	echo users.profile.get: user=$BOB
	echo users.profile.get: user=U0 => user_not_found
	echo users.lookupByEmail: email=bob@example.com => missing_scope
	echo pins.add: channel=ops&timestamp=$ROOT
	echo pins.add: channel=ops&timestamp=$ROOT => already_pinned
	bob pins: #ops
	echo pins.remove: channel=ops&timestamp=$ROOT
	echo pins.remove: channel=ops&timestamp=$ROOT => no_pin
	bob pins: #ops
	echo chat.postEphemeral: channel=ops&user=$BOB&text=psst
	echo chat.postEphemeral: channel=secret&user=$BOB&text=psst => user_not_in_channel
	bob history: echo --limit 1
	echo conversations.create: name=incident&is_private=true
	echo conversations.create: name=incident => name_taken
	echo conversations.invite: channel=incident&users=$BOB
	echo conversations.invite: channel=incident&users=$BOB => already_in_channel
	echo conversations.setTopic: channel=incident&topic=the+disk
	echo conversations.setTopic: channel=ops&topic=mine => restricted_action
	echo users.conversations: user=$BOB&types=public_channel,private_channel
	echo users.conversations: user=U0 => user_not_found
	bob history: #incident
	echo conversations.archive: channel=incident
	echo conversations.archive: channel=ops => restricted_action
	echo conversations.leave: channel=ops
	echo conversations.leave: channel=$DIRECT => method_not_supported_for_channel_type
	bob room list: --mine

	anybody api.test: greeting=hello
	echo api.test: error=mine => mine
	echo conversations.join: channel=ops
	echo pins.add: channel=ops&timestamp=$ROOT
	echo pins.list: channel=ops
	echo pins.list: channel=nowhere => channel_not_found
	echo reactions.get: channel=ops&timestamp=$ROOT
	echo reactions.get: channel=ops => no_item_specified
	echo chat.postMessage: channel=ops&text=before+@channel&link_names=false
	bob history: #ops --limit 1

	echo chat.scheduleMessage: channel=ops&text=later&post_at=1000 => time_in_past
	echo chat.scheduleMessage: channel=ops&text=later&post_at=$TOMORROW
	! keep LATER "scheduled_message_id":"(\w+)"
	echo chat.scheduledMessages.list: channel=ops
	echo chat.deleteScheduledMessage: channel=ops&scheduled_message_id=$LATER
	echo chat.deleteScheduledMessage: channel=ops&scheduled_message_id=$LATER => invalid_scheduled_message_id
	ada usergroup create: oncall ada
	echo usergroups.list: include_users=true
	! keep ONCALL "id":"(S\w+)"
	echo usergroups.users.update: usergroup=$ONCALL&users=$BOB => permission_denied
	ada usergroup managers: oncall echo
	echo usergroups.users.update: usergroup=$ONCALL&users=$BOB
	echo usergroups.users.list: usergroup=$ONCALL
	echo usergroups.users.list: usergroup=S0 => no_such_subteam
	echo chat.postMessage: {"channel":"ops","text":"<!subteam^$ONCALL> look"}
	bob mentions: --limit 1
	ada emoji add: dot dot.png
	echo emoji.list
	anybody emoji.list => not_authed
	anybody usergroups.list => not_authed
	echo chat.scheduledMessages.list: channel=nowhere => invalid_channel

	bob search: thanks
	echo search.messages: query=thanks
	anybody search.messages: query=thanks => not_authed

	ada user suspend: echo
	echo auth.test => account_inactive
`}

var socketChapter = chapter{"socket", storyOpeningWithBot + `
	ada room invite: ops echo
	ada hook create: ops alerts
	! keep HOOK ` + storyLink + `
	ada bot set: echo backlog all
	bob send: #ops before the socket
	anybody apps.connections.open => not_authed
	echo apps.connections.open
	! keep SOCKET "url":"(.+?)"
	! connect $SOCKET
	echo Socket: before the socket
	bob send: #ops @echo are you *there*?
	echo Socket: app_mention
	bob send: #ops --thread 4 in a thread
	bob send: echo --file plan.txt directly
	bob send: ada,echo in a group
	anybody POST: $HOOK {"text":"from a webhook"}
	echo Socket: from a webhook

	// These bring no event.
	echo chat.postMessage: channel=ops&text=its+own
	bob react: #ops 4 tada
	bob edit: #ops 3 edited
	ada room topic: ops alarms
	bob send: #ops the first marker
	echo Socket: the first marker

	ada bot set: echo edit-events on
	bob edit: #ops last the edited marker
	echo Socket: message_changed
	bob unsend: #ops last
	echo Socket: message_deleted

	ada bot set: echo events team_join => 64
	ada bot set: echo events app_mention
	ada bot set: echo retry-forever on
	bob send: #ops '@echo the chosen marker'
	echo Socket: the chosen marker

	ada bot set: echo events reaction_added
	bob react: #ops 4 eyes
	echo Socket: reaction_added

	bob bot command add: echo /deploy => 77
	ada bot command add: echo /deploy Deploy a service --hint service
	parleyd bot command add: echo /undo --data n1
	bob bot command list
	parleyd bot command list: --data n1
	bob slash: #ops /deploy api
	echo Socket: slash_commands
	! keep RESPONSE "response_url":"(.+?)"
	anybody POST: $RESPONSE {"response_type":"in_channel","text":"Deploy?","blocks":[{"type":"actions","elements":[
		{"type":"button","action_id":"go","value":"api","text":{"type":"plain_text","text":"Approve"}}]}]}
	bob history: #ops --limit 1
	bob click: #ops last Approve
	echo Socket: block_actions
	ada bot command remove: /deploy
	parleyd bot command remove: /undo --data n1
	bob slash: #ops /deploy api => 67

	ada bot revoke: echo
	echo Socket: disconnect
`}
