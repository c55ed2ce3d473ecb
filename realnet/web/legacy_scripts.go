package web

import "strings"

// During a rolling upgrade, a proxy may serve a browser the index.html of version 0.2 and route its later requests to
// this server. That version can't retry, and must not run the current scripts. Each of its script URLs therefore
// returns a stub that stops and reloads the web app.

const reloadScript = `document.body.textContent = 'The servers are being upgraded. Trying again…';
window.reloading ??= setTimeout(() => location.reload(), 2000);
throw new Error('this server has another version of the page');
`

// legacyModules lists the modules of version 0.2, and legacyImports the names that they import from each other. The
// stub must export all of these names, or no module would run.
const (
	legacyModules = "account admin composer connection conversations dom main refusals rooms search sender signin state text timeline"
	legacyImports = `$ NAME_RULE Refusal aboutMessage accountKey alertsOf allowSeveralDevices ask avatar base64 browseRooms button call cancel
		changeRoom check checkbox choosePerson clock closeDialog compose confirm connect count dateAndTime day dialog discard el emit
		errorLine explain field fill findConversation findPerson forgetDrafts forgetOutbox form formDialog isRoom isSignedOut
		isWritable joined lastEditable linkTo loadConversations manageAccount mentions messageOf notifies on personLink post
		reconcile refreshTimeline renderList renderText request resend run setAlerts showAccount showCluster showDetails showError
		showInvite showLatest showSearch showTimeline signIn sleep speak startSender state store stored textsIn toast unsentTexts
		utf8`
)

// legacyScripts returns the stub scripts by URL path.
func legacyScripts() map[string]string {
	module := reloadScript + "let _;\nexport { _ as " + strings.Join(strings.Fields(legacyImports),
		", _ as ") + " };\n"
	texts := map[string]string{"/outbox.js": reloadScript}
	for name := range strings.FieldsSeq(legacyModules) {
		texts["/"+name+".js"] = module
	}
	return texts
}
