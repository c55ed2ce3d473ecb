package released

// The chapters in which people use parley.

// storyOpening starts a server with a page, at which ada and bob have accounts. Ada is an administrator.
const storyOpening = `
	parleyd init: --name n1 --peers n1=$N1 --data n1 --send-rate 0 --login-policy multi
	! serve n1 --web $PAGE
	ada signup: ada --label desk
	bob signup: bob --label desk
	parleyd user role: ada admin --data n1
`

// storyLink finds an invite, a reset link or the URL of a webhook.
const storyLink = `(\w+://[^"\s]+)`

var directChapter = chapter{"direct", `
	parleyd init: --name n1 --peers n1=$N1 --data n1 --send-rate 0
	parleyd init: --name n1 --peers n1=$N1 --data n1 => 78
	! serve n1
	ada signup: ada --label desk
	bob signup: bob --label desk
	cleo signup: ada => 73
	cleo signup: 'no name' => 65
	cleo login: nobody => 67
	cleo login: ada --password-file new-pw => 77
	cleo send: ada hello => 77

	ada send: bob one
	ada send: bob two --reply 1
	ada send: bob - < lines.txt
	ada send: bob --lines < lines.txt
	ada send: bob quietly --quiet
	ada send: bob '' => 65
	ada send: nobody one => 67
	ada send => 64
	bob read: --limit 1
	bob read
	bob read
	bob read: ada --since 4
	bob send: ada three
	bob history: ada

	// The client dies while no server runs, so its message stays in the outbox.
	! stop n1
	! crash ada send: bob waiting ~ waiting
	! crash bob send: ada regretted ~ regretted
	! serve n1
	ada outbox
	ada outbox retry
	ada outbox
	bob outbox void
	bob outbox
	bob history: ada --limit 2

	ada passwd: --password-file new-pw => 78
	ada passwd: --password-file both-pw
	ada logout
	ada whoami => 77
	ada login: ada => 77
	ada login: ada --label desk --password-stdin < new-pw
	phone login: ada --label phone --password-file new-pw --takeover
	ada send: bob four => 77
	bob delete-account => 64
	bob delete-account: --yes
	phone send: bob five => 67
	phone list

	bob signup: bob --label desk
	phone send: bob once --id key
	phone send: bob once --id key
	phone send: bob other --id key => 65
	phone edit: bob last twice
	phone send: bob a mistake
	phone unsend: bob last
	bob unread
	bob history: ada
	bob block: ada
	bob block: nobody => 67
	bob block
	bob send: ada hello => 77
	bob unblock: ada
	bob block
	phone audit

	// A message waits while its session ends.
	! stop n1
	! crash bob send: ada unanswered ~ unanswered
	! serve n1
	parleyd user logout: bob --data n1
	bob outbox retry => 75
	bob login: bob --label desk
	bob outbox
	bob outbox resend
	bob history: ada --limit 1
`}

