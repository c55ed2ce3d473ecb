package chat

import (
	"errors"
	"strings"

	"parley/core/row"
)

// The call-url setting is the pattern from which clients create meeting links. Servers never contact that address.

// callID is the placeholder that a client replaces with a random name.
const callID = "{id}"

var (
	callURLSetting = &textSetting{
		name:     "call-url",
		meaning:  "HTTPS pattern for meeting links, such as https://meet.example.com/{id}; visible before sign-in",
		maxBytes: 200, level: Level11, value: func(s *State) *string { return &s.callURL }, checkForm: checkCallURL,
		table: &row.Table{Name: "call_url", Key: 1, Hot: true, Later: true, Columns: textColumns},
	}
	callURLState = callURLSetting.state().onRestore(restoresSettings)
)

// CallURL returns the value of the setting call-url. It is empty while calls are off.
func (s *State) CallURL() string { return s.callURL }

// checkCallURL accepts only patterns whose links lead to one fixed host, and that every client recognises as a whole
// link in a message. That excludes credentials, spaces, brackets and trailing punctuation.
func checkCallURL(pattern string) error {
	const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	consistsOf := func(text, allowed string) bool { return text != "" && strings.Trim(text, allowed) == "" }
	rest, isHTTPS := strings.CutPrefix(pattern, "https://")
	address, path, _ := strings.Cut(rest, "/")
	host, port, hasPort := strings.Cut(address, ":")
	hasHost := consistsOf(host, alphanumeric+".-") && (!hasPort || consistsOf(port, "0123456789"))
	filled := strings.Replace(path, callID, "0", 1)
	switch {
	case pattern == "":
		return nil
	case !isHTTPS || !hasHost || filled == path:
		return errors.New("call-url must be an HTTPS URL with {id} after the host, " +
			"such as https://meet.example.com/{id}, or empty to turn calls off")
	case !consistsOf(filled, alphanumeric+"-._/?#&=%+") || !consistsOf(filled[len(filled)-1:], alphanumeric+"/"):
		return errors.New("call-url can contain only one {id}, letters, digits and -._/?#&=%+, " +
			"and cannot end with punctuation")
	}
	return nil
}
