package webapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"parley/realnet/trust"
)

// optionalMethods are the beginnings of the names of methods that Parley lacks, and that programs only try: without
// them, a program sends an ordinary message, or shows less. A method whose failure loses a message is not among them.
var optionalMethods = []string{
	// an answer that is being written
	"chat.startStream", "chat.appendStream", "chat.stopStream", "assistant.", "agents.",
	"chat.unfurl", "views.publish", "conversations.mark", "conversations.setPurpose", "bookmarks.", // decorations
	"users.setPresence", "users.setActive", "users.getPresence", "users.profile.set", "dnd.", // presence and status
	"team.profile.get", "team.preferences.list", // lists to cache
	"auth.teams.list", "apps.event.authorizations.list", "apps.permissions.", // where an app is installed
}

// isOptional says whether the refusal of a method would hide a real one, and make a working bot look broken.
func isOptional(method string) bool {
	return slices.ContainsFunc(optionalMethods, func(prefix string) bool { return strings.HasPrefix(method, prefix) })
}

// noteRefusal lets administrators see why a call has failed. A cluster that cannot answer has not refused.
func (c *apiCall) noteRefusal(method string, err error) {
	e, failed := errors.AsType[*apiError](err)
	token := botToken(c.r, c.args["token"])
	if !failed || e.status == http.StatusServiceUnavailable || token == "" || isOptional(method) {
		return
	}
	channel := cmp.Or(c.args["channel"], c.args["channel_id"], c.args["channels"])
	if c.bot != 0 && channel != "" {
		_ = c.look(func(v botView) { // without it, the id is shown
			in, _ := v.channel(channel)
			channel = cmp.Or(in.Name, channel)
		})
	}
	c.cfg.Gateway.NoteRefusal(trust.TokenHash(token), e.word, method, channel)
}

// noteEarlyRefusal is for a call whose body is not read. It finds a token only in the header.
func (a *API) noteEarlyRefusal(r *http.Request, method string, err error) {
	(&apiCall{API: a, r: r}).noteRefusal(method, err)
}

// noted returns the answer to a post. It notes a refusal if the token is a bot's.
func (a *API) noted(r *http.Request, answer hookAnswer) hookAnswer {
	if answer.status/100 == 4 && answer.text != noService.text {
		word, _, _ := strings.Cut(answer.text, ":")
		a.cfg.Gateway.NoteRefusal(trust.TokenHash(hookToken(r)), word, "webhook", answer.to)
	}
	return answer
}
