package web

import "strings"

// During a rolling upgrade, a proxy can give a browser the index.html of 0.2 and take its further requests to this
// server. That page cannot try again by itself, and must not run today's scripts. So each of its scripts is answered
// with one that stops and reloads it.

const reloadScript = `document.body.textContent = 'The servers are being upgraded. Trying again…';
window.reloading ??= setTimeout(() => location.reload(), 2000);
throw new Error('this server has another version of the page');
`

// releasedModules are the modules of 0.2, and releasedImports what they import from each other. Without all of these,
// none would run.
const (
	releasedModules = "account admin composer connection conversations dom main refusals rooms search sender signin state text timeline"
	releasedImports = `$ NAME_RULE Refusal aboutMessage accountKey alertsOf allowSeveralDevices ask avatar base64 browseRooms button call cancel
		changeRoom check checkbox choosePerson clock closeDialog compose confirm connect count dateAndTime day dialog discard el emit
		errorLine explain field fill findConversation findPerson forgetDrafts forgetOutbox form formDialog isRoom isSignedOut
		isWritable joined lastEditable linkTo loadConversations manageAccount mentions messageOf notifies on personLink post
		reconcile refreshTimeline renderList renderText request resend run setAlerts showAccount showCluster showDetails showError
		showInvite showLatest showSearch showTimeline signIn sleep speak startSender state store stored textsIn toast unsentTexts
		utf8`
)

// releasedScripts are by URL path.
func releasedScripts() map[string]string {
	module := reloadScript + "let _;\nexport { _ as " + strings.Join(strings.Fields(releasedImports),
		", _ as ") + " };\n"
	texts := map[string]string{"/outbox.js": reloadScript}
	for name := range strings.FieldsSeq(releasedModules) {
		texts["/"+name+".js"] = module
	}
	return texts
}