var roomsChapter = chapter{"rooms", storyOpening + `
	cleo signup: cleo --label desk
	ada room create: ops deploys and alarms
	bob room create: ops => 73
	bob room create: 'no name' => 65
	ada room create: secret --private
	bob room join: ops
	bob room join: secret => 67
	ada room invite: secret bob
	ada room invite: secret nobody => 67
	ada room topic: ops alarms
	bob room topic: ops mine => 77
	bob room topic: ops
	ada room role: ops bob owner
	cleo room role: ops bob member => 77
	bob room members: ops

	ada send: #ops frist @bob
	ada edit: #ops last first @bob
	bob edit: #ops 3 mine => 77
	bob send: --room ops --reply 3 a reply
	cleo send: #ops hello => 77
	ada send: #ops a mistake
	bob unsend: #ops 5 => 77
	ada unsend: #ops last
	bob unread
	bob mark read: #ops
	bob unread
	bob mark unread: #ops 3
	bob unread: #ops
	bob mark read: #nowhere => 67
	bob read: #ops
	bob mark all-read
	bob unread
	bob history: #ops
	bob search: first

	bob room remove: secret ada => 77
	ada room remove: secret bob
	bob history: #secret => 67
	bob room leave: ops
	bob room leave: ops => 77
	ada room archive: ops
	ada room list: --mine
	! keep OPS #ops:(\d+)

	ada room unarchive: ops:$OPS
	ada room rename: ops launch
	ada room rename: launch secret => 73
	ada room info: ops
	ada room free: ops
	ada room info: ops => 67
	ada send: #secret before cleo came
	ada room invite: secret cleo
	ada room share: secret
	cleo history: #secret
	cleo room unshare: secret => 77
	ada room unshare: secret
	cleo room info: secret
	cleo room leave-all: ada
	cleo room list: --mine
	cleo room create: ads
	cleo room invite: ads bob
	bob room clean: cleo --yes => 77
	ada room clean: cleo --yes
	bob room list: --mine
	ada retention: #launch 30 => 64
	ada retention: #launch 30 --yes
	bob retention: 30 => 77
	ada retention
	ada room delete: launch => 64
	ada room delete: launch --confirm launch
	ada room list: --all

	ada room create: news
	ada room owners-only: news on
	ada room auto-join: news on
	bob room auto-join: news off => 77
	dan signup: dan --label desk
	dan room info: news
	dan send: #news hello => 77
	dan history: #news
`}

var messagesChapter = chapter{"messages", storyOpening + `
	cleo signup: cleo --label desk
	ada room create: ops
	bob room join: ops
	ada send: #ops @bob look --file plan.txt --file dot.png
	ada send: #ops --file - --name notes.txt < lines.txt
	ada send: #ops --file nothing.txt => 66
	bob files: #ops
	bob download: #ops 2 plan.txt --output saved.txt
	bob download: #ops 2 plan.txt --output saved.txt => 73
	bob send: #ops --thread 2 seen
	bob send: #ops --thread 2 --also seen by all
	bob send: #ops --thread 99 lost => 65
	bob react: #ops 2 tada
	ada react: #ops 2 +1
	ada react: #ops 2 +1 --remove
	bob react: #ops 2 no-emoji => 65
	bob pin: #ops 2
	bob pin: #ops 99 => 65
	ada pins: #ops
	ada threads
	bob mentions
	ada history: #ops
	ada mark read: #ops --thread 2
	ada unfollow: #ops 2
	ada threads: --all
	ada follow: #ops 2
	ada threads: --all
	bob unpin: #ops 2
	ada pins: #ops
	ada send: bob,cleo lunch
	cleo history: ada,bob
	bob export: bob.zip

	bob me: --name Bob --title Operations --status away --photo dot.png
	bob me: --photo plan.txt => 65
	ada people: bob
	bob notifications: #ops everything
	bob notifications: #ops loud => 64
	bob mute: ada,cleo
	bob previews: off
	// During a pause, it does not matter whether the quiet hours have begun.
	bob pause: 1h
	bob quiet: 22:00-07:00 UTC
	bob notifications
	bob quiet: sat,sun UTC
	bob quiet: off
	bob resume
	bob unmute: ada,cleo
	bob keywords: add outage 'on call'
	bob keywords: remove outage
	bob keywords
	bob me: --zone Asia/Tokyo
	bob notifications

	// A threat is reported, and then edited into a greeting.
	cleo send: bob you will regret this
	bob report: cleo 1 a threat
	bob report: cleo 99 => 65
	cleo edit: bob 1 have a nice day
	ada reports
	! keep REPORT "id":(\d+)
	bob reports dismiss: $REPORT => 77
	ada reports dismiss: $REPORT
	ada report: #ops 4 rude
	ada reports
	! keep REPORT "id":(\d+)
	ada reports remove: $REPORT
	ada reports
	bob report: #ops 2 loud
	parleyd reports: --data n1
	! keep REPORT "id":(\d+)
	parleyd reports dismiss: $REPORT --data n1
	bob remove: #ops 3 => 77
	ada remove: #ops last => 64
	ada remove: #ops 5
	bob send: #ops --thread 2 a reply that stays
	bob history: #ops
	ada actions

	ada search: look has:file --forgiving
	ada send: bob --file dot.png --keep-location

	ada star: #ops
	ada star: #nowhere => 67
	ada stars
	ada unstar: #ops
	ada close: bob
	ada close: #ops => 64
	ada closed
	ada reopen: bob
	ada save: #ops 2
	ada save: #ops 99 => 65
	ada saved
	ada unsave: #ops 2
	ada only-unread: on
	ada only-unread

	! write calls '{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18"}}'
		'{"jsonrpc":"2.0","id":2,"method":"tools/list"}'
	ada mcp: --write < calls
`}

