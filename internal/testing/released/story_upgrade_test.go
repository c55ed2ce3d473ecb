package released

import (
	"strings"
)

// upgradeChapter keeps a release's bot and webhook running through a rolling upgrade and parleyd upgrade. In the
// release's own run, the same steps only restart the servers, so any difference comes from the upgrade.
var upgradeChapter = chapter{"upgrade", `
	! install release
	parleyd init: --name n1 --peers n1=$N1,n2=$N2,n3=$N3 --data n1 --send-rate 0 --login-policy multi
	! keep TOKEN (\S+)
	parleyd init: --name n2 --cluster $TOKEN --data n2
	parleyd init: --name n3 --cluster $TOKEN --data n3
	! start n1 --web $PAGE
	! start n2
	! start n3
	! set SERVERS $N1,$N2,$N3` + storyAwaitsHealth + `
	! await parleyd upgrade: --data n1 ~ is active
	ada signup: ada --label desk
	bob signup: bob --label desk
	parleyd user role: ada admin --data n1
	ada room create: ops
	bob room join: ops
	ada bot create: echo
	! keep echo ` + storyToken + `
	ada room invite: ops echo
	ada hook create: ops alerts
	! keep HOOK ` + storyLink + storyConnects + integrationsWork("before") + `

	! install tested
	! stop n1
	! start n1 --web $PAGE` + storyAwaitsHealth + storyConnects + integrationsWork("mixed") + `

	! stop n2
	! start n2` + storyAwaitsHealth + `
	! stop n3
	! start n3` + storyAwaitsHealth + `
	! await parleyd upgrade: --data n2 ~ is active` + integrationsWork("after")}

const storyAwaitsHealth = `
	! await parleyd status: --json --data n1 ~ "health":"ok"`

const storyConnects = `
	echo apps.connections.open
	! keep SOCKET "url":"(.+?)"
	! connect $SOCKET`

// integrationsWork uses the webhook, the Web API and the socket.
func integrationsWork(stage string) string {
	return strings.ReplaceAll(`
	anybody POST: $HOOK {"parse":"none","text":"@bob the shop is down (STAGE)"}
	anybody POST: http://$PAGE/hooks/$echo {"channel":"#ops","link_names":0,"attachments":[{"text":"@bob look"}]}
	echo chat.postMessage: channel=ops&parse=none&text=@bob+deploying
	! keep FIRST "ts":"(.+?)"
	echo chat.postMessage: {"channel":"ops","text":"Deploy","attachments":[{"text":"still running"}]}
	! keep DEPLOY "ts":"(.+?)"
	echo chat.update: {"channel":"ops","ts":"$DEPLOY","parse":"none","text":"@bob it is done"}
	bob send: #ops marker STAGE
	! skip marker STAGE
	bob send: #ops @echo open a ticket
	echo Socket: app_mention
	echo conversations.history: channel=ops&oldest=$FIRST&limit=2
	bob history: #ops --limit 6
	bob mentions`, "STAGE", stage)
}
