package webapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"parley/realnet/trust"
)

// optionalMethods lists name prefixes of unsupported methods that programs use on a best-effort basis. If one fails,
// the program sends an ordinary message or shows less. Methods whose failure would lose a message are not included.
var optionalMethods = []string{
	// Streamed responses.
	"chat.startStream", "chat.appendStream", "chat.stopStream", "assistant.", "agents.",
	"chat.unfurl", "views.publish", "conversations.mark", "conversations.setPurpose", "bookmarks.", // decorations
	"users.setPresence", "users.setActive", "users.getPresence", "users.profile.set", "dnd.", // presence and status
	"team.profile.get", "team.preferences.list", // lists to cache
	"auth.teams.list", "apps.event.authorizations.list", "apps.permissions.", // app installations
}

// isOptional reports whether a method's failures should go unrecorded, because they would hide real errors and make a
// working bot look broken.
func isOptional(method string) bool {
	return slices.ContainsFunc(optionalMethods, func(prefix string) bool { return strings.HasPrefix(method, prefix) })
}

// recordRejection records why a call failed, for administrators to see. An unavailable cluster doesn't count as a
// rejection.
func (c *apiCall) recordRejection(method string, err error) {
	e, failed := errors.AsType[*apiError](err)
	token := botToken(c.r, c.args["token"])
	if !failed || e.status == http.StatusServiceUnavailable || token == "" || isOptional(method) {
		return
	}
	channel := cmp.Or(c.args["channel"], c.args["channel_id"], c.args["channels"])
	if c.bot != 0 && channel != "" {
		_ = c.withView(func(v botView) { // if this fails, the channel's ID is shown instead
			in, _ := v.findChannel(channel)
			channel = cmp.Or(in.Name, channel)
		})
	}
	c.cfg.Gateway.RecordBotError(trust.TokenHash(token), e.code, method, channel)
}

// recordEarlyRejection records why a call failed before its body was read. The bot's token can then come only from the
// header.
func (a *API) recordEarlyRejection(r *http.Request, method string, err error) {
	(&apiCall{API: a, r: r}).recordRejection(method, err)
}

// recordHookRejection records a rejected post for its webhook or bot. It returns answer unchanged.
func (a *API) recordHookRejection(r *http.Request, answer hookResponse) hookResponse {
	if answer.status/100 == 4 && answer.text != noService.text {
		word, _, _ := strings.Cut(answer.text, ":")
		a.cfg.Gateway.RecordBotError(trust.TokenHash(hookToken(r)), word, "webhook", answer.to)
	}
	return answer
}