var accountsChapter = chapter{"accounts", storyOpening + `
	parleyd set: registration invite --data n1
	parleyd set: registration sometimes --data n1 => 64
	parleyd set: registration --data n1
	cleo signup: cleo => 77
	bob invite => 77
	bob invite: --no-code
	ada invite: --uses 1 --expires 12h
	! keep INVITE ` + storyLink + `
	cleo join: $INVITE --name cleo --label desk
	dan join: $INVITE --name dan => 77
	dan join: nonsense --name dan => 65
	bob user suspend: cleo => 77
	ada user suspend: cleo
	cleo login: cleo => 77
	ada user resume: cleo
	ada user passwd: cleo --password-file new-pw
	cleo login: cleo --label desk --password-file new-pw
	ada user role: bob admin
	ada user role: nobody admin => 67
	parleyd user list: --data n1

	ada user role: bob member
	ada invite: --guest
	! keep INVITE ` + storyLink + `
	ada invite list
	gil join: $INVITE --name gil --label desk
	gil room create: mine => 77
	ada invite: --admin
	! keep INVITE ` + storyLink + `
	ada invite revoke: $INVITE
	ada invite revoke: $INVITE => 67
	ada invite list
	ada settings: max-file 1MiB
	ada settings: max-file huge => 65
	bob settings: max-file 2MiB => 77
	ada settings: max-file

	phone login: bob --label phone
	bob device end: others
	bob device end: 0123abcd => 67
	phone whoami => 77
	bob device list
	ada user logout: bob
	ada user devices: bob
	ada user reset: bob --expires 2h
	! keep LINK ` + storyLink + `
	bob reset: $LINK --label desk
	phone reset: $LINK => 77

	// A script must see who is suspended, and that their webhook has stopped.
	bob room create: builds
	ada room join: builds
	bob room invite: builds gil
	bob hook create: builds ci
	ada user suspend: bob
	ada people
	ada hook list
	ada user resume: bob
	bob login: bob --label desk

	cleo send: ada erase me
	ada user erase: cleo => 64
	ada user erase: cleo --confirm cleo
	gil send: #builds erase me too
	gil delete-account: --erase --confirm gil
	ada history: #builds
	bob user release: cleo => 77
	ada user release: cleo
	parleyd user release: gil --data n1

	bob factor recovery-codes => 77
	bob factor add
	bob factor recovery-codes
	! keep CODE ((?:\w{4}-){3}\w{4})
	phone login: bob => 77
	phone login: bob --label phone --code $CODE
	bob factor list
	! keep FACTOR "id":(\d+)
	bob factor remove: 1 => 67
	bob factor remove: $FACTOR
	bob factor list
	bob factor add
	ada user reset-factors: bob
	bob login: bob --label desk

	bob user offboard: ada --yes => 77
	ada user offboard: bob => 64
	ada user offboard: bob --yes
	bob whoami => 77
	ada hook list
	ada room info: builds
	ada actions
`}
